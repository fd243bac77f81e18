// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Tracks where flushes and swaps have put the keys that each database had at a ``Savepoint``.
struct DatabaseLayout {
    /// For each database, the number that its current keys had at the savepoint; nil after a flush.
    private var origins: [UInt8?] = (0..<UInt8(KVStore.databaseCount)).map { $0 }
    private let swappedAt: [LogIndex]
    /// The original keys that have been flushed. They are also in ``Databases/flushed``, where a snapshot finds them.
    private var held: [(origin: UInt8, keys: RemovedShards)] = []

    init(of databases: borrowing Databases) {
        swappedAt = (0..<UInt8(KVStore.databaseCount)).map { databases.read($0) { $0.swappedAt } }
    }

    func origin(of database: UInt8) -> UInt8? { origins[Int(database)] }

    mutating func noteSwap(_ one: UInt8, _ other: UInt8) { origins.swapAt(Int(one), Int(other)) }

    mutating func noteFlush(of database: UInt8, _ keys: RemovedShards) {
        guard let origin = origins[Int(database)].take() else { return }
        keys.isHeld = true
        held.append((origin, keys))
    }

    /// Lets the flushed keys be freed.
    func commit() { for (_, keys) in held { keys.isHeld = false } }

    /// Gives every database its original keys.
    mutating func restore(_ databases: inout Databases) {
        for number in 0..<UInt8(KVStore.databaseCount) where databases.exists(number) {
            databases.change(number) { $0.noteSwap(at: swappedAt[Int(number)]) }
            guard origin(of: number) != number else { continue }
            let keys: RemovedShards = RemovedShards(databases.first.makeShards())
            databases.change(number) { $0.exchangeKeys(with: &keys.shards) }
            noteFlush(of: number, keys)
            databases.flushed.append(keys)
        }
        for (origin, keys) in held {
            databases.change(origin) { $0.exchangeKeys(with: &keys.shards) }
        }
        databases.flushed.removeAll { $0.isHeld }
    }
}
