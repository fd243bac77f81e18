// SPDX-License-Identifier: Apache-2.0

/// An append-only list that keeps only its newest elements.
///
/// Elements are numbered in the order in which they were appended, and keep their numbers when older ones are dropped.
struct Newest<Element> {
    private var elements: [Element] = []
    private let limit: Int
    /// The sequence number of the oldest element that is still stored. Elements are numbered in the order of appending.
    private(set) var first = 0

    /// Creates an empty list.
    /// - Parameter limit: The number of newest elements that are always kept.
    init(limit: Int) { self.limit = max(1, limit) }

    /// The sequence number that the next appended element will have.
    var next: Int { first + elements.count }

    /// The newest elements, at most `limit` of them, oldest first.
    var all: ArraySlice<Element> { elements.suffix(limit) }

    /// The number of older elements that were appended, but are beyond the limit and so not in ``all``.
    var omitted: Int { next - all.count }

    /// Adds an element.
    /// - Returns: The elements that were dropped. They are dropped in batches, so the result is usually empty.
    /// - Complexity: O(1) amortized.
    @discardableResult
    mutating func append(_ element: Element) -> ArraySlice<Element> {
        elements.append(element)
        guard elements.count >= 2 * limit else { return [] }
        let given = elements.prefix(elements.count - limit)
        elements.removeFirst(given.count)
        first += given.count
        return given
    }

    /// Changes the element with the given sequence number, unless it has been dropped.
    mutating func update(_ number: Int, _ body: (inout Element) -> Void) {
        guard number >= first, number < next else { return }
        body(&elements[number - first])
    }

    /// The element with the given sequence number, or nil if it is not stored.
    subscript(number: Int) -> Element? {
        number >= first && number < next ? elements[number - first] : nil
    }
}
