// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The cursor of a pass over all runs and keys that moves values out of the files that are being compacted.
///
/// Commands may run between its slices. A value that the pass misses only keeps its file until the next pass.
struct ValueCompaction {
    /// The runs below this position have yet to be visited.
    ///
    /// The pass goes downwards, so it misses no run when the last one is moved into the position of a removed one.
    private var runCount: Int = .max
    private var database: UInt8 = 0
    /// The pass continues with the first entry of the database that is not before this place.
    private var place: KeyPlace = KeyPlace(rawValue: 0)

    /// The most loads for compaction at a time, so that the loads of commands do not queue behind too many.
    private static var maximumMoves: Int { 512 }

    /// - Returns: Whether more can be done at once; nil if the pass is complete.
    mutating func proceed(in store: borrowing KVStore, _ cache: ValueCache, steps: Int) -> Bool? {
        var left: Int = steps
        runCount = min(runCount, cache.runCount)
        while runCount > 0 {
            guard left > 0 else { return true }
            guard Self.move(cache.run(at: runCount - 1), cache) else { return false }
            (runCount, left) = (runCount - 1, left - 1)
        }
        while database < store.databases.positions.count {
            var (next, isWaiting): (KeyPlace?, Bool) = (nil, false)
            store.databases.read(database) { [place] keyspace in
                keyspace.shards[place.shard].visit(from: place) { its, entry in
                    isWaiting =
                        left > 0 && entry.isEvictable && !Self.move(.value(entry.cell), cache)
                    // Keys with the same `KeyPlace` are visited in one slice. Otherwise the cursor might never advance.
                    if isWaiting || left <= 0 && its != place { next = its }
                    left -= 1
                    return next == nil
                }
            }
            if let next {
                place = next
                return !isWaiting
            }
            if place.shard == Shards.count - 1 { database += 1 }
            place = KeyPlace(firstOfShard: (place.shard + 1) % Shards.count)
        }
        return cache.moveCount == 0 ? nil : false
    }

    /// - Returns: False if the item cannot be moved yet, and has to be tried again.
    private static func move(_ item: Evictable, _ cache: ValueCache) -> Bool {
        guard let address = item.address, cache.files.needsMove(address) else { return true }
        guard item.isCold else {
            // Drop the stored copy. The item is written again when it is evicted, or by the next snapshot.
            item.address = nil
            cache.files.release(address)
            return true
        }
        guard cache.files.mayMove, cache.moveCount < maximumMoves else { return false }
        PendingLoad.of(item, in: cache).markAsMove()
        return true
    }
}
