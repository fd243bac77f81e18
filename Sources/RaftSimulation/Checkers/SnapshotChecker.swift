// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks how one member writes, receives, keeps and reads out its snapshots. It outlives the member's restarts.
struct SnapshotChecker {
    private let id: MemberID
    private let docket: Docket
    /// The indexes of the snapshots for which the member need not keep the following log entries, such as snapshots
    /// that it has received from other members. Never iterated.
    private var received: Set<LogIndex> = []
    /// The byte offset at which the last accepted part of an incoming snapshot ends.
    private var nextOffset = 0
    /// While the member repairs a damaged log or state, the lowest last index that a snapshot from a peer must have to
    /// replace what was lost.
    private var neededIndex = LogIndex.zero
    /// The index that the member's next snapshot must cover, because the simulated operator has requested one; nil if
    /// no request is outstanding.
    private var requestedIndex: LogIndex?
    /// The number of parts of incoming snapshots that the member has accepted.
    private(set) var acceptedParts = 0

    init(_ id: MemberID, docket: Docket) { (self.id, self.docket) = (id, docket) }

    mutating func beganServing() { (neededIndex, requestedIndex) = (.zero, nil) }

    mutating func beganRepair(needing index: LogIndex) { neededIndex = index }

    /// Records that a member which repairs its log has asked for a snapshot through `index`, which the checker then
    /// treats as enough. Without a leader, the member needs a snapshot only for the entries that it cannot fetch.
    mutating func asked(through index: LogIndex) { neededIndex = min(neededIndex, index) }

    // MARK: Requests

    mutating func requested(through index: LogIndex) { requestedIndex = index }

    /// Records that a snapshot has failed, so that the member no longer has to satisfy the pending snapshot request.
    mutating func abandoned() { requestedIndex = nil }

    var hasRequest: Bool { requestedIndex != nil }

    /// Checks that the newest snapshot satisfies the last snapshot request. Call it when none is in progress or pending.
    mutating func checkRequest(newest: LogIndex) {
        guard let index = requestedIndex.take(), newest < index else { return }
        docket.note(
            "a requested snapshot covers all entries that were applied before the request",
            found: "the newest snapshot of \(id) covers entry \(newest)",
            expected: "entry \(index)")
    }

    // MARK: Jobs

    mutating func submitted(_ job: LogReader.SnapshotJob) {
        switch job {
        case .receive(let bytes, let offset): accepted(bytes.count, at: offset)
        case .difference(.apply(let delta, _)): accepted(delta.byteCount, at: delta.offset)
        case .adopt(let snapshot):
            guard snapshot.last.index < neededIndex else { break }
            docket.note(
                "a repair uses a snapshot that covers the lost entries",
                found: "\(id) installs the snapshot at \(snapshot.last.index)",
                expected: "at least \(neededIndex)")
        case .write(.abandon): abandoned()
        case .write, .read, .close, .lend, .verify, .keepOnly, .find, .difference, .shipping: break
        }
    }

    private mutating func accepted(_ byteCount: Int, at offset: Int) {
        if offset != 0, offset != nextOffset {
            docket.note(
                "the parts of a snapshot are written in order",
                found: "\(id) writes at offset \(offset)", expected: "0 or \(nextOffset)")
        }
        nextOffset = offset + byteCount
        acceptedParts += 1
    }

    /// Checks that a member keeps its two newest snapshots after it has written or received one,
    /// and that the new one is durable.
    /// - Parameter earlier: The snapshots that were on the disk before, and that it had no reason to delete.
    mutating func added(
        _ snapshot: Snapshot, isReceived: Bool, to earlier: [LogIndex], in files: SnapshotFiles
    ) {
        let index = snapshot.last.index
        if isReceived { received.insert(index) } else { received.remove(index) }
        let expected = Array((earlier.filter { $0 != index } + [index]).sorted().suffix(2))
        if files.indexes != expected {
            docket.note(
                "a member keeps its two newest snapshots", found: "\(id) has \(files.indexes)",
                expected: "\(expected)")
        }
        guard expected.contains(index) else { return }
        trusted(snapshot, in: files)
        guard !files.isDurable(snapshot) else { return }
        docket.note(
            "a snapshot is durable before it counts",
            found: "the snapshot at \(index) on \(id) would not survive a power failure",
            expected: "a synced file in a synced directory")
    }

    /// Checks that a snapshot which the member has accepted as intact really matches its checksum.
    func trusted(_ snapshot: Snapshot, in files: SnapshotFiles) {
        if let bytes = files.bytes(at: snapshot.last.index), SnapshotFiles.isIntact(bytes) {
            return
        }
        docket.note(
            "a member trusts only an intact snapshot",
            found: "\(id) accepted the damaged snapshot at \(snapshot.last.index)",
            expected: "the member reports the damage")
    }

    /// Records that a fault has deleted the member's newest snapshot file. The member still counts on that snapshot, so
    /// it need not keep the log entries after the older one.
    mutating func lostNewest(in files: SnapshotFiles) { received.formUnion(files.indexes) }

    /// Checks that a compaction keeps all entries after each snapshot that the member wrote and still has.
    /// - Parameter base: The last entry that the compaction has removed.
    func compacted(through base: LogIndex, in files: SnapshotFiles) {
        guard let index = files.indexes.first(where: { $0 < base && !received.contains($0) })
        else { return }
        docket.note(
            "after a compaction the log continues every snapshot that is kept",
            found: "\(id) keeps the snapshot at \(index), and compacts through \(base)",
            expected: "all entries after \(index) stay")
    }

    /// Reads a snapshot in parts as a backup does, and checks that the result is either intact or refused.
    func checkBackup(
        of index: LogIndex, partBytes: Int, by reader: inout LogReader, in files: SnapshotFiles
    ) {
        guard let file = files.bytes(at: index) else { return }
        var backup: [UInt8] = []
        var isRefused = false
        while backup.count < file.count, !isRefused {
            let done = reader.run(.snapshot(.lend(index, from: backup.count, count: partBytes)))
            if case .snapshotDamaged? = done {
                isRefused = true
            } else if case .snapshotLent(let part?)? = done, !part.isEmpty {
                backup += part
            } else {
                // The disk has failed a read, so there is no backup to check.
                return
            }
        }
        let isIntact = SnapshotFiles.isIntact(file)
        guard isIntact ? backup != file : !isRefused else { return }
        docket.note(
            "a backup is an exact copy of an intact snapshot, or fails",
            found: "the backup of snapshot \(index) on \(id) \(isRefused ? "failed" : "succeeded")",
            expected: isIntact ? "the bytes of the file" : "an error that names the damage")
    }
}
