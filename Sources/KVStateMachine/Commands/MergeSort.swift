// SPDX-License-Identifier: Apache-2.0

/// A stable sort that can pause: it merges runs of twice the length in each round.
struct MergeSort<Item> {
    /// Add all of them before the first call of ``proceed(_:by:)``.
    var items: [Item] = []
    /// The length of the runs that are already sorted.
    private var width = 1
    /// The target of the current round, of which the first `mergedCount` items are valid.
    private var merged: [Item] = []
    private var mergedCount: Int = 0
    /// The index of the first of the two runs that are being merged.
    private var start: Int = 0
    // The next index in each of these runs.
    private var (left, right) = (0, 1)

    /// Adds an item, and drops the last one in the order if there are more than `limit`. All items must be added this way.
    ///
    /// The items form a heap, which loses the order of equal ones. It takes one step for each item that moves.
    @inline(__always)
    mutating func add(
        _ item: Item, keeping limit: Int, _ steps: inout Int,
        by comes: (Item, Item, inout Int) -> Bool
    ) {
        var hole: Int = 0
        if items.count < limit {
            hole = items.count
            items.append(item)
            while hole > 0, comes(items[(hole - 1) / 2], item, &steps) {
                items[hole] = items[(hole - 1) / 2]
                (hole, steps) = ((hole - 1) / 2, steps - 1)
            }
        } else {
            guard limit > 0, comes(item, items[0], &steps) else { return }
            while 2 * hole + 1 < limit {
                var child: Int = 2 * hole + 1
                if child + 1 < limit, comes(items[child], items[child + 1], &steps) { child += 1 }
                guard comes(item, items[child], &steps) else { break }
                items[hole] = items[child]
                (hole, steps) = (child, steps - 1)
            }
        }
        items[hole] = item
    }

    /// Takes one step for each item in each round.
    /// - Parameter comes: Whether the first item comes before the second. It may take further steps.
    /// - Returns: Whether all items are in order.
    mutating func proceed(_ steps: inout Int, by comes: (Item, Item, inout Int) -> Bool) -> Bool {
        merged.reserveCapacity(items.count)
        while width < items.count {
            // The first round appends, so that no slice has to initialize all of `merged`.
            let wanted: Int = mergedCount + max(0, min(steps, items.count - mergedCount))
            if merged.count < wanted { merged += items[merged.count..<wanted] }
            guard mergeRound(&steps, by: comes) else { return false }
            swap(&items, &merged)
            width *= 2
            (mergedCount, start, left, right) = (0, 0, 0, min(width, items.count))
        }
        return true
    }

    /// - Returns: Whether the round is complete.
    @inline(__always)
    private mutating func mergeRound(_ budget: inout Int, by comes: (Item, Item, inout Int) -> Bool)
        -> Bool
    {
        // Local copies stay in registers.
        let (items, width): ([Item], Int) = (items, width)
        var (steps, next, start): (Int, Int, Int) = (budget, mergedCount, start)
        var (left, right): (Int, Int) = (left, right)
        var target: MutableSpan<Item> = merged.mutableSpan
        while next < items.count, steps > 0 {
            let firstEnd: Int = min(start + width, items.count)
            let secondEnd: Int = min(firstEnd + width, items.count)
            while next < secondEnd, steps > 0 {
                assert(WorkProbe.note())
                steps -= 1
                let takesRight: Bool =
                    left == firstEnd
                    || right < secondEnd && comes(items[right], items[left], &steps)
                target[next] = items[takesRight ? right : left]
                (left, right) = (left &+ (takesRight ? 0 : 1), right &+ (takesRight ? 1 : 0))
                next &+= 1
            }
            if next == secondEnd {
                (start, left, right) = (next, next, min(next + width, items.count))
            }
        }
        (budget, mergedCount, self.start, self.left, self.right) = (steps, next, start, left, right)
        return next == items.count
    }
}
