// SPDX-License-Identifier: Apache-2.0

/// The sizes of the log entries in memory, which let the core fill append messages without seeing the entries.
package struct EntrySizes: Sendable {
    /// The first entry in memory.
    package private(set) var first: LogIndex
    /// Running totals: element n is the sum of the sizes of all entries through `first + n`.
    private var totals = Queue<UInt64>()
    private var totalBefore: UInt64 = 0

    /// Creates an empty list of entry sizes, whose first entry will have the index `first`.
    package init(first: LogIndex) { self.first = first }

    /// The last entry in memory; the one before ``first`` if there is none.
    package var last: LogIndex { (first + totals.count).previous }

    /// Records the size of the next entry.
    package mutating func append(_ byteCount: Int) {
        totals.append((totals.last ?? totalBefore) + UInt64(byteCount))
    }

    /// Forgets all entries from `index` on.
    package mutating func truncate(from index: LogIndex) {
        if index <= first {
            self = EntrySizes(first: index)
        } else if index <= last {
            totals.removeLast(last - index + 1)
        }
    }

    /// Forgets the entries up to `index`.
    package mutating func evict(through index: LogIndex) {
        guard index >= first else { return }
        precondition(index <= last, "evicting up to \(index) of \(first)…\(last)")
        let count = index - first + 1
        totalBefore = totals[count - 1]
        totals.removeFirst(count)
        first = index.next
    }

    /// Returns the total size of the entries after `index` that are in memory.
    package func byteCount(after index: LogIndex) -> Int {
        guard index < last, let all = totals.last else { return 0 }
        return Int(all - total(through: index))
    }

    /// Returns the last index at which the entries from `index` on still fit in `byteCount` bytes, but at least
    /// `index`.
    /// - Parameter index: Must be in memory.
    /// - Complexity: O(log n).
    package func last(from index: LogIndex, fitting byteCount: Int) -> LogIndex {
        precondition(index >= first && index <= last, "\(index) of \(first)…\(last)")
        let limit = total(through: index.previous) + UInt64(byteCount)
        var low = index - first
        var high = totals.count
        while high - low > 1 {
            let middle = (low + high) / 2
            if totals[middle] <= limit { low = middle } else { high = middle }
        }
        return first + low
    }

    private func total(through index: LogIndex) -> UInt64 {
        index < first ? totalBefore : totals[index - first]
    }
}
