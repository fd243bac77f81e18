// SPDX-License-Identifier: Apache-2.0

/// Keeps the log position and the cached replies of a ``DurableStateMachine`` in its metadata.
///
/// The session table is too large to store in every transaction. So a restart loads the table from
/// the snapshot and replays the log into it, with the journal's replies in place of calls to the
/// state machine.
///
/// Each key from 1 on holds the replies of one transaction. A reply is the command's
/// ``ExecutionCount/count`` in 8 bytes and its optional output. A CRC32C of all replies ends the
/// value.
struct ReplyJournal {
    private(set) var header: DurableHeader
    private var uncommitted: ByteWriter = ByteWriter()
    /// While stored replies are replayed: the unread part of the current metadata value, and the next key to load.
    private var replay: (reader: ByteReader, key: Int64)
    /// The log index, the number of executed commands and the next metadata key when the latest snapshot began. Once
    /// that snapshot is on disk, the cached replies under earlier keys can be deleted.
    private var snapshot: (index: LogIndex, count: UInt64, key: Int64)?

    /// The most metadata keys with obsolete cached replies that one transaction of the state machine deletes. The limit
    /// bounds the work that this cleanup adds to a transaction.
    private static var deletionsPerCommit: Int64 { 16 }

    init(_ header: DurableHeader) {
        self.header = header
        replay = (ByteReader([]), header.firstKey)
    }

    /// Buffers a command's reply until the transaction commits.
    /// - Parameter reply: nil if the output is too large to cache.
    mutating func add(_ reply: [UInt8]?, of executed: ExecutionCount) {
        uncommitted.write(executed.count)
        reply.write(to: &uncommitted)
    }

    /// Returns the metadata changes for the state machine's transaction that ends after the entry `last`: the new
    /// header, the buffered replies, and deletions (nil values) of some obsolete replies.
    mutating func commit(
        _ executed: ExecutionCount, in version: MachineVersion, through last: LogEnd
    ) -> [(key: Int64, value: [UInt8]?)] {
        let end: Int64 = min(header.firstKey, header.oldestKey + Self.deletionsPerCommit)
        var changes: [(key: Int64, value: [UInt8]?)] = (header.oldestKey..<end).map { ($0, nil) }
        if !uncommitted.bytes.isEmpty {
            changes.append((header.nextKey, exchange(&uncommitted, with: ByteWriter()).sealed))
            header.nextKey += 1
        }
        (header.oldestKey, header.executed) = (end, executed)
        (header.index, header.term, header.version) = (last.index, last.term, version)
        return [(0, header.encoded)] + changes
    }

    /// Returns the stored reply of a replayed command; nil if the state machine's metadata lacks it.
    mutating func reply(of executed: ExecutionCount, load: (Int64) throws -> [UInt8]?) throws
        -> [UInt8]??
    {
        while true {
            if replay.reader.remaining == 0 {
                guard replay.key < header.nextKey,
                    let reader = ByteReader(sealed: try load(replay.key))
                else { return .none }
                replay = (reader, replay.key + 1)
            }
            let count: UInt64 = try replay.reader.read()
            let reply: [UInt8]? = try [UInt8]?(from: &replay.reader)
            if count >= executed.count { return count == executed.count ? .some(reply) : .none }
        }
    }

    mutating func noteSettled(_ entry: LogEnd) { header.settled = entry }

    mutating func beginSnapshot(at index: LogIndex) {
        snapshot = (index, header.executed.count, header.nextKey)
    }

    /// Records that the snapshot at `index` is on disk. Its session table contains the cached replies up to there, so
    /// their copies in the state machine's metadata are marked for deletion.
    mutating func noteSnapshot(at index: LogIndex) {
        guard let snapshot, snapshot.index == index else { return }
        (header.repliesAfter, header.firstKey) = (snapshot.count, snapshot.key)
    }
}
