// SPDX-License-Identifier: Apache-2.0

/// What one write has replaced. It owns its entry.
struct UndoRecord {
    enum Kind {
        /// The key did not exist.
        case absent
        /// The entry is a copy of the key. A large collection shares its nodes with it.
        case value
        /// The ``TreeEdits`` from this index on belong to the key.
        case edits(from: Int)
        /// The entry has the bytes that a long string had at this offset.
        case bytes(at: Int)
        /// The length of a long string.
        case length(Int)
    }

    let kind: Kind
    let type: DataType
    /// The number that the key's database had at the ``Savepoint``.
    let database: UInt8
    let deadline: Int64?
    /// Holds the key's name and its former revision. The entry is not in any shard.
    let entry: Entry

    init(
        _ kind: Kind, _ key: Key, _ old: Entry?, bytes: ByteView = .empty, in database: UInt8,
        _ allocator: SlabAllocator
    ) {
        (self.kind, self.database, type) = (kind, database, old?.type ?? .string)
        deadline = old.flatMap { $0.hasDeadline ? $0.deadline : nil }
        if case .value = kind, let old {
            entry = Entry(
                old, key: key.bytes, revision: old.revision, canExpire: old.hasDeadline,
                in: allocator)
        } else {
            entry = Entry(
                key: key.bytes, value: bytes, room: bytes.count, revision: old?.revision ?? 0,
                digest: ValueDigest(rawValue: 0), canExpire: false, isInline: true, in: allocator)
        }
    }

    /// Accesses the string that ``restore(in:)`` changes, so that a probe loads it if it is cold.
    func probe(in keyspace: borrowing Keyspace) {
        let current: Entry? = keyspace.storedEntry(Key(entry.key))
        switch kind {
        case .absent, .value, .edits: break
        case .bytes: current?.requireAll()
        case .length(let length): if current?.valueLength != length { current?.requireAll() }
        }
    }

    /// Reverses the write, and gives up the entry. All later writes of the key must have been reversed.
    func restore(in keyspace: inout Keyspace) {
        let key: Key = Key(entry.key)
        keyspace.revert(key) { restore(key, in: &$0) }
        switch kind {
        case .value: return
        case .absent, .bytes: break
        case .edits, .length:
            keyspace.restoreDeadline(of: key, to: deadline, revision: entry.revision)
        }
        entry.free(in: keyspace.allocator)
    }

    private func restore(_ key: Key, in shard: inout Shard) {
        let (position, revision): (KeyTable.Position?, UInt32) = (shard.find(key), entry.revision)
        switch kind {
        case .absent: if let position { shard.remove(at: position, key.hash) }
        case .value:
            if let position { shard.remove(at: position, key.hash) }
            shard.adopt(entry, key.hash, deadline: deadline, revision: revision)
        case .edits(let start):
            guard start < shard.allocator.treeEdits.count else { return }
            let tree: PackedTree =
                position?.entry.openCollection(type, in: shard.epoch, shard.allocator)
                ?? PackedTree(type, in: shard.allocator)
            shard.allocator.treeEdits.undo(from: start, in: tree)
            shard.store(tree, key, at: position, revision: revision)
        case .bytes(let offset):
            guard let position else { preconditionFailure("a part of a string that has gone") }
            shard.overwrite(at: position, key.hash, from: offset, entry.value, revision: revision)
        case .length(let length):
            guard let position, position.entry.valueLength > length else { return }
            shard.truncate(at: position, key.hash, to: length, revision: revision)
        }
    }

    /// The steps that restoring takes.
    var steps: Int { 1 + entry.valueLength / Semantics.bytesPerStep }
}
