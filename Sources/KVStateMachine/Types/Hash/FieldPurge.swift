// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Fields of hashes expire like keys: they are hidden from their deadline on, and entries of the log purge them.
extension KVStore {
    /// The earliest deadline among the fields of this database.
    var ownFieldDeadline: Int64? { shards.expiringHashes.heap.first?.deadline }

    private var hasDueFields: Bool { ownFieldDeadline.map { $0 <= now } ?? false }

    /// Purges at most ``purgeBound`` fields of each database. To be called on database 0, once for each entry.
    mutating func purgeFields() {
        guard hasDueFields || expiringDatabases.contains(where: { $0?.store.hasDueFields ?? false })
        else {
            return
        }
        // The hashes need a higher revision than any that a client has seen. The store is not told the index of an entry
        // without commands, but that index is at least the next one.
        index = index.next
        for number in 0..<UInt8(max(1, expiringDatabases.count))
        where withDatabase(number, { $0.hasDueFields }) {
            changeDatabase(number) { $0.purgeOwnFields() }
        }
    }

    /// Takes the hashes in the order of (earliest field deadline, key), which is the same on all members.
    private mutating func purgeOwnFields() {
        var budget: Int = Self.purgeBound
        // A hash that could not be read has no due field, but stays first in the heap.
        while budget > 0, let next = shards.expiringHashes.heap.first, next.deadline <= now,
            !hasFailed
        {
            let name: [UInt8] = next.entry.key.bytes
            budget -= name.count / Semantics.bytesPerStep
            unsafe name.withUnsafeBytes { purgeFields(of: unsafe Key(ByteView($0)), &budget) }
        }
    }

    private mutating func purgeFields(of key: Key, _ budget: inout Int) {
        // Looking the key up removes it in one step if it has expired, or if all of its fields have.
        guard find(key) != nil else { return budget -= 1 }
        let count: Int = changeKnownHash(key) { $0.purge(budget: &budget) }
        guard count > 0 else { return }
        expiredFieldsHere += count
        news.note(
            .set, key.bytes, peek(key, at: now), in: number, by: .fieldExpiry)
    }

    /// Counts the fields of a due key that is about to be removed, if they are the reason.
    /// - Returns: The cause to report to watchers.
    mutating func countExpiredFields(of entry: Entry) -> Change.Cause {
        guard entry.areAllFieldsDue(at: now), entry.deadline > now else { return .time }
        expiredFieldsHere += entry.fieldExpiry.count
        return .fieldExpiry
    }

    /// How many keys are due only because all of their fields are.
    /// - Complexity: O(n) for n hashes with due fields.
    var emptiedHashCount: Int {
        guard hasDueFields else { return 0 }
        let now: Int64 = now
        return shards.expiringHashes.heap.count(dueAt: now) {
            $0.areAllFieldsDue(at: now) && $0.deadline > now
        }
    }

    /// How many fields have expired since this process created the store; not part of the state.
    package var expiredFieldCount: Int {
        databases.reduce(expiredFieldsHere) { $0 + ($1?.store.expiredFieldsHere ?? 0) }
    }

    /// How many hashes of a database have fields with a TTL, and how many such fields there are. Due fields are included.
    package func fieldExpiryStatistics(in database: UInt8) -> (hashes: Int, fields: Int) {
        withDatabase(database) {
            ($0.shards.expiringHashes.heap.count, $0.shards.expiringHashes.fieldCount)
        }
    }

    /// Stops the process unless the heap has exactly the hashes with field TTLs, with their current deadlines.
    func checkExpiringHashes() {
        var (hashes, fields): (Int, Int) = (0, 0)
        for shard in shards.indices {
            shards[shard].table.forEach { _, entry in
                let stored: FieldExpiry? = entry.hasExpiringFields ? entry.fieldExpiry : nil
                var expected: FieldExpiry? = entry.tree.flatMap {
                    $0.hasColdRuns ? stored : FieldExpiry($0)
                }
                expected?.heapPosition = max(0, stored?.heapPosition ?? 0)
                precondition(stored == expected, "an entry has stale deadlines of its fields")
                hashes += stored == nil ? 0 : 1
                fields += stored?.count ?? 0
            }
        }
        precondition(
            (hashes, fields) == fieldExpiryStatistics(in: 0),
            "\(fields) expiring fields in \(hashes) hashes are counted wrongly")
        shards.expiringHashes.heap.checkInvariants()
    }
}
