// SPDX-License-Identifier: Apache-2.0

extension Array {
    /// Finds the first element that matches by binary search. All later elements must match too.
    /// - Returns: Its index, or `count` if there is none.
    func partitionIndex(where matches: (Element) -> Bool) -> Int {
        var (low, high): (Int, Int) = (0, count)
        while low < high {
            let middle: Int = (low + high) / 2
            if matches(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
