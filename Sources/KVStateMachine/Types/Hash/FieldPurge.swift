// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Purges the fields of hashes. Like keys, they are hidden from their deadline on, and removed by entries of the log.
enum FieldPurge {
    /// Purges at most ``KVStore/purgeBound`` fields.
    ///
    /// It takes the hashes in the order of (earliest field deadline, key), which is the same on all members.
    static func purge(_ keyspace: inout Keyspace) {
        var budget: Int = KVStore.purgeBound
        // A hash that could not be read has no due field, but stays first in the heap.
        while budget > 0, let next = keyspace.shards.expiringHashes.heap.first,
            next.deadline <= keyspace.now, !keyspace.isLocked(next.entry.key),
            keyspace.allocator.cache?.files.hasFailed != true
        {
            let name: [UInt8] = next.entry.key.bytes
            budget -= name.count / Semantics.bytesPerStep
            name.withView { purge(Key($0), &budget, in: &keyspace) }
        }
    }

    private static func purge(_ key: Key, _ budget: inout Int, in keyspace: inout Keyspace) {
        // Looking the key up removes it in one step if it has expired, or if all of its fields have.
        guard keyspace.find(key) != nil else { return budget -= 1 }
        let count: Int = keyspace.changeKnownHash(key, cause: .fieldExpiry(removesKey: false)) {
            $0.purge(budget: &budget)
        }
        keyspace.countExpiredFields(count)
    }

    /// Probes the fields that will be purged at `time`. The purge runs before an entry's commands, and cannot pause.
    static func probe(_ keyspace: borrowing Keyspace, at time: Int64) {
        keyspace.shards.expiringHashes.heap.visit(dueAt: time, limit: KVStore.purgeBound) { entry in
            entry.tree?.probePurge(at: time)
        }
    }
}

extension Shards {
    /// Stops the process unless the heap has exactly the hashes with field TTLs, with their current deadlines.
    func checkExpiringHashes() {
        var (hashes, fields): (Int, Int) = (0, 0)
        for shard in indices {
            self[shard].table.forEach { _, entry in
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
            (hashes, fields) == (expiringHashes.heap.count, expiringHashes.fieldCount),
            "\(fields) expiring fields in \(hashes) hashes are counted wrongly")
        expiringHashes.heap.checkInvariants()
    }
}

extension PackedTree {
    /// Probes the due fields of a hash, and the elements that their removal will touch.
    fileprivate func probePurge(at time: Int64) {
        guard let fields = elements.expiringFields else { return }
        if elements.isSmallHash { elements.require(0..<count) }
        let due: Range<Int> = (0..<fields.liveIndexes(at: time).lowerBound).prefix(
            KVStore.purgeBound)
        fields.elements.require(due)
        fields.elements.require(fields.count - 1)
        guard allocator.cache?.probe.missCount == 0 else { return }
        fields.elements.visit(due) {
            _ = fields.deadline(of: HashField(expiring: $0).name)
            return true
        }
    }
}
