// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension CommandSpec {
    static let sorting: [CommandSpec] = [
        .longWrite(
            182, "sort", -2, [.denyoom, .expands], .generic, since: "1.0.0",
            "Sort the elements of a list, a set or a sorted set, and get or store them",
            syntax: """
                key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] \
                [STORE destination]
                """,
            complexity: cost, from: 4, check: check(storing: true)
        ) { store, call throws(KVError) in
            let key = call.key()
            let options = try SortOptions(&call, storing: true)
            return SortedReply(
                try SortedElements(of: key, options, for: call, in: store), call.command,
                in: store.allocator)
        }.notingOwnChanges,
        .read(
            183, "sort_ro", -2, [], .generic, since: "7.0.0",
            "Sort the elements of a list, a set or a sorted set",
            syntax: "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA]",
            complexity: cost, from: 4,
            check: check(storing: false)
        ) { store, call throws(KVError) in
            let key = call.key()
            let options = try SortOptions(&call, storing: false)
            var sorted = try SortedElements(of: key, options, for: call, in: store)
            return .inParts(in: store) { store, steps in
                do throws(KVError) {
                    guard try sorted.proceed(&steps, in: store) else { return nil }
                    return .array(sorted.results)
                } catch {
                    return .reply(.error(error))
                }
            } isReady: {
                sorted.isReady(for: $1, in: $0)
            }
        },
    ]

    private static let cost: StaticString =
        "O(N+M*log(M)) where N is the number of elements, and M that of those sorted."

    private static func check(storing: Bool) -> Check {
        { call throws(KVError) in
            _ = call.next()
            return try SortOptions(&call, storing: storing).target == nil ? .values : .small
        }
    }
}

extension KVStore {
    /// Reaches, during a probe, for the values that the patterns of a `SORT` name. The sorted key must be in memory.
    func probePatterns(ofSort call: CommandCall) {
        var rest: CommandCall = call
        rest.position = 0
        let key: Key = rest.key()
        guard let cache = allocator.cache, let options = try? SortOptions(&rest, storing: true),
            let type = peek(key, at: now)?.type, [.list, .set, .sortedSet].contains(type),
            let elements = try? elements(of: key, type), options.namesKeys,
            elements.count * options.results.count <= CollectionPlan.maximumLookups,
            // A probe is not sliced.
            elements.byteCount + elements.count * call.arguments.count <= 4 << 20
        else { return }
        elements.visit(0..<elements.count) {
            _ = options.weight?.value(for: $0.name, in: self)
            return true
        }
        // Which results are needed depends on the order.
        guard cache.probe.missCount == 0 else { return }
        var steps: Int = 64 * CollectionPlan.maximumLookups
        var sorted: SortedElements? = try? SortedElements(of: key, options, for: call, in: self)
        _ = try? sorted?.proceed(&steps, in: self)
    }
}

/// Elements on their way into order: looked at one by one, sorted, then answered.
private struct SortedElements {
    private struct Item {
        let element: ByteView
        var number = 0.0
        /// nil comes first.
        var text: ByteView?
    }

    let options: SortOptions
    let semantics: Semantics
    private let elements: Elements
    private let weight: SortPattern?
    private let isSorted: Bool
    private let isAlphabetic: Bool

    private var sort = MergeSort<Item>()
    /// Bytes of the patterns and weights so far. One long weight may belong to any number of elements.
    private var processedBytes = 0
    private var resultBytes = 0
    /// What ``SortLimit`` leaves for further weights, in bytes.
    private var weightAllowance: Int
    /// What is asked for, for each element one after the other: a value or null.
    private(set) var results: [KVAnswer] = []

    init(
        of key: Key, _ options: SortOptions, for call: CommandCall, in store: borrowing KVStore
    ) throws(KVError) {
        let type = store.entry(of: key)?.type ?? .list
        guard type == .list || type == .set || type == .sortedSet else { throw .wrongType }
        elements = try store.elements(of: key, type)
        weightAllowance = try store.sortLimit.admit(elements.count, of: elements)
        self.options = options
        semantics = store.semantics(of: call)
        // As Redis: where the order of a set would be lasting, it is that of the bytes.
        let hasConstantWeight =
            if case .key = options.weight { false } else { options.weight != nil }
        let isByBytes =
            hasConstantWeight && type == .set && (call.turn > 0 || options.target != nil)
        isSorted = !hasConstantWeight || isByBytes
        isAlphabetic = options.isAlphabetic || isByBytes
        weight = isByBytes ? nil : options.weight
        sort.items.reserveCapacity(elements.count)
        if !isSorted, semantics.isRedis8, let integers = IntegerSet(elements) {
            store.lookups.pass(4 * integers.members.count)
            sort.items = integers.members.map { Item(element: $0) }
        }
    }

    /// Without an order of its own, a sorted set is read from its end.
    private var isReadBackwards: Bool {
        !isSorted && options.isReversed && elements.type == .sortedSet
    }

