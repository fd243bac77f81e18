// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension KVStore {
    /// Figures for INFO and metrics, all kept up to date with every change.
    public struct Statistics: Hashable, Sendable {
        /// Keys, those included that are due but not purged yet.
        public var keys = 0
        /// Keys that have a deadline.
        public var keysWithDeadline = 0
        /// Bytes of keys and values, and the whole cost of the keys that a slot move has staged. Those are not in ``keys``.
        public var payloadBytes = 0
        /// What all keys are taken to need, in bytes: their own, and what it costs to keep one at all.
        ///
        /// The same on all members at the same place in the log, whatever their allocators do.
        public var datasetBytes: Int { payloadBytes + 64 * keys + 16 * keysWithDeadline }
        /// Bytes of memory that the store uses: entries, collections, tables, and what is not freed yet.
        public var allocatedBytes = 0
        /// See ``KVStore/keyBytes``.
        package var keyBytes = 0
        /// Keys that expired since this process created the store; not part of the state.
        public var expired = 0
        /// Keys that were evicted since this process created the store; not part of the state.
        public var evicted = 0

        /// Creates figures that are all zero.
        public init() {}
    }

    /// Counts what reading commands looked for, in the log and beside it; no part of the state.
    ///
    /// An object, as the store is only lent to those who read.
    package final class Lookups {
        @exclusivity(unchecked) package private(set) var count = (
            hits: UInt64(0), misses: UInt64(0)
        )

        /// Forgets what was looked up in vain since the count was another.
        package func forget(since earlier: (hits: UInt64, misses: UInt64)) {
            unsafe count = earlier
        }

        typealias Counters = (count: (hits: UInt64, misses: UInt64), passed: Int, handledBytes: Int)

        /// Everything that a read changes here. A probe puts it back.
        var counters: Counters {
            get { unsafe (count, passed, handledBytes) }
            set { unsafe (count, passed, handledBytes) = newValue }
        }

        /// The times of reads; nil unless the eviction policy needs them.
        @safe @exclusivity(unchecked) var recency: ReadRecency?
        /// True if ``recency`` is set. Every read checks this, which costs less.
        @safe @exclusivity(unchecked) var recordsReads = false
        /// How many keys were evicted since this process created the store.
        var evictedCount = 0

        /// After how many steps a read pauses for the first time. The same on all members; tests have fewer.
        var stepsAtOnce = 1024

        /// How many keys and elements commands of the log have gone through in search of others.
        @safe @exclusivity(unchecked) private(set) var passed = 0
        /// How many bytes they may have gone through or copied since that was last taken.
        @safe @exclusivity(unchecked) var handledBytes = 0

        /// What that has taken in steps. Not the same on all members: nothing but pauses may depend on it.
        var handledSteps: Int { handledBytes / 1024 }

        /// The same, and they are counted anew.
        func takeHandledSteps() -> Int {
            defer { handledBytes %= 1024 }
            return handledSteps
        }

        func pass(_ count: Int) {
            passed &+= count
            handledBytes &+= min(count, 1 << 40) * 16
        }

        /// The same for bytes of a string: some take as long as an element.
        func pass(bytes count: Int) {
            passed &+= count / 16
            handledBytes &+= count
        }

        @inline(never)
        func noteRead(_ hash: KeyHash) { recency?.noteRead(hash) }

        @inline(__always)
        func note(isHit: Bool) {
            if isHit { unsafe count.hits &+= 1 } else { unsafe count.misses &+= 1 }
        }
    }

    /// Figures for INFO and metrics, of all databases.
    /// - Complexity: O(1).
    public var statistics: Statistics {
        var sum: Statistics = visibleData
        sum.payloadBytes += datasetBytes - sum.datasetBytes
        sum.expired = expiredCount
        sum.allocatedBytes = allocator.usedBytes + shards.indexBytes
        sum.evicted = lookups.evictedCount
        sum.keyBytes = keyBytes
        for other in databases { sum.allocatedBytes += other?.store.shards.indexBytes ?? 0 }
        return sum
    }

    /// The number and size of the keys that clients can see, which excludes those that a slot move has staged.
    var visibleData: Statistics {
        var sum: Statistics = Statistics()
        for number in visibleDatabases.prefix(max(1, databases.count)) {
            let its: Statistics = withDatabase(number) { $0.ownStatistics }
            sum.keys += its.keys
            sum.keysWithDeadline += its.keysWithDeadline
            sum.payloadBytes += its.payloadBytes
        }
        return sum
    }

    /// The same without other databases.
    var ownStatistics: Statistics {
        var sum = Statistics()
        for shard in shards.indices {
            sum.keys += shards[shard].table.count
            sum.keysWithDeadline += shards[shard].deadlines.count
            sum.payloadBytes += shards[shard].payloadBytes
            sum.allocatedBytes +=
                shards[shard].entryBytes + shards[shard].table.allocatedBytes
                + shards[shard].deadlines.allocatedBytes + shards[shard].keptBytes
        }
        sum.expired = expiredHere
        return sum
    }

    /// A hash of the applied state: the cluster time, the newest entry with a command, every key with its
    /// value, deadline and revision, the users, the limit on data, the scripts that are kept, and what decides about the keys' places.
    ///
    /// Equal on all members at equal index. Keys that are due but not purged yet are in it, because
    /// purging is part of applying; the cluster time is, because the future depends on it; options,
    /// statistics and the layout of memory are not. The mix (of 64-bit products, see `ValueDigest`)
    /// tells members apart that went different ways; it is no defence against forgers.
    /// - Complexity: O(1): the digests of the keys are summed up as they come and go.
    public var stateHash: UInt64? {
        var sum = ownDigest &+ scripts.digest &+ libraries.digest &+ users.digest &+ secret.digest
        sum &+= UInt64(truncatingIfNeeded: dataLimit) &* 0x9E37_79B9_7F4A_7C15
        sum &+= memberLimits.digest &+ (sharding?.digest ?? 0) &+ revisionOffset
        for number in databases.indices {
            // Odd factors, which differ, tell databases apart.
            sum &+= (databases[number]?.store.ownDigest ?? 0) &* UInt64(2 * number + 1)
        }
        let time =
            UInt64(bitPattern: now) &* 0x9FB2_1C65_1E98_DF25 ^ index.rawValue
            &* 0xD6E8_FEB8_6659_FD93
        return ValueDigest.folded(sum ^ 0xA5CB_9243_9E5B_4A1D, 0xC2B2_AE3D_27D4_EB4F) ^ time
    }

    /// The sum over the keys, and when they came from another database.
    private var ownDigest: UInt64 {
        var sum = swappedAt.rawValue &* 0xA24B_AED4_963E_E407
        for shard in shards.indices { sum &+= shards[shard].digest }
        return sum
    }

    /// Stops the process if anything that is kept up to date is not what counting anew gives.
    /// - Complexity: O(bytes of all keys and values).
    public func _checkInvariants() {
        for shard in shards.indices {
            shards[shard].checkInvariants(number: shard)
            precondition(
                shards.place != nil || shards[shard].olderCount == 0,
                "shard \(shard) is older than a capture that is over")
        }
        checkExpiringHashes()
        allocator.cache?.checkInvariants()
        for other in databases { other?.store._checkInvariants() }
    }
}
