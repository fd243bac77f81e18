// SPDX-License-Identifier: Apache-2.0

/// A search for the elements of a list that have a value, in slices: `LPOS`, `LINSERT` and `LREM`.
struct ListSearch {
    private let value: [UInt8]
    private let end: ListEnd
    private let most: UInt64
    private let looksPerStep: Int
    private let semantics: Semantics
    /// The indexes that have not been searched yet.
    private var unseen: Range<Int>
    /// The number of matches that are still to be skipped.
    var skipped: UInt64 = 0
    /// The indexes of the matches, in the order in which they were found.
    private(set) var places: [Int] = []

    /// - Parameters:
    ///   - places: The indexes to search.
    ///   - end: The end at which the search starts.
    ///   - most: The number of matches after which the search stops.
    init(
        for value: ByteView, in places: Range<Int>, from end: ListEnd, most: UInt64,
        looksPerStep: Int = 16, _ semantics: Semantics
    ) {
        (self.value, unseen, self.end, self.most) = (value.bytes, places, end, most)
        (self.looksPerStep, self.semantics) = (looksPerStep, semantics)
    }

    /// Probes the elements that the next slice will read.
    /// - Returns: Whether the search may end in that slice.
    @discardableResult
    func probe(_ elements: Elements, _ steps: Int) -> Bool {
        guard places.count < most else { return true }
        let next: Range<Int> =
            end == .first
            ? unseen.prefix(steps * looksPerStep) : unseen.suffix(steps * looksPerStep)
        // Include the previous element, because `LINSERT` may append to its page.
        elements.require(max(0, next.lowerBound - 1)..<next.upperBound)
        return next == unseen || most - UInt64(places.count) <= next.count
    }

    /// - Returns: Whether the search has ended.
    mutating func proceed(in elements: Elements, _ steps: inout Int) -> Bool {
        while !unseen.isEmpty, places.count < most {
            guard steps > 0 else { return false }
            look(at: elements, &steps)
        }
        return true
    }

    private mutating func look(at elements: Elements, _ steps: inout Int) {
        let part = min(steps, unseen.count / looksPerStep + 1)
        let wanted = min(unseen.count, part * looksPerStep)
        let first = end == .first ? unseen.lowerBound : unseen.upperBound - wanted
        var (seen, byteSteps) = (0, 0)
        unsafe value.withUnsafeBytes { value in
            let value = unsafe ByteView(value)
            elements.visit(first..<first + wanted, isReversed: end == .last) { element in
                // Values of different lengths are not compared.
                if element.name.count == value.count {
                    byteSteps += semantics.steps(forBytes: value.count)
                    if element.name == value {
                        match(at: end == .first ? first + seen : first + wanted - 1 - seen)
                    }
                }
                seen += 1
                return places.count < most && byteSteps < steps
            }
        }
        steps -=
            semantics.lacks(.boundedWork)
            ? part : (seen + looksPerStep - 1) / looksPerStep + byteSteps
        unseen = end == .first ? unseen.dropFirst(seen) : unseen.dropLast(seen)
    }

    private mutating func match(at place: Int) {
        if skipped > 0 { skipped -= 1 } else { places.append(place) }
    }
}

/// `LREM`: finds the matches, and then removes them from the highest index down, so that the other indexes stay valid.
struct RemovedValues: LongWork {
    private let key: [UInt8]
    private let isFromEnd: Bool
    private let isEmpty: Bool
    private var search: ListSearch
    private var removedCount = 0

    /// - Parameter most: How many to remove at most, from the end if negative; 0 for all.
    init(_ value: ByteView, of key: Key, with count: Int, most: Int64, _ semantics: Semantics) {
        self.key = key.bytes.bytes
        (isFromEnd, isEmpty) = (most < 0, count == 0)
        search = ListSearch(
            for: value, in: 0..<count, from: isFromEnd ? .last : .first,
            most: most == 0 ? .max : most.magnitude, semantics)
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changing: key) { elements in
            guard search.probe(elements, steps) else { return }
            let next: ArraySlice<Int> =
                isFromEnd
                ? search.places.dropFirst(removedCount).prefix(steps)
                : search.places.dropLast(removedCount).suffix(steps)
            for place in next { elements.require(place) }
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        if isEmpty { return .integer(0) }
        return keyspace.changeAgain(key, .list) { tree in
            guard search.proceed(in: tree.elements, &steps) else { return nil }
            let places = search.places
            while removedCount < places.count {
                guard steps > 0 else { return nil }
                steps -= 1
                tree.remove(at: places[isFromEnd ? removedCount : places.count - 1 - removedCount])
                removedCount += 1
            }
            return .integer(Int64(removedCount))
        }
    }
}

/// `LINSERT`, in a list that exists.
struct InsertedValue: LongWork {
    let key: [UInt8]
    let value: [UInt8]
    let isBefore: Bool
    var search: ListSearch

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changing: key) { search.probe($0, steps) }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        keyspace.changeAgain(key, .list) { tree in
            guard search.proceed(in: tree.elements, &steps) else { return nil }
            guard let place = search.places.first else { return .integer(-1) }
            unsafe value.withUnsafeBytes {
                tree.insert(unsafe ByteView($0), before: isBefore ? place : place + 1)
            }
            return .integer(Int64(tree.count))
        }
    }
}
