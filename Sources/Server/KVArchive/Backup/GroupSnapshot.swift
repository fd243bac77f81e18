// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// The verified snapshot of one group of a sharded cluster: a file of its own, or a part of a ``ShardedBackup``.
package struct GroupSnapshot: Sendable {
    /// The last log entry that a snapshot covers.
    package struct Entry: Sendable {
        /// The group's own id, which is the cluster's id only for the directory.
        package let cluster: ClusterID
        package let term: Term
        package let index: LogIndex
        package let time: ClusterTime
    }

    package let entry: Entry
    package let outline: SnapshotOutline
    private let file: OpenFile
    private let range: Range<Int>

    package var group: GroupNumber { outline.slots.group }
    package var byteCount: Int { range.count }

    /// Verifies a snapshot file.
    /// - Returns: nil if its store is not sharded.
    package init?(file path: String) throws(RaftError) {
        try self.init(try Backup(file: path), at: path)
    }

    /// Opens a snapshot file that has just been verified.
    /// - Returns: nil if its store is not sharded.
    package init?(_ backup: Backup, at path: String) throws(RaftError) {
        let entry: Entry = Entry(
            cluster: backup.cluster, term: backup.term, index: backup.index, time: backup.time)
        try self.init(entry, in: try OpenFile(path), at: 0..<backup.byteCount)
    }

    init?(_ entry: Entry, in file: OpenFile, at range: Range<Int>) throws(RaftError) {
        let outline: SnapshotOutline? = try SnapshotOutline.read { part throws(RaftError) in
            try file.read(range.part(part))
        }
        guard let outline else { return nil }
        (self.entry, self.outline, self.file, self.range) = (entry, outline, file, range)
    }

    /// Returns a range of the snapshot; fewer bytes only at its end.
    package func read(_ part: Range<Int>) throws(RaftError) -> [UInt8] {
        try file.read(range.part(part))
    }

    /// - Returns: The CRC-32C of the bytes.
    @discardableResult
    func copy(to writer: BackupWriter) throws(RaftError) -> UInt32 {
        try file.read(range, into: writer.append)
    }
}

extension [GroupSnapshot] {
    /// The most advanced snapshot of each group, as Raft compares logs, sorted by group.
    package var newestOfEachGroup: [GroupSnapshot] {
        var newest: [GroupSnapshot] = []
        for snapshot in sorted(by: {
            ($0.group, $1.entry.term, $1.entry.index) < ($1.group, $0.entry.term, $0.entry.index)
        }) where newest.last?.group != snapshot.group {
            newest.append(snapshot)
        }
        return newest
    }
}

extension Range<Int> {
    /// The part at these offsets from the start.
    fileprivate func part(_ offsets: Range<Int>) -> Range<Int> {
        (lowerBound + offsets.lowerBound..<lowerBound + offsets.upperBound).clamped(to: self)
    }
}
