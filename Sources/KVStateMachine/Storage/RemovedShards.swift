// SPDX-License-Identifier: Apache-2.0

/// Shards that no command looks into any more, until their entries are freed.
///
/// An object, as an array cannot hold what is not copyable.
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

    /// Frees some entries; not to be called while a capture needs them.
    /// - Parameter steps: How many at most; fewer if they are large.
    /// - Returns: Whether none is left.
    func free(_ steps: Int) -> Bool {
        var left = steps
        while place < Shards.count, shards[place].freeLast(&left) {
            // Its table goes at once, not with all the others'.
            let allocator = shards[place].allocator
            shards[place] = Shard(.none, in: allocator)
            place += 1
        }
        return place == Shards.count
    }
}
