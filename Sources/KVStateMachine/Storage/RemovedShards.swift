// SPDX-License-Identifier: Apache-2.0

/// The shards of a flushed database, which no command can reach, and whose entries are waiting to be freed.
///
/// It is a class because an array cannot hold noncopyable values.
final class RemovedShards {
    var shards: Shards
    private var place = 0
    /// True while the flush may still be undone.
    var isHeld: Bool = false

    /// Whether the keys must not be freed yet.
    var isNeeded: Bool { isHeld || shards.isCaptured }

    init(_ shards: consuming Shards) { self.shards = shards }

    /// How many bytes are still to be freed.
    var byteCount: Int {
        var sum = shards.removedNodes.byteCount
        for shard in place..<Shards.count {
            sum += shards[shard].entryBytes + shards[shard].table.allocatedBytes
        }
        return sum
    }

    /// Frees some entries. Do not call this while a snapshot needs them.
    /// - Parameter steps: The maximum number of entries to free. A large entry counts as several.
    /// - Returns: True if no entry is left.
    func free(_ steps: Int) -> Bool {
        var left = steps
        while place < Shards.count, shards[place].freeLast(&left) {
            // Free each shard's table as soon as it is empty, and not all tables together at the end.
            let allocator = shards[place].allocator
            shards[place] = Shard(.none, in: allocator)
            place += 1
        }
        return place == Shards.count
    }
}
