// SPDX-License-Identifier: Apache-2.0

/// The cursor of a pass over all keys that moves entries and pages out of sparse slabs.
///
/// Commands may run between its slices. A key that the pass misses only leaves a slab in use. Compaction is local to a member
/// and changes nothing but addresses.
struct Compaction {
    /// The database that the pass is in.
    private(set) var database = 0
    private var shard = 0
    /// The pass continues with the first entry that is not before this place and key.
    private var place = KeyPlace(rawValue: 0)
    private var key: [UInt8] = []
    /// If that entry is a large collection, the number of its elements that are done.
    private var elementCount = 0

    /// Continues in the current database.
    /// - Parameter steps: The budget, from which the work is subtracted.
    /// - Returns: Whether the database is done.
    mutating func proceed(in shards: inout Shards, _ steps: inout Int) -> Bool {
        while shard < Shards.count {
            guard proceed(in: &shards[shard], &steps) else { return false }
            shard += 1
            (place, key, elementCount) = (KeyPlace(rawValue: 0), [], 0)
        }
        return true
    }

    mutating func goToNextDatabase() {
        database += 1
        shard = 0
    }

    private mutating func proceed(in shard: inout Shard, _ steps: inout Int) -> Bool {
        shard.resizeTable(&steps)
        while steps > 0 {
            guard let next = nextCandidate(in: shard, &steps) else { return true }
            place = next.place
            key.removeAll(keepingCapacity: true)
            unsafe key.append(contentsOf: next.entry.key.buffer)
            if let tree = next.entry.tree, !tree.compact(from: &elementCount, &steps) {
                return false
            }
            steps -= 1 + shard.compact(next.entry, at: next.place) / Semantics.bytesPerStep
            // The smallest key after this one.
            key.append(0)
            elementCount = 0
        }
        return false
    }

    /// The next entry that may need work, or the one at which the budget ends.
    private func nextCandidate(
        in shard: borrowing Shard, _ steps: inout Int
    ) -> (place: KeyPlace, entry: Entry)? {
        let start = unsafe key.withUnsafeBytes {
            unsafe shard.table.start(notBefore: place, ByteView($0))
        }
        let allocator = shard.allocator
        var found: (place: KeyPlace, entry: Entry)?
        shard.table.visit(from: start) { place, entry in
            if steps > 1, !entry.isTree, !entry.shouldMove(in: allocator),
                !(entry.isEvictable && entry.cell.shouldMove)
            {
                steps -= 1
                return true
            }
            found = (place, entry)
            return false
        }
        return found
    }
}
