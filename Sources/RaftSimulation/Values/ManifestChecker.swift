// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks all members' value files, and their manifests, which are snapshots that refer to values in those files.
///
/// The dictionaries are never iterated, so their order cannot affect a run.
struct ManifestChecker {
    private let docket: Docket
    /// The first snapshot that any member wrote at each index. Later snapshots at that index must equal it.
    private var snapshots: [LogIndex: (member: MemberID, snapshot: Snapshot)] = [:]
    /// For each member, the state hash and sessions at the start of its snapshot in progress, to
    /// check the result against.
    var captures: [MemberID: CapturedState] = [:]
    private var manifestCount: Int = 0

    /// The checker restores a state machine from only one in this many snapshot manifests, because restoring is slow.
    private static var restoreInterval: Int { 4 }

    init(docket: Docket) { self.docket = docket }

    /// Checks a snapshot that a member has just written.
    mutating func finished(
        _ snapshot: Snapshot, by member: SimulatedMember, _ machines: any MachineHost
    ) {
        let index: LogIndex = snapshot.last.index
        if let first = snapshots[index], first.snapshot != snapshot {
            note(
                "the snapshot at \(index) differs between \(first.member) and \(member.id)")
        }
        snapshots[index] = snapshots[index] ?? (member.id, snapshot)
        guard let manifest = SnapshotFiles(disk: member.disk).manifest(at: index) else { return }
        checkDurable(manifest, at: index, on: member)
        guard let (bytes, body) = manifest.content(on: member.disk) else { return }
        var trailer: ByteWriter = ByteWriter()
        trailer.write(snapshot.checksum)
        guard bytes.count == snapshot.byteCount, SnapshotFiles.isIntact(bytes),
            trailer.bytes.elementsEqual(bytes.suffix(4))
        else {
            return note("the manifest at \(index) on \(member.id) has a wrong length or checksum")
        }
        manifestCount += 1
        guard manifestCount % Self.restoreInterval == 0, let state = captures[member.id],
            let problem = machines.problem(withBody: Array(bytes[body]), of: state)
        else { return }
        note("the content of the manifest at \(index) on \(member.id): \(problem)")
    }

    private func note(_ found: String) {
        docket.note(
            "a snapshot's content does not depend on where the values are", found: found,
            expected: "the bytes that a member without a budget writes")
    }

    private func checkDurable(
        _ manifest: ManifestImage, at index: LogIndex, on member: SimulatedMember
    ) {
        let isListed: Bool = member.disk.settledNames(in: "").contains(ValueDirectory.name)
        for address in manifest.addresses {
            let path: String = address.path
            guard !member.trouble.damagedValues.contains(path),
                !isListed || address.value(in: member.disk.durableImage(path)) == nil
            else { continue }
            return docket.note(
                "the values of a manifest are durable before it counts",
                found:
                    "the manifest at \(index) on \(member.id) names \(path) at \(address.offsets)",
                expected: "a synced value in a synced directory")
        }
    }

    /// Checks that every value file that one of a member's snapshot manifests refers to exists.
    ///
    /// This includes a deleted manifest whose deletion is not synced yet, because a power failure would bring it back.
    func checkFiles(of member: SimulatedMember) {
        let disk: SimulatedDisk = member.disk
        let directory: SimulatedDirectory? = disk.state.directories["snapshots"]
        let names: Set<String> = Set(directory?.visible.keys.sorted() ?? [])
            .union(directory?.durable.keys.sorted() ?? [])
        for name in names.sorted() where name.hasSuffix(".state") {
            let path: String = "snapshots/\(name)"
            guard let bytes = disk.visibleImage(path) ?? disk.durableImage(path),
                let missing = ManifestImage(bytes)?.paths.first(where: {
                    disk.visibleImage($0) == nil
                })
            else { continue }
            docket.note(
                "a value file stays while a manifest names it",
                found: "\(path) on \(member.id) names \(missing), which is gone",
                expected: "the file")
        }
    }

    /// Reads a snapshot manifest in parts as a backup does, and checks that the read returns the exact content of the
    /// full snapshot or reports damage.
    func checkBackup(
        of index: LogIndex, partBytes: Int, by reader: inout LogReader, in files: SnapshotFiles,
        on member: MemberID
    ) {
        let content: [UInt8]? = files.manifest(at: index)?.content(on: files.disk)?.bytes
        var backup: [UInt8] = []
        var done: LogReader.Done?
        while true {
            done = reader.run(.snapshot(.lend(index, from: backup.count, count: partBytes)))
            guard case .snapshotLent(let part?)? = done, !part.isEmpty else { break }
            backup += part
        }
        // A disk read has failed, so there is no backup to check.
        if case .snapshotLent(nil)? = done { return }
        let isRefused: Bool = if case .snapshotDamaged? = done { true } else { false }
        guard content.map({ $0 != backup }) ?? (!isRefused && !SnapshotFiles.isIntact(backup))
        else {
            return
        }
        docket.note(
            "a backup is an exact copy of an intact snapshot, or fails",
            found:
                "the backup of manifest \(index) on \(member) \(isRefused ? "failed" : "succeeded")",
            expected: content == nil ? "an error that names the damage" : "the manifest's content")
    }
}
