// SPDX-License-Identifier: Apache-2.0

enum SortedSetRangeCommands: CommandFamily {
    static let all: [CommandSpec] = [
        range(
            120, "zrange", -4, "1.2.0", "Get members in a range of ranks, scores or names",
            syntax: "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
            .init(), .all),
        range(
            121, "zrevrange", -4, "1.2.0",
            "Get members in a range of ranks, highest score first",
            syntax: "key start stop [WITHSCORES]",
            .init(isReversed: true), .scores),
        range(
            122, "zrangebyscore", -4, "1.0.5", "Get members in a range of scores",
            syntax: "key min max [WITHSCORES] [LIMIT offset count]",
            .init(.score), [.scores, .limit]),
        range(
            123, "zrevrangebyscore", -4, "2.2.0",
            "Get members in a range of scores, highest first",
            syntax: "key max min [WITHSCORES] [LIMIT offset count]",
            .init(.score, isReversed: true),
            [.scores, .limit]),
        range(
            124, "zrangebylex", -4, "2.8.9",
            "Get members in a lexicographical range",
            syntax: "key min max [LIMIT offset count]", .init(.name), .limit),
        range(
            125, "zrevrangebylex", -4, "2.8.9",
            "Get members in a lexicographical range, in reverse order",
            syntax: "key max min [LIMIT offset count]",
            .init(.name, isReversed: true), .limit),
        count(126, "zcount", "2.0.0", "Count the members in a range of scores", .score),
        count(
            127, "zlexcount", "2.8.9",
            "Count the members in a lexicographical range", .name),
        remove(
            128, "zremrangebyrank", "2.0.0", "Remove members in a range of ranks",
            syntax: "key start stop", .place, .unlimited
        ).keyFlags("RW delete").loading(.rangeRemoval(by: .place)),
        remove(
            129, "zremrangebyscore", "1.2.0", "Remove members in a range of scores",
            syntax: "key min max", .score, .unlimited
        ).keyFlags("RW delete").loading(.rangeRemoval(by: .score)),
        remove(
            130, "zremrangebylex", "2.8.9",
            "Remove members in a lexicographical range", syntax: "key min max", .name
        ).keyFlags("RW delete").loading(.rangeRemoval(by: .name)),
        .longWrite(
            131, "zrangestore", -5, [.denyoom, .expands], .sortedSet, since: "6.2.0",
            "Store members in a range of ranks, scores or names",
            syntax: "destination source start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
            keys: .two, complexity: cost,
            from: .collections,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                _ = try MemberRange(&call, .init(), [.order, .limit])
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let target = call.next().bytes
            let elements = try keyspace.elements(of: call.key(), .sortedSet)
            let range = try MemberRange(&call, .init(), [.order, .limit])
            return StoredMembers(
                target, elements, range.places(in: elements), in: keyspace.allocator)
        }
        .using(.at(1, .overwrite), .at(2, .read))
        .overwriting.notifying(onRemoval: .del)
        .loading(.rangeCopy),
    ]

    private static let cost: StaticString =
        "O(log(N)+M) where N is the number of members, and M that of those meant."

    private static func range(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ since: StaticString,
        _ summary: StaticString, syntax: StaticString, _ order: MemberRange.Order,
        _ options: MemberRange.Options
    ) -> CommandSpec {
        .read(
            number, name, arity, [], .sortedSet, since: since, summary, syntax: syntax,
            complexity: cost, from: .collections,
            check: { call throws(KVError) in
                _ = call.next()
                return try MemberRange(&call, order, options).answerSize
            }
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let range = try MemberRange(&call, order, options)
            let elements = try keyspace.elements(of: key, .sortedSet)
            return .elements(
                ElementAnswer(
                    elements, range.hasScores ? .both : .name, range.places(in: elements),
                    isReversed: range.order.isReversed, as: range.hasScores ? .pairs : nil))
        }
    }

    private static func count(
        _ number: UInt16, _ name: StaticString, _ since: StaticString, _ summary: StaticString,
        _ kind: MemberRange.Kind
    ) -> CommandSpec {
        .read(
            number, name, 4, .fast, .sortedSet, since: since, summary, syntax: "key min max",
            complexity: "O(log(N)) where N is the number of members.", from: .collections,
            check: afterKey { call throws(KVError) in _ = try MemberRange(&call, .init(kind), []) }
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let range = try MemberRange(&call, .init(kind), [])
            let elements = try keyspace.elements(of: key, .sortedSet)
            return .reply(.integer(Int64(range.places(in: elements).count)))
        }
    }

