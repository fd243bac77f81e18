// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftSlots

/// The keys that one transaction has locked in a group, and what it will run there.
package struct TransactionLock {
    /// The expiry time of a key that became due while it was locked.
    struct SuspendedExpiry {
        let key: DatabaseKey
        let deadline: Int64
    }

    package let id: TransactionID
    package let homeSlot: UInt16
    /// The cluster time at which it was taken.
    package let time: Int64
    let part: TransactionStep.Part
    /// The size of its keys, commands and exported values.
    package let byteCount: UInt32
    var suspended: [SuspendedExpiry] = []

    /// The slot that identifies its group.
    package var slot: UInt16 { part.keys[0].slot }

    var slots: [UInt16] { Set(part.keys.map(\.slot)).sorted() }
}

/// Owns the locks of a group.
package struct LockTable {
    private(set) var byteCount: Int = 0
    private var locks: [TransactionID: TransactionLock] = [:]
    private var byKey: [DatabaseKey: TransactionID] = [:]
    /// The locks on all keys of a database.
    private var byDatabase: [UInt8: TransactionID] = [:]
    private var bySlot: [UInt16: [TransactionID]] = [:]

    package var isEmpty: Bool { locks.isEmpty }

    package var keyCount: Int { byKey.count }

    /// Sorted by id.
    package var all: [TransactionLock] { locks.values.sorted { $0.id < $1.id } }

    package subscript(id: TransactionID) -> TransactionLock? { locks[id] }

    package func contains(_ key: DatabaseKey) -> Bool { holder(of: key) != nil }

    func locksAll(of database: UInt8) -> Bool { byDatabase[database] != nil }

    private func holder(of key: DatabaseKey) -> TransactionID? {
        byKey[key] ?? byDatabase[key.database]
    }

    @inline(__always)
    func contains(_ key: ByteView, in database: UInt8) -> Bool {
        !isEmpty && contains(DatabaseKey(key.bytes, in: database))
    }

    /// A lock that a command has to wait for.
    package func conflict(with keys: CommandKeys) -> TransactionLock? {
        guard !isEmpty else { return nil }
        if keys.usesAllKeys,
            let lock = all.first(where: { $0.part.keys.contains { $0.database == 0 } })
        {
            return lock
        }
        for name in keys.names {
            let inSlot: TransactionID? =
                keys.usesWholeSlots || name.isWhole ? bySlot[name.slot]?.first : nil
            if let id = inSlot ?? holder(of: name) {
                return locks[id]
            }
        }
        return nil
    }

    mutating func add(_ lock: TransactionLock) {
        locks[lock.id] = lock
        byteCount += Int(lock.byteCount)
        for key in lock.part.keys {
            byKey[key] = lock.id
            if key.isWhole { byDatabase[key.database] = lock.id }
        }
        for slot in lock.slots { bySlot[slot, default: []].append(lock.id) }
    }

    mutating func remove(_ id: TransactionID) -> TransactionLock? {
        guard let lock = locks.removeValue(forKey: id) else { return nil }
        byteCount -= Int(lock.byteCount)
        for key in lock.part.keys {
            byKey[key] = nil
            if key.isWhole { byDatabase[key.database] = nil }
        }
        for slot in lock.slots {
            bySlot[slot]?.removeAll { $0 == id }
            if bySlot[slot]?.isEmpty == true { bySlot[slot] = nil }
        }
        return lock
    }

    /// Keeps the expiry time of a locked key until it is unlocked.
    mutating func suspendExpiry(of key: DatabaseKey, at deadline: Int64) {
        guard let id = holder(of: key) else { return }
        locks[id]?.suspended.append(TransactionLock.SuspendedExpiry(key: key, deadline: deadline))
    }

    func write(to writer: inout ByteWriter) {
        writer.write(UInt32(locks.count))
        for lock in all {
            writer.write(
                fields: lock.id, lock.homeSlot, lock.time, lock.part, lock.byteCount, lock.suspended
            )
        }
    }

    mutating func restore(from reader: inout ByteReader) throws(DecodingFailure) {
        for _ in 0..<(try reader.read(UInt32.self)) {
            try add(
                TransactionLock(
                    id: reader.field(), homeSlot: reader.read(), time: reader.time(),
                    part: reader.field(), byteCount: reader.read(), suspended: reader.field()))
        }
    }
}

extension TransactionLock.SuspendedExpiry: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(key: reader.key(), deadline: reader.read())
    }

    func write(to writer: inout ByteWriter) { writer.write(fields: key, deadline) }
}
