// SPDX-License-Identifier: Apache-2.0

/// A document that matches a query.
package struct Hit {
    package internal(set) var key: [UInt8] = []
    package internal(set) var score: Double = 0
    var id: UInt32 = 0
    var revision: UInt32 = 0
    /// The distance for `KNN`.
    var distance: Double = 0
    /// The value for `SORTBY`.
    var sortValue: Value = .null
}

/// The order of hits. Equal ones are in the order of their last changes, and then of their keys.
enum HitOrder: Equatable {
    case score, distance, lastChange
    case value(isDescending: Bool)

    init(_ request: SearchRequest, hasNearest: Bool) {
        self =
            if let sort = request.sort {
                .value(isDescending: sort.isDescending)
            } else if hasNearest {
                .distance
            } else {
                request.isAggregation ? .lastChange : .score
            }
    }

    /// Compares without the keys; nil if these decide.
    @inline(__always)
    func precedesWithoutKey(_ a: Hit, _ b: Hit) -> Bool? {
        switch self {
        case .score: if a.score != b.score { return a.score > b.score }
        case .distance: if a.distance != b.distance { return a.distance < b.distance }
        case .lastChange: break
        case .value(let isDescending):
            if let result = a.sortValue.precedes(b.sortValue, isDescending: isDescending) {
                return result
            }
        }
        guard a.revision != b.revision else { return nil }
        return (a.revision < b.revision) != (self == .value(isDescending: true))
    }

    func precedes(_ a: Hit, _ b: Hit) -> Bool {
        precedesWithoutKey(a, b) ?? a.key.lexicographicallyPrecedes(b.key)
    }
}

/// Keeps the first elements in an order, and sorts them in slices.
struct Ranking<Element> {
    /// A binary heap, with the last element of the order on top.
    private var heap: [Element] = []
    private var sorted: [Element] = []
    let capacity: Int
    private let precedes: (Element, Element) -> Bool

    /// - Parameter precedes: A total order, so that the result does not depend on the order of arrival.
    init(capacity: Int, by precedes: @escaping (Element, Element) -> Bool) {
        (self.capacity, self.precedes) = (capacity, precedes)
    }

    var count: Int { heap.count }
    var isFull: Bool { heap.count >= capacity }

    /// The element that the next better one replaces.
    var last: Element? { heap.first }

    /// The steps for adding or removing one element.
    var steps: Int { 2 * (Int.bitWidth - heap.count.leadingZeroBitCount) }

    /// - Returns: The element that is dropped, which may be the new one.
    @discardableResult
    mutating func offer(_ element: Element) -> Element? {
        guard isFull else {
            var index: Int = heap.count
            heap.append(element)
            while index > 0, precedes(heap[(index - 1) / 2], heap[index]) {
                heap.swapAt(index, (index - 1) / 2)
                index = (index - 1) / 2
            }
            return nil
        }
        guard let last, precedes(element, last) else { return element }
        heap[0] = element
        siftDown()
        return last
    }

    /// Removes the last element of the order.
    mutating func popLast() -> Element? {
        guard !heap.isEmpty else { return nil }
        heap.swapAt(0, heap.count - 1)
        defer { siftDown() }
        return heap.removeLast()
    }

    /// Removes an element in constant time.
    mutating func popAny() -> Element? { heap.popLast() }

    mutating func discard(into garbage: inout Garbage) {
        garbage.take(&heap)
        garbage.take(&sorted)
    }

    /// Removes all elements.
    /// - Returns: The elements from the last to the first; nil if the slice has ended before that.
    mutating func drain(_ meter: SearchMeter) throws -> [Element]? {
        while !heap.isEmpty {
            guard try meter.beginStep() else { return nil }
            meter.charge(2 * steps)
            if let last = popLast() { sorted.append(last) }
        }
        defer { sorted = [] }
        return sorted
    }

    private mutating func siftDown() {
        var index: Int = 0
        while case var child = 2 * index + 1, child < heap.count {
            if child + 1 < heap.count, precedes(heap[child], heap[child + 1]) { child += 1 }
            guard precedes(heap[index], heap[child]) else { return }
            heap.swapAt(index, child)
            index = child
        }
    }
}