    private static func remove(
        _ number: UInt16, _ name: StaticString, _ since: StaticString, _ summary: StaticString,
        syntax: StaticString,
        _ kind: MemberRange.Kind, _ flags: CommandFlags = []
    ) -> CommandSpec {
        .longWrite(
            number, name, 4, flags, .sortedSet, since: since, summary, syntax: syntax,
            complexity:
                "O(log(N)*M) where N is the number of members, and M that of those removed.",
            from: .collections,
            check: afterKey { call throws(KVError) in _ = try MemberRange(&call, .init(kind), []) }
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let range = try MemberRange(&call, .init(kind), [])
            let elements = try keyspace.elements(of: key, .sortedSet)
            return RemovedMembers(key.bytes.bytes, range.places(in: elements))
        }
    }
}

/// A range of a sorted set's members, by rank, by score or by name.
struct MemberRange {
    /// Whether the bounds are ranks (`place`), scores or names.
    enum Kind: Sendable { case place, score, name }

    struct Order: Sendable {
        var kind = Kind.place
        var isReversed = false

        init(_ kind: Kind = .place, isReversed: Bool = false) {
            self.kind = kind
            self.isReversed = isReversed
        }
    }

    /// The options that a command accepts after the bounds.
    struct Options: OptionSet, Sendable {
        let rawValue: UInt8

        static let scores = Options(rawValue: 1)
        static let limit = Options(rawValue: 2)
        static let order = Options(rawValue: 4)
        static let all: Options = [.scores, .limit, .order]
    }

    private(set) var order: Order
    private(set) var hasScores = false
    private var limit: (offset: Int64, count: Int64)?
    private let lower: ByteView
    private let upper: ByteView

    /// Parses two bounds and the options that follow them.
    init(
        _ call: inout CommandCall, _ order: Order, _ options: Options
    ) throws(KVError) {
        self.order = order
        let (first, second) = (call.next(), call.next())
        // Redis parses these options for all range commands, and refuses wrong combinations afterwards.
        let followsRedis8: Bool = call.semantics.has(.redis8Replies)
        let options: Options =
            followsRedis8 && call.command.kind == .read
            ? options.union([.scores, .limit]) : options
        while !call.isEmpty {
            let takesOrder: Bool = options.contains(.order)
            let takesKind: Bool = takesOrder && !(followsRedis8 && self.order.kind != .place)
            if options.contains(.scores), call.take("WITHSCORES") {
                hasScores = true
            } else if options.contains(.limit), call.take("LIMIT") {
                guard call.has(2) else { throw .syntax }
                limit = (try call.integer(), try call.integer())
            } else if takesOrder, !(followsRedis8 && self.order.isReversed), call.take("REV") {
                self.order.isReversed = true
            } else if takesKind, call.take("BYSCORE") {
                self.order.kind = .score
            } else if takesKind, call.take("BYLEX") {
                self.order.kind = .name
            } else {
                throw .syntax
            }
        }
        if self.order.kind == .place, let limit, limit.count != -1 || !followsRedis8 {
            throw KVError(
                "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
            )
        }
        if options.contains(.order) || followsRedis8, self.order.kind == .name, hasScores {
            throw KVError(
                "ERR syntax error, WITHSCORES not supported in combination with BYLEX")
        }
        // A reversed range of scores or names gives its upper bound first.
        let isSwapped = self.order.isReversed && self.order.kind != .place
        (lower, upper) = isSwapped ? (second, first) : (first, second)
        switch self.order.kind {
        case .place:
            guard IntegerText.parse(lower) != nil, IntegerText.parse(upper) != nil else {
                throw .notAnInteger
            }
        case .score:
            guard Self.score(lower, isLenient: followsRedis8) != nil,
                Self.score(upper, isLenient: followsRedis8) != nil
            else {
                throw KVError("ERR min or max is not a float")
            }
        case .name:
            guard Self.isName(lower), Self.isName(upper) else {
                throw KVError("ERR min or max not valid string range item")
            }
        }
    }

    var answerSize: CommandSpec.AnswerSize {
        if let limit, limit.count >= 0 { return .elements(Int(limit.count)) }
        guard order.kind == .place, let start = IntegerText.parse(lower),
            let stop = IntegerText.parse(upper), (start < 0) == (stop < 0)
        else { return .values }
        return .elements(Int(min(max(0, stop - start), .max - 1)) + 1)
    }

    /// Returns the indexes of the members in the range, counted from the lowest score.
    func places(in elements: Elements) -> Range<Int> {
        let places: Range<Int>
        switch order.kind {
        case .place:
            let range = elements.places(
                from: IntegerText.parse(lower) ?? 0, through: IntegerText.parse(upper) ?? 0)
            guard order.isReversed else { return range }
            let count = elements.count
            return count - range.upperBound..<count - range.lowerBound
        case .score:
            let (first, end) = (
                Self.place(lower, isUpper: false, in: elements),
                Self.place(upper, isUpper: true, in: elements)
            )
            places = first..<max(first, end)
        case .name:
            let (first, end) = (
                Self.namePlace(lower, isUpper: false, in: elements),
                Self.namePlace(upper, isUpper: true, in: elements)
            )
            places = first..<max(first, end)
        }
        return limited(places)
    }

