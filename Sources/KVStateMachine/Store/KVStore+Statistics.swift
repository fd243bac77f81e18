// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension KVStore {
    /// Figures for INFO and metrics, all kept up to date with every change.
    public struct Statistics: Hashable, Sendable {
        /// Keys, those included that are due but not purged yet.
        public var keys = 0
        /// Keys that have a deadline.
        public var keysWithDeadline = 0
        /// Bytes of keys and values, and the whole cost of indexes and of the keys that a slot move has staged. Those are not in ``keys``.
        public var payloadBytes = 0
        /// What all keys are taken to need, in bytes: their own, and what it costs to keep one at all.
        ///
        /// The same on all members at the same place in the log, whatever their allocators do, once their indexes are complete.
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

    /// Figures for INFO and metrics, of all databases.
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

    /// How many keys database 0 has; those that are due but not purged yet do not count.
    /// - Complexity: O(1), and O(n) while n keys are due: they are counted in the heaps.
    public var count: Int { databases.first.count }

    /// ``count`` for all databases.
    package var totalCount: Int { keyspace.reduce(0) { $0 + $1.keys } }

    /// ``Statistics/datasetBytes`` without the other figures.
    package var datasetBytes: Int { max(0, databases.datasetBytes) + search.byteCount }

    /// An estimate of the memory that the keys and the indexes take when all values are on disk.
    package var keyBytes: Int { databases.sum { $0.shards.keyBytes } + search.byteCount }

    /// How many keys have expired since this process created the store.
    package var expiredCount: Int { databases.sum { $0.expired.keys } }

    /// The same for the fields of hashes.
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

    /// How many hashes of a database have fields with a TTL, and how many such fields there are. Due fields are included.
    package func fieldExpiryStatistics(in database: UInt8) -> (hashes: Int, fields: Int) {
        databases.read(database) {
            ($0.shards.expiringHashes.heap.count, $0.shards.expiringHashes.fieldCount)
        }
    }

    /// A hash of the applied state: the cluster time, the newest entry with a command, every key with its
    /// value, deadline and revision, the users, the definitions of indexes, the limit on data, the scripts that are kept, and what decides about the keys' places.
    ///
    /// Equal on all members at equal index. Keys that are due but not purged yet are in it, because
    /// purging is part of applying; the cluster time is, because the future depends on it; options,
    /// statistics and the layout of memory are not. The mix (of 64-bit products, see `ValueDigest`)
    /// tells members apart that went different ways; it is no defence against forgers.
    /// - Complexity: O(1): the digests of the keys are summed up as they come and go.
    public var stateHash: UInt64? {
        var sum: UInt64 = databases.sum { $0.digest } &+ databases.first.secret.digest
        sum &+= scripting.scripts.digest &+ scripting.libraries.digest &+ users.digest
        sum &+= scripting.settings.digest
        sum &+= limits.digest &+ (sharding?.digest ?? 0) &+ revisionOffset &+ search.digest
        sum &+= UInt64(bitPattern: region.stamp) &* 0x94D0_49BB_1331_11EB
        sum &+= subscribers.digest &+ clock.setting.digest
        let time =
            UInt64(bitPattern: now) &* 0x9FB2_1C65_1E98_DF25 ^ index.rawValue
            &* 0xD6E8_FEB8_6659_FD93
        return ValueDigest.folded(sum ^ 0xA5CB_9243_9E5B_4A1D, 0xC2B2_AE3D_27D4_EB4F) ^ time
    }

    /// Stops the process if anything that is kept up to date is not what counting anew gives.
    /// - Complexity: O(bytes of all keys and values).
    public func _checkInvariants() {
        for position in databases.positions where databases.exists(position) {
            databases.read(position) { $0.checkInvariants() }
        }
        allocator.cache?.checkInvariants()
    }
}
