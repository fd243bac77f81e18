// SPDX-License-Identifier: Apache-2.0

/// A stable sort that can pause: it merges runs of twice the length in each round.
struct MergeSort<Item> {
    /// Add all of them before the first call of ``proceed(_:by:)``.
    var items: [Item] = []
    /// The length of the runs that are already sorted.
    private var width = 1
    private var merged: [Item] = []
    // The next index in each of the two runs that are being merged.
    private var (left, right) = (0, 1)

    /// Takes one step for each item in each round.
    /// - Parameter comes: Whether the first item comes before the second. It may take further steps.
    /// - Returns: Whether all items are in order.
    mutating func proceed(_ steps: inout Int, by comes: (Item, Item, inout Int) -> Bool) -> Bool {
        merged.reserveCapacity(items.count)
        while width < items.count {
            let start = merged.count
            let firstEnd = min(start / (2 * width) * 2 * width + width, items.count)
            let secondEnd = min(firstEnd + width, items.count)
            while left < firstEnd || right < secondEnd {
                guard steps > 0 else { return false }
                assert(WorkProbe.note())
                steps -= 1
                if left == firstEnd || right < secondEnd && comes(items[right], items[left], &steps)
                {
                    merged.append(items[right])
                    right += 1
                } else {
                    merged.append(items[left])
                    left += 1
                }
            }
            if secondEnd == items.count {
                swap(&items, &merged)
                merged.removeAll(keepingCapacity: true)
                width *= 2
            }
            left = merged.count
            right = min(left + width, items.count)
        }
        return true
    }
}
