// SPDX-License-Identifier: Apache-2.0

/// Keeps the position and the cached replies of a ``DurableStateMachine`` in its metadata.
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
    /// The unread part of the current value, and the next key, during a replay.
    private var replay: (reader: ByteReader, key: Int64)
    /// The journal's position when the latest snapshot began.
    private var snapshot: (index: LogIndex, count: UInt64, key: Int64)?

    /// Bounds the work that deletions add to one transaction.
    private static var deletionsPerCommit: Int64 { 16 }

    init(_ header: DurableHeader) {
        self.header = header
        replay = (ByteReader([]), header.firstKey)
    }

    /// - Parameter reply: nil if the output is too large to cache.
    mutating func add(_ reply: [UInt8]?, of executed: ExecutionCount) {
        uncommitted.write(executed.count)
        reply.write(to: &uncommitted)
    }

    /// Returns the metadata of the transaction that ends after an entry.
    mutating func commit(_ executed: ExecutionCount, through index: LogIndex) -> [(
        key: Int64, value: [UInt8]?
    )] {
        let end: Int64 = min(header.firstKey, header.oldestKey + Self.deletionsPerCommit)
        var changes: [(key: Int64, value: [UInt8]?)] = (header.oldestKey..<end).map { ($0, nil) }
        if !uncommitted.bytes.isEmpty {
            changes.append((header.nextKey, exchange(&uncommitted, with: ByteWriter()).sealed))
            header.nextKey += 1
        }
        (header.oldestKey, header.executed, header.index) = (end, executed, index)
        return [(0, header.encoded)] + changes
    }

    /// Returns the reply of the next replayed command that has one; nil if the metadata lacks it.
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

    mutating func beginSnapshot(at index: LogIndex) {
        snapshot = (index, header.executed.count, header.nextKey)
    }

    /// Marks for deletion the replies that a durable snapshot now contains.
    mutating func noteSnapshot(at index: LogIndex) {
        guard let snapshot, snapshot.index == index else { return }
        (header.repliesAfter, header.firstKey) = (snapshot.count, snapshot.key)
    }
}
