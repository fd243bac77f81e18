// SPDX-License-Identifier: Apache-2.0

public import Raft

extension KVStore {
    /// Lets time pass and purges what has expired, at most ``purgeBound`` keys and as many hash fields of each database.
    ///
    /// The order is that of (deadline, key) over the whole store, so that a bound that is reached
    /// leaves the same keys on every member.
    /// - Complexity: O(p log n) for p purged of n keys with a deadline.
    public mutating func advance(to now: ClusterTime) {
        clusterTime = max(clusterTime, now)
        var left = Self.purgeBound
        while left > 0, let due = shards.nextExpiry, due.deadline <= self.now {
            purge(due.entry, due.shard)
            left -= 1
        }
        for other in expiringDatabases { other?.store.advance(to: clusterTime) }
        if number == 0 { purgeFields() }
    }

    /// When the next key or hash field expires; now, if more were due than one call purges.
    public var nextDeadline: ClusterTime? {
        var next = ownDeadline
        for other in expiringDatabases {
            if let its = other?.store.ownDeadline { next = min(next ?? its, its) }
        }
        return next
    }

    /// The other databases in which time passes. The keys of an incoming move must stay as the source has sent them.
    @inline(__always)
    var expiringDatabases: [Database?] { sharding == nil ? databases : [] }

    private var ownDeadline: ClusterTime? {
        var next: Int64? = shards.nextExpiry?.deadline
        if let field = ownFieldDeadline { next = min(next ?? field, field) }
        return next.map { ClusterTime(milliseconds: max($0, now)) }
    }

    /// How many keys have expired since this process created the store; no part of the state.
    package var expiredCount: Int {
        databases.reduce(expiredHere) { $0 + ($1?.store.expiredHere ?? 0) }
    }

    private mutating func purge(_ entry: Entry, _ shard: Int) {
        let key = Key(entry.key)
        guard let position = shards[shard].find(key) else {
            preconditionFailure("an entry of shard \(shard)'s heap is not in its table")
        }
        news.note(.expired, key.bytes, in: number)
        shards[shard].remove(at: position, key.hash)
        expiredHere += 1
    }
}
