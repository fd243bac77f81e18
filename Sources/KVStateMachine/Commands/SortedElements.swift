// SPDX-License-Identifier: Apache-2.0

/// The state of a `SORT` that runs in slices. It gathers the elements with their weights, sorts them, and builds the
/// results.
struct SortedElements {
    private struct Item {
        let element: ByteView
        var number = 0.0
        /// The weight for an `ALPHA` sort. A nil weight sorts first.
        var text: ByteView?
    }

    /// Only items with the same element are equal.
    private struct Order {
        let isReversed: Bool
        let semantics: Semantics

        @inline(__always)
        func comes(_ a: Item, before b: Item, _ steps: inout Int) -> Bool {
            let compared: Int =
                min(a.text?.count ?? 0, b.text?.count ?? 0) &+ min(a.element.count, b.element.count)
            if compared >= 4 * Semantics.bytesPerStep {
                steps -= semantics.steps(forBytes: compared / 4)
            }
            guard a.number == b.number else { return (a.number < b.number) != isReversed }
            return isReversed ? Self.hasLowerText(b, than: a) : Self.hasLowerText(a, than: b)
        }

        private static func hasLowerText(_ first: Item, than second: Item) -> Bool {
            switch (first.text, second.text) {
            case (nil, .some): true
            case (.some, nil): false
            case (let one?, let other?) where !(one == other): one < other
            case (nil, nil), (.some, .some): first.element < second.element
            }
        }
    }

    let options: SortOptions
    let semantics: Semantics
    private let elements: Elements
    /// The number of elements, which a small collection does not store.
    private let count: Int
    private let weight: SortPattern?
    private let isSorted: Bool
    private let isAlphabetic: Bool

    private var sort = MergeSort<Item>()
    /// The number of elements that have been given to `sort`.
    private var gatheredCount: Int = 0
    /// The number of items that `sort` keeps, if `LIMIT` needs only a few.
    private let keptCount: Int?
    /// Bytes of the patterns and weights so far. One long weight may belong to any number of elements.
    private var processedBytes = 0
    private var resultSize: ReplyBudget = ReplyBudget()
    /// What ``SortLimit`` leaves for further weights, in bytes.
    private var weightAllowance: Int
    /// The results that have not been taken. Each element has one for each `GET` pattern: a value or null.
    private(set) var results: [KVAnswer] = []
    /// The number of results, including those that have been taken.
    private(set) var resultCount: Int = 0
    /// Holds copies of the elements and weights, if the store has value files or may change between slices.
    private let arena: ScratchArena?
    private let isLogged: Bool
    private let isTiered: Bool
    /// With value files, a slice ends after results of this size, and before the first value of a pattern.
    /// It is nil in a script, whose slices must not end early.
    private let sliceBytes: Int?
    private var isOrdered: Bool = false

    /// - Parameter isTrial: True if it only tells a probe what the command will use.
    init(
        of key: Key, _ options: SortOptions, for call: CommandCall, in keyspace: borrowing Keyspace,
        isTrial: Bool = false
    ) throws(KVError) {
        let type = keyspace.entry(of: key)?.type ?? .list
        guard type.descriptor.isSortable else { throw .wrongType }
        elements = try keyspace.elements(of: key, type)
        count = elements.count
        weightAllowance = try keyspace.sortLimit.admit(count, of: elements)
        self.options = options
        semantics = keyspace.semantics(of: call)
        // As in Redis, a set that would stay unsorted is sorted by its bytes if the result is stored or goes to a
        // script.
        let hasConstantWeight =
            if case .key = options.weight { false } else { options.weight != nil }
        let isByBytes =
            hasConstantWeight && type.layout == .names && (call.turn > 0 || options.target != nil)
        isSorted = !hasConstantWeight || isByBytes
        isAlphabetic = options.isAlphabetic || isByBytes
        weight = isByBytes ? nil : options.weight
        let arena: ScratchArena? =
            isTrial ? nil : keyspace.lookups.frozen?.arena ?? ScratchArena(in: keyspace.allocator)
        (self.arena, isLogged, isTiered) = (arena, call.isLogged, keyspace.isTiered)
        sliceBytes = isTrial || call.turn > 0 ? nil : keyspace.allocator.cache?.commandBytes
        let needed: Int = options.places(of: count).upperBound
        keptCount = isSorted && needed <= count / 4 && semantics.has(.revisedSteps) ? needed : nil
        arena?.count(2 * (keptCount ?? count) * MemoryLayout<Item>.stride)
        sort.items.reserveCapacity(keptCount ?? count)
        if !isSorted, semantics.has(.sortedIntegerSets), let integers = IntegerSet(elements) {
            keyspace.lookups.pass(4 * integers.members.count)
            sort.items = integers.members.map { Item(element: arena?.copy($0) ?? $0) }
            gatheredCount = count
        }
    }

