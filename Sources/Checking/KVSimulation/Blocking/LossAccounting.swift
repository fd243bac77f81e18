// SPDX-License-Identifier: Apache-2.0

/// Explains lost elements by pops with an unknown outcome. Each pop explains at most one element, which it could have taken.
enum LossAccounting {
    /// Finds a maximum matching by augmenting paths.
    /// - Returns: The elements that no pop explains.
    static func unexplained<Element, Pop>(
        _ lost: [Element], by pops: [Pop], mayHaveTaken: (Pop, Element) -> Bool
    ) -> [Element] {
        var taken: [Element?] = pops.map { _ in nil }
        func explain(_ element: Element, _ visited: inout Set<Int>) -> Bool {
            for index in pops.indices
            where mayHaveTaken(pops[index], element) && visited.insert(index).inserted {
                guard taken[index].map({ explain($0, &visited) }) ?? true else { continue }
                taken[index] = element
                return true
            }
            return false
        }
        return lost.filter { element in
            var visited: Set<Int> = []
            return !explain(element, &visited)
        }
    }
}
