// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension KVStore {
    /// Statistics for `INFO` and metrics, which every write keeps up to date.
    public struct Statistics: Hashable, Sendable {
        /// The number of keys, including expired keys that are not purged yet.
        public var keys = 0
        /// The number of keys with a TTL.
        public var keysWithDeadline = 0
        /// The size of all keys and values in bytes.
        ///
        /// It includes the whole cost of indexes and of the keys that a slot move has staged. Those are not counted in
        /// ``keys``.
        public var payloadBytes = 0
        /// The accounted size of the data in bytes: the payload, plus a fixed overhead for each key and each TTL.
        ///
        /// It does not depend on the allocator. It is the same on all members at the same log index, once their search
        /// indexes are complete.
        public var datasetBytes: Int { payloadBytes + 64 * keys + 16 * keysWithDeadline }
        /// Bytes of memory that the store uses: entries, collections, tables, and what is not freed yet.
        public var allocatedBytes = 0
        /// See ``KVStore/keyBytes``.
        package var keyBytes = 0
        /// Keys that expired since this process created the store; not part of the state.
        public var expired = 0
        /// Keys that were evicted since this process created the store; not part of the state.
        public var evicted = 0

        /// Creates statistics that are all zero.
        public init() {}
    }

    /// The statistics of all databases, for `INFO` and metrics.
    /// - Complexity: O(1).
    public var statistics: Statistics {
        var sum: Statistics = databases.visibleData
        sum.payloadBytes += datasetBytes - sum.datasetBytes
        sum.expired = expiredCount
        sum.allocatedBytes =
            allocator.usedBytes + databases.sum { $0.shards.indexBytes } + search.byteCount
        sum.evicted = lookups.evictedCount
        sum.keyBytes = keyBytes
        return sum
    }

    /// The number of keys in database 0, excluding expired keys that are not purged yet.
    /// - Complexity: O(1), or O(n) while n expired keys are not purged yet, because those are counted in the expiry
    ///   heaps.
    public var count: Int { databases.first.count }

    /// ``count`` for all databases.
    package var totalCount: Int { keyspace.reduce(0) { $0 + $1.keys } }

    /// ``Statistics/datasetBytes`` without the other figures.
    package var datasetBytes: Int { max(0, databases.datasetBytes) + search.byteCount }

    /// An estimate of the memory that the keys and the indexes take when all values are on disk.
    package var keyBytes: Int { databases.sum { $0.shards.keyBytes } + search.byteCount }

    /// How many keys have expired since this process created the store.
    package var expiredCount: Int { databases.sum { $0.expired.keys } }

    /// How many hash fields have expired since this process created the store.
    package var expiredFieldCount: Int { databases.sum { $0.expired.fields } }

    /// The figures of each database that has keys.
    package var keyspace: [DatabaseFigures] {
        databases.visible.filter { databases.exists($0) }.compactMap { number in
            databases.read(number) {
                let count: Int = $0.count
                return count == 0
                    ? nil
                    : DatabaseFigures(
                        database: Int(number), keys: count,
                        keysWithDeadline: $0.statistics.keysWithDeadline,
                        datasetBytes: $0.shards.datasetBytes)
            }
        }
    }

    /// The number of hashes in a database that have fields with a TTL, and of those fields, including unpurged expired
    /// ones.
    package func fieldExpiryStatistics(in database: UInt8) -> (hashes: Int, fields: Int) {
        databases.read(database) {
            ($0.shards.expiringHashes.heap.count, $0.shards.expiringHashes.fieldCount)
        }
    }

    /// A hash of the applied state, which is equal on all members at the same log index.
    ///
    /// It covers the cluster time, the index of the newest entry with a command, and every key with its value, expiry
    /// time and revision. It also covers the users, the index definitions, the limit on data, the cached scripts and
    /// the hash secret.
    ///
    /// Expired keys that are not purged yet are included, because purging is part of applying. The cluster time is
    /// included, because later results depend on it. Options, statistics and the memory layout are not included.
    ///
    /// The hash mixes 64-bit products (see `ValueDigest`). It detects members that have diverged, but not deliberate
    /// forgery.
    /// - Complexity: O(1), because the sum of the keys' digests is updated with every write.
    public var stateHash: UInt64? {
        var sum: UInt64 = databases.sum { $0.digest } &+ databases.first.secret.digest
        sum &+= scripting.scripts.digest &+ scripting.libraries.digest &+ users.digest
        sum &+= scripting.settings.digest
        sum &+= limits.digest &+ (sharding?.digest ?? 0) &+ revisionOffset &+ search.digest
        sum &+= UInt64(bitPattern: region.stamp) &* 0x94D0_49BB_1331_11EB
        sum &+= subscribers.digest &+ clock.setting.digest
        sum &+= UInt64(bitPattern: latestScriptTime) &* 0xC6A4_A793_5BD1_E995
        let time =
            UInt64(bitPattern: now) &* 0x9FB2_1C65_1E98_DF25 ^ index.rawValue
            &* 0xD6E8_FEB8_6659_FD93
        return ValueDigest.folded(sum ^ 0xA5CB_9243_9E5B_4A1D, 0xC2B2_AE3D_27D4_EB4F) ^ time
    }

    /// Stops the process if an incrementally maintained value differs from a recount.
    /// - Complexity: O(bytes of all keys and values).
    public func _checkInvariants() {
        for position in databases.positions where databases.exists(position) {
            databases.read(position) {
                $0.checkInvariants(isStaging: position == Databases.staging)
            }
        }
        allocator.cache?.checkInvariants()
    }
}