    /// True if `DESC` is used without sorting, so that a sorted set or a list is read from its end.
    private var isReadBackwards: Bool {
        !isSorted && options.isReversed
            && (elements.type.layout == .scores
                || elements.type.layout == .sequence && semantics.has(.release4Replies))
    }

    private func nextPlaces(_ count: Int) -> Range<Int> {
        let (all, done): (Range<Int>, Int) = (0..<self.count, gatheredCount)
        return isReadBackwards
            ? all.dropLast(done).suffix(count) : all.dropFirst(done).prefix(count)
    }

    /// The steps for gathering and sorting short elements, and for the results. A lookup of a key takes longer than other steps.
    var expectedSteps: Int {
        let rounds: Int = Int.bitWidth - (keptCount ?? count).leadingZeroBitCount
        let results: Int = options.places(of: count).count * options.results.count
        return count * rounds + (count + results) * (options.namesKeys ? 8 : 1)
    }

    mutating func takeResults() -> [KVAnswer] { exchange(&results, with: []) }

    /// - Parameter list: Where the results are stored.
    func isReady(for steps: Int, in keyspace: borrowing Keyspace, storingIn list: PackedTree? = nil)
        -> Bool
    {
        keyspace.prepareSlice(keeping: arena?.pinned(reading: elements) ?? .all) {
            list?.elements.probeChange()
            var left: Int = steps
            func probe(_ pattern: SortPattern, for element: ByteView) -> Bool {
                _ = pattern.value(for: element, in: keyspace)
                left -= 1 + Semantics.current.steps(forBytes: 4 * pattern.byteCount(for: element))
                return left > 0
            }
            let next: Range<Int> = nextPlaces(steps)
            elements.require(next)
            if let weight, isSorted, elements.isCertain {
                elements.visit(next) { probe(weight, for: $0.name) }
            }
            // The values that the results need are known only after sorting.
            guard isOrdered else { return }
            let (places, patterns) = (options.places(of: sort.items.count), options.results)
            for number in resultCount..<places.count * patterns.count {
                let element: ByteView = sort.items[places.lowerBound + number / patterns.count]
                    .element
                guard probe(patterns[number % patterns.count], for: element) else { return }
            }
        }
    }

    /// - Returns: True if all results are ready.
    /// - Throws: If a weight is not a number, or the command exceeds a size limit.
    mutating func proceed(_ steps: inout Int, in keyspace: borrowing Keyspace) throws(KVError)
        -> Bool
    {
        try gather(&steps, in: keyspace)
        guard steps > 0 else { return false }
        let order: Order = Order(isReversed: options.isReversed, semantics: semantics)
        guard !isSorted || sort.proceed(&steps, by: { order.comes($0, before: $1, &$2) }) else {
            return false
        }
        let sliceBytes: Int? = steps < 1 << 32 ? sliceBytes : nil
        if !exchange(&isOrdered, with: true), sliceBytes != nil, options.namesKeys { return false }
        return try answer(
            &steps, until: sliceBytes.map { resultSize.byteCount + $0 } ?? .max, in: keyspace)
    }