    private func nextPlaces(_ count: Int) -> Range<Int> {
        let (all, done): (Range<Int>, Int) = (0..<elements.count, sort.items.count)
        return isReadBackwards
            ? all.dropLast(done).suffix(count) : all.dropFirst(done).prefix(count)
    }

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        store.prepareSlice(keeping: .all) {
            var left: Int = steps
            func probe(_ pattern: SortPattern, for element: ByteView) -> Bool {
                _ = pattern.value(for: element, in: store)
                left -= 1 + Semantics.current.steps(forBytes: 4 * pattern.byteCount(for: element))
                return left > 0
            }
            let next: Range<Int> = nextPlaces(steps)
            elements.require(next)
            if let weight, isSorted, elements.isCertain {
                elements.visit(next) { probe(weight, for: $0.name) }
            }
            // Which results are needed is known only when the order is.
            guard !results.isEmpty else { return }
            let (places, patterns) = (options.places(of: sort.items.count), options.results)
            for number in results.count..<places.count * patterns.count {
                let element: ByteView = sort.items[places.lowerBound + number / patterns.count]
                    .element
                guard probe(patterns[number % patterns.count], for: element) else { return }
            }
        }
    }

    /// - Returns: Whether all is done.
    /// - Throws: If there is no order.
    mutating func proceed(_ steps: inout Int, in store: borrowing KVStore) throws(KVError) -> Bool {
        try gather(&steps, in: store)
        guard steps > 0 else { return false }
        let (isReversed, semantics) = (options.isReversed, semantics)
        let isInOrder =
            !isSorted
            || sort.proceed(&steps) { a, b, steps in
                let compared =
                    min(a.text?.count ?? 0, b.text?.count ?? 0)
                    + min(a.element.count, b.element.count)
                steps -= semantics.steps(forBytes: compared / 4)
                return isReversed ? Self.comes(b, before: a) : Self.comes(a, before: b)
            }
        guard isInOrder else { return false }
        return try answer(&steps, in: store)
    }

    private mutating func gather(_ steps: inout Int, in store: borrowing KVStore) throws(KVError) {
        let all = 0..<elements.count
        while sort.items.count < all.count {
            guard steps > 0 else { return }
            let part: Range<Int> = nextPlaces(steps)
            var found: [ByteView] = []
            elements.visit(part, isReversed: isReadBackwards) {
                found.append($0.name)
                return true
            }
            // Earlier versions did not charge a slice in which a weight is no number.
            var left = steps
            for element in found where left > 0 {
                left -= 1
                sort.items.append(try item(element, &left, in: store))
                if !semantics.isLegacy { steps = left }
            }
            steps = left
        }
    }

    private mutating func item(
        _ element: ByteView, _ steps: inout Int, in store: borrowing KVStore
    ) throws(KVError) -> Item {
        var item = Item(element: element)
        guard isSorted else { return item }
        var value: ByteView? = element
        if let weight {
            value = try look(up: weight, for: element, &steps, in: store)
            processedBytes += value?.count ?? 0
            weightAllowance -= value?.count ?? 0
            guard weightAllowance >= 0 else { throw store.sortLimit.refusal }
        }
        if isAlphabetic {
            item.text = value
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
        in store: borrowing KVStore
    ) throws(KVError) -> ByteView? {
        let bytes = pattern.byteCount(for: element)
        steps -= semantics.steps(forBytes: 4 * bytes)
        processedBytes += bytes
        guard semantics.isLegacy || processedBytes <= KVStore.maximumProcessedBytes else {
            throw .inputsTooLarge
        }
        return pattern.value(for: element, in: store)
    }

    /// - Returns: Whether all results are there.
    private mutating func answer(
        _ steps: inout Int, in store: borrowing KVStore
    ) throws(KVError) -> Bool {
        let (places, patterns) = (options.places(of: sort.items.count), options.results)
        // Each pattern adds as many results as there are elements, and those without bytes take room, too.
        guard (patterns.count - 1) * places.count * KVReply.overhead <= KVStore.maximumReplyBytes
        else { throw .replyTooLarge }
        while results.count < places.count * patterns.count {
            let (row, column) = results.count.quotientAndRemainder(dividingBy: patterns.count)
            guard steps > 0 || semantics.isLegacy && column > 0 else { return false }
            steps -= 1
            let element = sort.items[places.lowerBound + row].element
            let value = try look(up: patterns[column], for: element, &steps, in: store)
            resultBytes += value?.count ?? 0
            results.append(value.map(KVAnswer.value) ?? .reply(.null))
            guard resultBytes <= KVStore.maximumReplyBytes || column < patterns.count - 1 else {
                throw .replyTooLarge
            }
        }
        return true
    }

    private static func comes(_ first: Item, before second: Item) -> Bool {
        if first.number != second.number { return first.number < second.number }
        switch (first.text, second.text) {
        case (nil, .some): return true
        case (.some, nil): return false
        case (let one?, let other?) where !(one == other): return one < other
        case (nil, nil), (.some, .some): return first.element < second.element
        }
    }
}

/// `SORT`: answers what was found, or stores it.
private struct SortedReply: LongWork {
    private var sorted: SortedElements
    private var reply: ReplyBuilder?
    /// What is to be stored, as far as it is in it.
    private let list: PackedTree
    private let command: CommandID

    init(_ sorted: SortedElements, _ command: CommandID, in allocator: SlabAllocator) {
        list = PackedTree(.list, in: allocator)
        self.sorted = sorted
        self.command = command
    }

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        sorted.isReady(for: steps, in: store)
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        if let reply { return reply.proceed(&steps) }
        if list.isEmpty {
            do throws(KVError) {
                guard try sorted.proceed(&steps, in: store) else { return nil }
            } catch {
                return .error(error)
            }
        }
        let (results, semantics) = (sorted.results, sorted.semantics)
        guard let target = sorted.options.target else {
            if semantics.isLegacy { return KVReply(.array(results)) }
            reply = ReplyBuilder(.answer(.array(results)), semantics)
            return reply?.proceed(&steps)
        }
        while list.count < results.count {
            guard steps > 0 else { return nil }
            let value: ByteView =
                if case .value(let its) = results[list.count] { its } else { .empty }
            steps -= 1 + semantics.steps(forBytes: value.count)
            list.append(value)
        }
        unsafe target.withUnsafeBytes {
            let key = unsafe Key(ByteView($0))
            let before = store.mark(of: key, in: 0)
            store.replace(key, with: list)
            store.note(key, in: 0, since: before, by: Change.Cause(command))
        }
        return .integer(Int64(results.count))
    }
}
