// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension CommandSpec {
    static let sorting: [CommandSpec] = [
        .longWrite(
            182, "sort", -2, [.denyoom, .expands], .generic, since: "1.0.0",
            "Sort the elements of a list, a set or a sorted set, and get or store them",
            complexity: cost, from: 4, check: check(storing: true)
        ) { store, call throws(KVError) in
            let (key, isInScript) = (call.key(), call.turn > 0)
            let options = try SortOptions(&call, storing: true)
            return SortedReply(
                try SortedElements(of: key, options, isInScript, in: store), call.command)
        },
        .read(
            183, "sort_ro", -2, [], .generic, since: "7.0.0",
            "Sort the elements of a list, a set or a sorted set", complexity: cost, from: 4,
            check: check(storing: false)
        ) { store, call throws(KVError) in
            let (key, isInScript) = (call.key(), call.turn > 0)
            let options = try SortOptions(&call, storing: false)
            var sorted = try SortedElements(of: key, options, isInScript, in: store)
            return .inParts(in: store) { store, steps in
                do throws(KVError) {
                    guard try sorted.proceed(&steps, in: store) else { return nil }
                    return .array(sorted.results.map { $0.map(KVAnswer.value) ?? .reply(.null) })
                } catch {
                    return .reply(.error(error))
                }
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

/// `[BY pattern] [LIMIT offset count] [GET pattern …] [ASC | DESC] [ALPHA] [STORE destination]`
private struct SortOptions {
    private(set) var weight: SortPattern?
    private(set) var results: [SortPattern] = []
    private(set) var isReversed = false
    private(set) var isAlphabetic = false
    private(set) var target: [UInt8]?
    private var offset: Int64 = 0
    private var limit: Int64 = -1

    /// - Parameter storing: Whether `STORE` is one of the options.
    init(_ call: inout CommandCall, storing: Bool) throws(KVError) {
        while !call.isEmpty {
            if call.take("ASC") {
                isReversed = false
            } else if call.take("DESC") {
                isReversed = true
            } else if call.take("ALPHA") {
                isAlphabetic = true
            } else if call.take("LIMIT") {
                guard call.count >= 2 else { throw .syntax }
                (offset, limit) = (try call.integer(), try call.integer())
            } else if call.take("BY"), !call.isEmpty {
                weight = SortPattern(call.next())
            } else if call.take("GET"), !call.isEmpty {
                results.append(SortPattern(call.next()))
            } else if storing, call.take("STORE"), !call.isEmpty {
                let key = call.next()
                guard key.count <= KVStore.maximumKeyBytes else {
                    throw .tooLarge(limit: KVStore.maximumKeyBytes)
                }
                target = key.bytes
            } else {
                throw .syntax
            }
        }
        if results.isEmpty { results = [SortPattern.element] }
    }

    /// Which of so many elements are asked for.
    func places(of count: Int) -> Range<Int> {
        let start = Int(max(0, min(offset, Int64(count))))
        return start..<(limit < 0 ? count : start + min(Int(limit), count - start))
    }
}

/// Finds a value by an element: `#` is the element itself, `weight_*` a key, `object_*->weight` a field.
private enum SortPattern {
    case element
    /// The same whatever the element is: there is nothing.
    case constant
    case key(before: [UInt8], after: [UInt8], field: [UInt8]?)

    init(_ text: ByteView) {
        let bytes = text.bytes
        guard let star = bytes.firstIndex(of: UInt8(ascii: "*")) else {
            self = bytes == [UInt8(ascii: "#")] ? .element : .constant
            return
        }
        let (before, rest) = (Array(bytes[..<star]), bytes[(star + 1)...])
        let arrow = rest.indices.dropLast(2).first {
            rest[$0] == UInt8(ascii: "-") && rest[$0 + 1] == UInt8(ascii: ">")
        }
        self = .key(
            before: before, after: Array(rest[..<(arrow ?? rest.endIndex)]),
            field: arrow.map { Array(rest[($0 + 2)...]) })
    }

    func value(for element: ByteView, in store: borrowing KVStore) -> ByteView? {
        switch self {
        case .element: return element
        case .constant: return nil
        case .key(let before, let after, let field):
            let key = before + element.bytes + after
            let entry = unsafe key.withUnsafeBytes { unsafe store.entry(of: Key(ByteView($0))) }
            guard let entry else { return nil }
            guard let field else { return entry.isString ? entry.value : nil }
            guard entry.type == .hash else { return nil }
            return unsafe field.withUnsafeBytes {
                unsafe entry.elements.find(ByteView($0))?.value
            }
        }
    }
}

/// Elements on their way into order: looked at one by one, merged in runs of twice the length each time, then answered.
private struct SortedElements {
    private struct Item {
        let element: ByteView
        var number = 0.0
        /// nil comes first.
        var text: ByteView?
    }

    let options: SortOptions
    private let elements: Elements
    private let weight: SortPattern?
    private let isSorted: Bool
    private let isAlphabetic: Bool
    private var items: [Item] = []
    private var place = 0

    // Runs of so many items are in order.
    private var width = 1
    private var merged: [Item] = []
    // What the two runs in hand have left.
    private var (left, right) = (0, 1)

    private var answered = 0
    private var bytes = 0
    /// What is asked for, for each element one after the other.
    private(set) var results: [ByteView?] = []

    init(
        of key: Key, _ options: SortOptions, _ isInScript: Bool, in store: borrowing KVStore
    ) throws(KVError) {
        let type = store.entry(of: key)?.type ?? .list
        guard type == .list || type == .set || type == .sortedSet else { throw .wrongType }
        elements = try store.elements(of: key, type)
        self.options = options
        // As Redis: where the order of a set would be lasting, it is that of the bytes.
        let hasConstantWeight =
            if case .key = options.weight { false } else { options.weight != nil }
        let isByBytes = hasConstantWeight && type == .set && (isInScript || options.target != nil)
        isSorted = !hasConstantWeight || isByBytes
        isAlphabetic = options.isAlphabetic || isByBytes
        weight = isByBytes ? nil : options.weight
    }

    /// - Returns: Whether all is done.
    /// - Throws: If there is no order.
    mutating func proceed(_ steps: inout Int, in store: borrowing KVStore) throws(KVError) -> Bool {
        try gather(&steps, in: store)
        guard steps > 0, merge(&steps) else { return false }
        let places = options.places(of: items.count)
        // Each pattern adds as many results as there are elements, and those without bytes take room, too.
        guard
            (options.results.count - 1) * places.count * KVReply.overhead
                <= KVStore.maximumReplyBytes
        else { throw .replyTooLarge }
        while answered < places.count {
            guard steps > 0 else { return false }
            steps -= options.results.count
            let item = items[places.lowerBound + answered]
            answered += 1
            for pattern in options.results {
                let value = pattern.value(for: item.element, in: store)
                bytes += value?.count ?? 0
                results.append(value)
            }
            guard bytes <= KVStore.maximumReplyBytes else { throw .replyTooLarge }
        }
        return true
    }

    private mutating func gather(_ steps: inout Int, in store: borrowing KVStore) throws(KVError) {
        let count = elements.count
        while place < count {
            guard steps > 0 else { return }
            // Without an order of its own, a sorted set is read from its end.
            let isReversed = !isSorted && options.isReversed && elements.type == .sortedSet
            let part = min(steps, count - place)
            var found: [ByteView] = []
            elements.visit(
                isReversed ? count - place - part..<count - place : place..<place + part,
                isReversed: isReversed
            ) {
                found.append($0.name)
                return true
            }
            for element in found { items.append(try item(element, in: store)) }
            place += part
            steps -= part
        }
    }

    private func item(_ element: ByteView, in store: borrowing KVStore) throws(KVError) -> Item {
        var item = Item(element: element)
        guard isSorted else { return item }
        let value = weight.map { $0.value(for: element, in: store) } ?? element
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

    /// - Returns: Whether all items are in order.
    private mutating func merge(_ steps: inout Int) -> Bool {
        while isSorted, width < items.count {
            let start = merged.count
            let firstEnd = min(start / (2 * width) * 2 * width + width, items.count)
            let secondEnd = min(firstEnd + width, items.count)
            while left < firstEnd || right < secondEnd {
                guard steps > 0 else { return false }
                steps -= 1
                if left == firstEnd || right < secondEnd && comes(items[right], before: items[left])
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

    private func comes(_ a: Item, before b: Item) -> Bool {
        let (first, second) = options.isReversed ? (b, a) : (a, b)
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
    /// What is to be stored, as far as it is in it.
    private let list = PackedTree(.list)
    private var storedCount = 0

    private let command: CommandID

    init(_ sorted: SortedElements, _ command: CommandID) {
        self.sorted = sorted
        self.command = command
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        if storedCount == 0 {
            do throws(KVError) {
                guard try sorted.proceed(&steps, in: store) else { return nil }
            } catch {
                return .error(error)
            }
        }
        guard let target = sorted.options.target else {
            return .array(sorted.results.map { $0.map { .bytes($0.bytes) } ?? .null })
        }
        while storedCount < sorted.results.count {
            guard steps > 0 else { return nil }
            steps -= 1
            list.append(sorted.results[storedCount] ?? .empty)
            storedCount += 1
        }
        unsafe target.withUnsafeBytes {
            let key = unsafe Key(ByteView($0))
            let before = store.mark(of: key, in: 0)
            store.replace(key, with: list)
            store.note(key, in: 0, since: before, by: Change.Cause(command))
        }
        return .integer(Int64(sorted.results.count))
    }
}