    private mutating func gather(_ steps: inout Int, in keyspace: borrowing Keyspace)
        throws(KVError)
    {
        let order: Order = Order(isReversed: options.isReversed, semantics: semantics)
        while gatheredCount < count {
            guard steps > 0 else { return }
            let part: Range<Int> = nextPlaces(steps)
            var found: [ByteView] = []
            found.reserveCapacity(part.count)
            elements.visit(part, isReversed: isReadBackwards) {
                found.append($0.name)
                return true
            }
            // Earlier machine versions did not charge for a slice that fails on a non-numeric weight.
            var left = steps
            for element in found where left > 0 {
                left -= 1
                let item: Item = try self.item(element, &left, in: keyspace)
                if let keptCount {
                    sort.add(item, keeping: keptCount, &left) { order.comes($0, before: $1, &$2) }
                } else {
                    sort.items.append(item)
                }
                gatheredCount += 1
                if semantics.has(.boundedWork) { steps = left }
            }
            steps = left
        }
    }

    private mutating func item(
        _ element: ByteView, _ steps: inout Int, in keyspace: borrowing Keyspace
    ) throws(KVError) -> Item {
        var item = Item(element: arena?.copy(element) ?? element)
        guard isSorted else { return item }
        var value: ByteView? = item.element
        if let weight {
            value = try look(up: weight, for: element, &steps, in: keyspace)
            processedBytes += value?.count ?? 0
            weightAllowance -= value?.count ?? 0
            guard weightAllowance >= 0 else { throw keyspace.sortLimit.refusal }
        }
        if isAlphabetic {
            item.text = weight == nil ? value : value.map { arena?.copy($0) ?? $0 }
        } else if let value, value.count > 0 {
            guard let number = value.double else {
                throw KVError("ERR One or more scores can't be converted into double")
            }
            item.number = number
        }
        return item
    }

    private mutating func look(
        up pattern: SortPattern, for element: ByteView, _ steps: inout Int,
        in keyspace: borrowing Keyspace
    ) throws(KVError) -> ByteView? {
        let bytes = pattern.byteCount(for: element)
        steps -= semantics.steps(forBytes: 4 * bytes)
        processedBytes += bytes
        guard semantics.lacks(.boundedWork) || processedBytes <= KVStore.maximumProcessedBytes
        else {
            throw .inputsTooLarge
        }
        return pattern.value(for: element, in: keyspace)
    }

    /// - Parameter limit: The size of all results at which to pause.
    /// - Returns: Whether all results are there.
    private mutating func answer(
        _ steps: inout Int, until limit: Int, in keyspace: borrowing Keyspace
    ) throws(KVError) -> Bool {
        let (places, patterns) = (options.places(of: sort.items.count), options.results)
        // Each pattern adds one result for each element, and even an empty result takes memory.
        guard (patterns.count - 1) * places.count * KVReply.overhead <= KVStore.maximumReplyBytes
        else { throw .replyTooLarge }
        if resultCount == 0 { results.reserveCapacity(min(places.count * patterns.count, 1024)) }
        while resultCount < places.count * patterns.count {
            let (row, column) = resultCount.quotientAndRemainder(dividingBy: patterns.count)
            guard steps > 0 || semantics.lacks(.boundedWork) && column > 0,
                resultSize.byteCount < limit
            else {
                return false
            }
            steps -= 1
            let element = sort.items[places.lowerBound + row].element
            let value = try look(up: patterns[column], for: element, &steps, in: keyspace)
            resultSize.add(value: value?.count ?? 0)
            results.append(value.map(result) ?? .reply(.null))
            resultCount += 1
            guard !resultSize.isTooLarge(semantics) || column < patterns.count - 1 else {
                throw .replyTooLarge
            }
        }
        return true
    }

    /// A result that stays valid for as long as it is needed. With value files, `STORE` takes its results after each slice.
    private func result(_ value: ByteView) -> KVAnswer {
        guard let arena else { return .value(value) }
        // The command is about to fail.
        guard !resultSize.isTooLarge(semantics) else { return .reply(.null) }
        guard options.target == nil else { return .value(value) }
        guard isTiered else { return .value(arena.copy(value)) }
        if isLogged { arena.count(value.count + 2 * KVReply.overhead) }
        return .reply(.bytes(value.bytes))
    }
}
