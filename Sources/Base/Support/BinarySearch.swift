// SPDX-License-Identifier: Apache-2.0

/// Finds the first index below `count` for which `isBefore` is false, or returns `count` if there is none.
///
/// The search is binary, so `isBefore` must be true for a prefix of the indexes and false for the rest.
@inlinable @inline(__always)
package func partitionPoint(count: Int, isBefore: (Int) -> Bool) -> Int {
    var (low, high): (Int, Int) = (0, count)
    while low < high {
        let middle: Int = (low + high) / 2
        if isBefore(middle) { low = middle + 1 } else { high = middle }
    }
    return low
}
