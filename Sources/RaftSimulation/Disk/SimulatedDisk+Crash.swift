// SPDX-License-Identifier: Apache-2.0

public import Raft

extension SimulatedDisk {
    /// The size in bytes of the smallest block that the disk writes.
    static let sectorLength = 512

    /// Simulates killing the process: handles and locks are released, and the page cache is kept.
    ///
    /// Scheduled failures and stops are cancelled. A full or unreadable disk stays that way.
    public func kill() {
        state.handles.removeAll()
        state.locks.removeAll()
        state.stopsAfter = nil
        state.failures.removeAll()
        state.earlierFaults = faultHistory
        incidents = DiskIncidents()
        state.forgetUnnamed()
    }

    /// Simulates a power failure, keeping only the unsynced changes that the policy allows.
    ///
    /// Each directory's entries survive independently of other directories and of file contents.
    /// - Parameters:
    ///   - policy: Which changes may survive.
    ///   - random: The generator that chooses among them.
    public func crash(_ policy: CrashPolicy, random: inout SplitMix64) {
        kill()
        for path in state.directories.keys.sorted() {
            let lost: [String] = state.directories[path]?.settle(policy, &random) ?? []
            state.namesLostInRenames += lost
        }
        // A directory whose own name was lost is gone with everything in it.
        for path in state.directories.keys.sorted() where !path.isEmpty {
            if state.entry(path) != .directory { state.directories[path] = nil }
        }
        for number in state.files.indices {
            if state.files[number].settle(policy, &random) { incidents.filesCutShort += 1 }
        }
        state.forgetUnnamed()
        state.hidesSomething = false
    }

    /// Drops clean pages from the cache, which exposes data lost to a failed sync or a lost write.
    public func dropCaches() {
        guard state.hidesSomething else { return }
        state.hidesSomething = false
        for number in state.files.indices {
            var bytes = state.files[number].durable
            for change in state.files[number].pending { SimulatedFile.apply(change, to: &bytes) }
            state.files[number].visible = bytes
        }
    }
}
