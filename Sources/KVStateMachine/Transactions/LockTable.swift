// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftNumerics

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
    /// The size of its keys, commands and exported values. Under a data limit, it includes what the commands will add.
    package fileprivate(set) var byteCount: UInt32
    var suspended: [SuspendedExpiry] = []
    /// Set for the lock of a pipeline, whose part is empty. Its keys can expire and be evicted.
    package var pipeline: PipelineLock?

    /// The slot that identifies its group.
    package var slot: UInt16 { part.keys.first?.slot ?? homeSlot }

    func overlaps(_ range: SlotRange) -> Bool {
        pipeline?.footprint.slots.contains(where: range.contains)
            ?? part.keys.contains { $0.overlaps(range) }
    }

    var slots: [UInt16] { Set(part.keys.map(\.slot)).sorted() }
}

/// Owns the locks of a group.
package struct LockTable {
    package let pipelines: PipelineLockIndex = PipelineLockIndex()
    private(set) var byteCount: Int = 0
    private var locks: [TransactionID: TransactionLock] = [:]
    private var byKey: [DatabaseKey: TransactionID] = [:]
    /// The locks on all keys of a database.
    private var byDatabase: [UInt8: TransactionID] = [:]
    private var bySlot: [UInt16: [TransactionID]] = [:]

    package var isEmpty: Bool { locks.isEmpty }

    package var keyCount: Int { byKey.count + pipelines.keyCount }

    /// Sorted by id.
    package var all: [TransactionLock] { locks.values.sorted { $0.id < $1.id } }

    package subscript(id: TransactionID) -> TransactionLock? { locks[id] }

    package func contains(_ key: DatabaseKey) -> Bool {
        holder(of: key) != nil || pipelines.conflict(with: CommandKeys(names: [key])) != nil
    }

    func locksAll(of database: UInt8) -> Bool { byDatabase[database] != nil }

    private func holder(of key: DatabaseKey) -> TransactionID? {
        byKey[key] ?? byDatabase[key.database]
    }

    /// True if a transaction has locked the key, which keeps it from expiring and from being evicted.
    @inline(__always)
    func contains(_ key: ByteView, in database: UInt8) -> Bool {
        !byKey.isEmpty && holder(of: DatabaseKey(key.bytes, in: database)) != nil
    }

    /// A lock that a command has to wait for.
    package func conflict(with keys: CommandKeys) -> TransactionLock? {
        guard !isEmpty else { return nil }
        if keys.usesAllKeys,
            let lock = all.first(where: {
                $0.overlaps(KeySlot.all) || $0.part.keys.contains { $0.database == 0 }
            })
        {
            return lock
        }
        if let id = pipelines.conflict(with: keys) { return locks[id] }
        guard !byKey.isEmpty else { return nil }
        if let footprint = keys.footprint {
            let near: Set<TransactionID> = Set(
                footprint.slots.flatMap { bySlot[$0] ?? [] } + [byDatabase[0]].compactMap(\.self))
            return near.sorted().compactMap { locks[$0] }.first {
                $0.part.keys.contains(where: footprint.overlaps)
            }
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
        assert(
            lock.part.keys.isEmpty == (lock.pipeline != nil),
            "a lock has either a transaction's keys or a pipeline's footprint")
        locks[lock.id] = lock
        lock.pipeline.map(pipelines.add)
        byteCount += Int(lock.byteCount)
        for key in lock.part.keys {
            byKey[key] = lock.id
            if key.isWhole { byDatabase[key.database] = lock.id }
        }
        for slot in lock.slots { bySlot[slot, default: []].append(lock.id) }
    }

    mutating func addBytes(_ count: Int, to id: TransactionID) {
        guard let old = locks[id]?.byteCount else { return }
        let new: UInt32 = UInt32(clamping: Int(old) + count)
        locks[id]?.byteCount = new
        byteCount += Int(new - old)
    }

    mutating func remove(_ id: TransactionID) -> TransactionLock? {
        guard let lock = locks.removeValue(forKey: id) else { return nil }
        byteCount -= Int(lock.byteCount)
        lock.pipeline.map(pipelines.remove)
        assert(byteCount >= 0 && pipelines.keyCount >= 0, "a lock frees no more than it has added")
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

    /// Writes the number of transaction locks in 4 bytes, and then the locks.
    ///
    /// If the top bit of that number is set, the pipeline locks come first, after their own count.
    func write(to writer: inout ByteWriter) {
        let ofPipelines: [TransactionLock] = all.filter { $0.pipeline != nil }
        writer.write(UInt32(locks.count - ofPipelines.count) | (ofPipelines.isEmpty ? 0 : 1 << 31))
        if !ofPipelines.isEmpty { writer.write(UInt32(ofPipelines.count)) }
        for lock in ofPipelines {
            lock.pipeline?.write(to: &writer)
            writer.write(lock.time)
        }
        for lock in all where lock.pipeline == nil {
            writer.write(
                fields: lock.id, lock.homeSlot, lock.time, lock.part, lock.byteCount, lock.suspended
            )
        }
    }

    mutating func restore(from reader: inout ByteReader) throws(DecodingFailure) {
        let count: UInt32 = try reader.read()
        for _ in 0..<(count >> 31 == 1 ? try reader.read(UInt32.self) : 0) {
            try add(TransactionLock(reader.field(), at: reader.time()))
        }
        for _ in 0..<count & ~(1 << 31) {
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