    private func limited(_ places: Range<Int>) -> Range<Int> {
        guard let limit else { return places }
        guard limit.offset >= 0, limit.offset < places.count else {
            return places.lowerBound..<places.lowerBound
        }
        let offset = Int(limit.offset)
        let left = places.count - offset
        let count = limit.count < 0 ? left : min(Int(limit.count), left)
        let first =
            order.isReversed
            ? places.upperBound - offset - count : places.lowerBound + offset
        return first..<first + count
    }

    /// Parses a score bound: `1.5`, the exclusive `(1.5`, `-inf` or `+inf`.
    /// - Parameter isLenient: Whether to accept, as C's `strtod` does, an empty number, leading spaces and overflow.
    private static func score(_ text: ByteView, isLenient: Bool = true) -> (
        value: Double, isExclusive: Bool
    )? {
        let isExclusive = text.count > 0 && text[0] == UInt8(ascii: "(")
        let digits: ByteView = isExclusive ? text[1..<text.count] : text
        if let value = digits.double { return (value, isExclusive) }
        guard isLenient, digits.count <= 400 else { return nil }
        let value: Double? = digits.count == 0 ? 0 : Double(digits.text.drop { $0 == " " })
        return value.flatMap { $0.isNaN ? nil : ($0, isExclusive) }
    }

    /// Returns the index at which a score range starts or, for an upper bound, the index after its last member.
    private static func place(_ text: ByteView, isUpper: Bool, in elements: Elements) -> Int {
        guard let bound = score(text) else { return 0 }
        let score = ElementKey.ordered(bound.value) + (bound.isExclusive == isUpper ? 0 : 1)
        return elements.search(ElementKey(score: score, .empty)).place
    }

    /// Returns true for a valid lexicographical bound: `[name`, the exclusive `(name`, `-` or `+`.
    private static func isName(_ text: ByteView) -> Bool {
        guard text.count > 0 else { return false }
        let isEnd = text[0] == UInt8(ascii: "-") || text[0] == UInt8(ascii: "+")
        return isEnd && text.count == 1 || text[0] == UInt8(ascii: "[")
            || text[0] == UInt8(ascii: "(")
    }

    private static func namePlace(
        _ text: ByteView, isUpper: Bool, in elements: Elements
    ) -> Int {
        if text[0] == UInt8(ascii: "-") || elements.isEmpty { return 0 }
        if text[0] == UInt8(ascii: "+") { return elements.count }
        // Names are sorted only among equal scores. The binary search compares names alone, so it also works if the
        // scores differ but the names happen to be in order.
        let name = text[1..<text.count]
        let isBehind = (text[0] == UInt8(ascii: "(")) != isUpper
        var range = 0..<elements.count
        while !range.isEmpty {
            let middle = (range.lowerBound + range.upperBound) / 2
            let other = elements.element(at: middle).name
            let isBefore = other < name || isBehind && other == name
            range = isBefore ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound
    }
}

/// `ZREMRANGEBYRANK`, `ZREMRANGEBYSCORE`, `ZREMRANGEBYLEX`
private struct RemovedMembers: LongWork {
    private let key: [UInt8]
    private var places: Range<Int>
    private let count: Int

    init(_ key: [UInt8], _ places: Range<Int>) {
        self.key = key
        self.places = places
        count = places.count
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changing: key) {
            $0.probeRemoval(of: places, steps, keyspace.semantics)
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        guard !places.isEmpty else { return .integer(0) }
        return PoppedElements.removeElements(of: key, .sortedSet, &places, &steps, in: &keyspace)
            ? .integer(Int64(count)) : nil
    }
}

/// `ZRANGESTORE`
private struct StoredMembers: LongWork {
    private let target: [UInt8]
    private let elements: Elements
    private var places: Range<Int>
    private let result: PackedTree

    init(_ target: [UInt8], _ elements: Elements, _ places: Range<Int>, in allocator: SlabAllocator)
    {
        result = PackedTree(.sortedSet, in: allocator)
        self.target = target
        self.elements = elements
        self.places = places
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(reading: elements) {
            elements.visit(elements.requireSlice(of: places, at: .first, steps, keyspace.semantics))
            {
                member in
                result.elements.probeMember(member.name) { _ in member.score }
                return true
            }
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        let (part, byteSteps) = keyspace.semantics.slice(
            steps, of: places, in: elements, steps: steps)
        elements.visit(part) {
            result.setScore(of: $0.name, from: nil, to: $0.score)
            return true
        }
        steps -= part.count + byteSteps
        places = places.removing(part, at: .first)
        guard places.isEmpty else { return nil }
        unsafe target.withUnsafeBytes { unsafe keyspace.replace(Key(ByteView($0)), with: result) }
        return .integer(Int64(result.count))
    }
}
