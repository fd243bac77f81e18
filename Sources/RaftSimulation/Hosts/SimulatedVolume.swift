// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The folder in which a host keeps the data directories of its replicas.
///
/// Creating, renaming and removing a directory are durable only after ``sync()``.
package final class SimulatedVolume {
    private typealias Listing = [String: SimulatedDisk]

    /// The number of directory operations that still succeed before the process crashes, or nil if
    /// no crash is imminent.
    var remainingOperations: Int?
    var fullness: FullDisk? {
        didSet { for disk in disks { disk.fill(fullness) } }
    }

    private var visible: Listing = [:]
    /// The set of data directories before each unsynced change. A power failure can roll back to any of these sets.
    private var earlier: [Listing] = []
    private var unmounted: Listing?

    package var names: [String] { visible.keys.sorted() }
    package var disks: [SimulatedDisk] { names.compactMap { visible[$0] } }
    package subscript(name: String) -> SimulatedDisk? { visible[name] }

    /// Opens a replica's data directory, and creates it if it is missing.
    package func open(_ name: String) throws(RaftError) -> SimulatedDisk {
        if let disk = visible[name] { return disk }
        let disk: SimulatedDisk = SimulatedDisk()
        disk.fill(fullness)
        try change { $0[name] = disk }
        if remainingOperations == 0 { disk.stop(after: 8) }
        return disk
    }

    package func rename(_ name: String, to newName: String) throws(RaftError) {
        guard visible[name] != nil, visible[newName] == nil else {
            throw RaftError(.inputOutput, "cannot rename \(name) to \(newName)")
        }
        try change { $0[newName] = $0.removeValue(forKey: name) }
    }

    /// Removes the files of a replica's data directory, and then the directory.
    package func remove(_ name: String) throws(RaftError) {
        try beginOperation()
        visible[name]?.state = SimulatedDiskState()
        try change { $0[name] = nil }
    }

    package func sync() throws(RaftError) {
        try beginOperation()
        earlier = []
    }

    /// Replaces the host's folder of data directories by an empty one, like a volume that is not mounted. Call it only
    /// while the process is down.
    package func unmount() {
        guard unmounted == nil else { return }
        (unmounted, visible, earlier) = (visible, [:], [])
    }

    /// Undoes ``unmount()``: brings back the host's original folder of data directories. As with a real mount, that
    /// hides the directories that were created while it was unmounted.
    ///
    /// Call it only while the process is down.
    /// - Parameter isMoved: Given the name of a directory that was created meanwhile, whether the operator first moves
    ///   it into the original folder.
    package func mount(moving isMoved: (String) -> Bool = { _ in false }) {
        guard var listing = unmounted.take() else { return }
        for name in names where isMoved(name) { listing[name] = visible[name] }
        (visible, earlier) = (listing, [])
        for disk in disks { disk.fill(fullness) }
    }

    /// Removes a replica's data directory permanently, to simulate its loss.
    func lose(_ disk: SimulatedDisk) {
        (visible, earlier) = (visible.filter { $0.value !== disk }, [])
    }

    func crash(_ kind: CrashKind, _ random: inout SplitMix64) {
        remainingOperations = nil
        guard case .powerCut(let policy) = kind else { return disks.forEach { $0.kill() } }
        (visible, earlier) = (random.pick(earlier + [visible]) ?? visible, [])
        for disk in disks { disk.crash(policy, random: &random) }
    }

    private func change(_ body: (inout Listing) -> Void) throws(RaftError) {
        try beginOperation()
        earlier.append(visible)
        body(&visible)
    }

    private func beginOperation() throws(RaftError) {
        guard remainingOperations != 0 else {
            throw RaftError(.inputOutput, "the process has ended")
        }
        remainingOperations? -= 1
    }
}
