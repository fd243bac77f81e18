// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The kinds of records that a ``SlotExport`` sends. A record is its kind in 1 byte, its length in 8, and its contents.
///
/// A target accepts every kind, whatever its own machine version. A source has a version only after the directory, so
/// every node understands what it sends.
enum MoveRecord: UInt8 {
    /// A key, encoded as in a snapshot. The target must not have staged that key yet.
    case key = 1
    /// A slot in 2 bytes and a position of the ``SlotIndex`` in 8. The keys there are removed.
    case removal = 2
    /// See ``RetryRecords/write(_:to:)``, and then ``EndedTransactions/write(_:to:)``.
    case retries = 3
    /// A ``CollectionEdit`` without its ``CollectionEdit/Details``.
    case plainEdit = 4
    /// The number of the database that moves, in 1 byte. It is the first record, and absent for database 0.
    case database = 5
    /// A ``StringPart``. It needs ``StoreFeature/slicedMoves``.
    case stringPart = 6
    /// A ``CollectionEdit``. It needs ``StoreFeature/slicedMoves``.
    case edit = 7

    static var headerBytes: Int { 9 }

    /// - Parameter lacking: The number of bytes of the record that the caller writes later.
    func write(to writer: inout ByteWriter, lacking: Int = 0, _ body: (inout ByteWriter) -> Void) {
        writer.write(rawValue)
        writer.write(UInt64(0))
        let start: Int = writer.bytes.count
        body(&writer)
        writer.overwrite(UInt64(writer.bytes.count - start + lacking), at: start - 8)
    }
}

/// The start of a record that changes a staged key: the key, its revision in 4 bytes, and its expiry time in 8.
struct StagedKey {
    let name: [UInt8]
    var revision: UInt32 = 0
    /// `Int64.max` for none.
    var deadline: Int64 = .max

    func write(to writer: inout ByteWriter) {
        writer.write(counted: name)
        writer.write(revision)
        writer.write(deadline)
    }

    /// Gives the key its revision and its expiry time.
    /// - Returns: The key's entry; nil if it is not staged.
    @discardableResult
    func stamp(_ key: Key, in shard: inout Shard) -> Entry? {
        guard let position = shard.find(key) else { return nil }
        let entry: Entry = shard.changeableEntry(
            at: position, key.hash, canExpire: deadline != .max)
        shard.setDeadline(
            of: entry, key.hash, to: deadline == .max ? nil : deadline, revision: revision)
        return entry
    }
}

extension StagedKey {
    init(_ entry: Entry) {
        self.init(name: entry.key.bytes, revision: entry.revision, deadline: entry.deadline)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(name: reader.readCounted(), revision: reader.read(), deadline: reader.read())
        guard name.count <= KVStore.maximumKeyBytes else {
            throw DecodingFailure("a key, not \(name.count) bytes", at: reader.position)
        }
    }
}
