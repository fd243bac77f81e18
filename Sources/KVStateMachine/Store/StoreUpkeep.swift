// SPDX-License-Identifier: Apache-2.0

/// The state of a store's allocator and background work, for `INFO` and `MEMORY STATS`. It differs between members.
package struct StoreUpkeep: Sendable {
    /// The memory of the hash tables of keys.
    package var tableBytes: Int = 0
    /// The number of tables that are being resized, and their memory.
    package var resizingCount: Int = 0
    package var resizingBytes: Int = 0
    /// The free blocks in slabs that are in use.
    package var fragmentedBytes: Int = 0
    /// The empty slabs and large blocks that the allocator keeps for new values.
    package var idleBytes: Int = 0
    /// The flushed databases and the nodes of removed collections that have yet to be freed.
    package var deferredFreeCount: Int = 0
    package var isCompacting: Bool = false
    package var expiredFieldCount: Int = 0

    package init() {}

    package mutating func add(_ other: StoreUpkeep) {
        tableBytes += other.tableBytes
        resizingCount += other.resizingCount
        resizingBytes += other.resizingBytes
        fragmentedBytes += other.fragmentedBytes
        idleBytes += other.idleBytes
        deferredFreeCount += other.deferredFreeCount
        isCompacting = isCompacting || other.isCompacting
        expiredFieldCount += other.expiredFieldCount
    }
}

extension KVStore {
    package var upkeep: StoreUpkeep {
        var sum: StoreUpkeep = StoreUpkeep()
        for position in databases.positions where databases.exists(position) {
            sum.add(databases.read(position) { $0.shards.upkeep })
        }
        (sum.fragmentedBytes, sum.idleBytes) = (allocator.freeSlabBytes, allocator.idleBytes)
        sum.deferredFreeCount += databases.flushed.count
        sum.isCompacting = reclaimer.isCompacting
        sum.expiredFieldCount = expiredFieldCount
        return sum
    }

    /// An estimate of the mean TTL in milliseconds of a database's keys that have one; 0 if none has.
    package func averageTTL(in database: UInt8, at now: Int64) -> Int {
        databases.read(database) { $0.shards.averageTTL(at: now) }
    }

    /// The number and the size in bytes of the function libraries, and the number of their functions.
    package var libraryFigures: (count: Int, bytes: Int, functions: Int) {
        (scripting.libraries.all.count, scripting.libraries.size, scripting.libraries.functionCount)
    }

    /// The size in bytes of the cached scripts, and how many this process has evicted from the cache.
    package var scriptFigures: (bytes: Int, evicted: Int) {
        let kept: Int = scripting.scripts.kept.byteCount + scripting.scripts.keptProgramBytes
        return (scripting.scripts.size + kept, scripting.scripts.evictedCount)
    }
}
