// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The count and options of `HRANDFIELD`, `SRANDMEMBER` and `ZRANDMEMBER`.
struct RandomOptions {
    /// The count argument; nil for a single element that is not wrapped in an array. A negative count allows repeats.
    private(set) var count: Int?
    private(set) var hasValues = false

    /// The limit for a negative count, because other clients wait while the reply is built.
    private static let mostRepeated = 1 << 20

    static func check(_ call: inout CommandCall) throws(KVError) -> CommandSpec.AnswerSize {
        _ = call.next()
        let options = try RandomOptions(&call)
        return .elements(Int((options.count ?? 1).magnitude))
    }

    /// Parses the arguments after the key.
    init(_ call: inout CommandCall) throws(KVError) {
        guard !call.isEmpty else { return }
        let number = try call.signedCount()
        guard number > Int64.min / 2,
            number < Int64.max / 2 || call.semantics.has(.redis8Replies) && call.isEmpty
        else {
            throw KVError("ERR value is out of range")
        }
        guard number >= -Int64(Self.mostRepeated) else { throw .replyTooLarge }
        count = Int(number)
        guard !call.isEmpty else { return }
        let group = call.command.spec.group
        hasValues =
            group == .hash && call.take("WITHVALUES")
            || group == .sortedSet && call.take("WITHSCORES")
        guard hasValues, call.isEmpty else { throw .syntax }
    }
}

enum RandomElements {
    /// `HRANDFIELD`, `SRANDMEMBER`, `ZRANDMEMBER`: `key [count [WITHVALUES]]`
    static func choose(_ call: inout CommandCall, _ type: DataType, in keyspace: borrowing Keyspace)
        throws(KVError) -> KVAnswer
    {
        let key = call.key()
        let options = try RandomOptions(&call)
        let elements = try keyspace.elements(of: key, type)
        let fields: HashFields? =
            type.layout == .fields ? HashFields(elements, at: keyspace.now) : nil
        let size = fields?.count ?? elements.count
        func element(at index: Int) -> Element {
            fields?.element(at: index) ?? elements.element(at: index)
        }
        var random = keyspace.generator(for: call, key)
        guard let count = options.count else {
            return size == 0
                ? .reply(.null) : .value(element(at: random.place(below: size)).name)
        }
        guard size > 0, count != 0 else { return .array([]) }
        if count >= size {
            return .elements(
                ElementAnswer(
                    elements, options.hasValues ? .both : .name,
                    as: options.hasValues ? .pairs : nil, expiring: fields?.expiring))
        }
        var places = RandomPlaces(
            Int(count.magnitude), below: size, mayRepeat: count < 0, random)
        var replies: [KVReply] = []
        var replySize: ReplyBudget = ReplyBudget()
        let semantics = keyspace.semantics(of: call)
        return .inParts(in: keyspace, firstSteps: elements.firstSliceSteps(for: call)) { _, steps in
            while steps > 0 {
                guard let place = places.next() else {
                    return .reply(options.hasValues ? .grouped(replies, .pairs) : .array(replies))
                }
                let element: Element = element(at: place)
                steps -= 1 + semantics.steps(forBytes: element.bytes.count)
                replySize.add(value: element.bytes.count, overhead: KVReply.overhead)
                if replySize.isTooLarge(semantics) { return .reply(.error(.replyTooLarge)) }
                replies.append(.bytes(element.name.bytes))
                guard options.hasValues else { continue }
                replies.append(
                    type.layout == .scores ? .double(element.score) : .bytes(element.value.bytes))
            }
            return nil
        } isReady: { keyspace, steps in
            keyspace.prepareSlice(reading: elements) {
                for place in places.upcoming(steps) { _ = element(at: place) }
            }
        }
    }
}

extension SplitMix64 {
    mutating func place(below count: Int) -> Int { Int(next(below: UInt64(count))) }
}

/// Generates random indexes below a bound. Without `mayRepeat`, they are distinct (Floyd's sampling algorithm).
struct RandomPlaces: IteratorProtocol {
    private var left: Int
    private let bound: Int
    private let mayRepeat: Bool
    private var random: SplitMix64
    private var isTaken: Set<Int> = []

    /// - Parameter count: The number of indexes. It must not exceed `bound`, unless indexes may repeat.
    init(_ count: Int, below bound: Int, mayRepeat: Bool = false, _ random: SplitMix64) {
        left = count
        self.bound = bound
        self.mayRepeat = mayRepeat
        self.random = random
    }

    /// Returns the next indexes without consuming them.
    func upcoming(_ count: Int) -> [Int] {
        var random: SplitMix64 = random
        var added: Set<Int> = []
        return (0..<min(count, left)).map { number in
            if mayRepeat { return random.place(below: bound) }
            let last: Int = bound - left + number
            let drawn: Int = random.place(below: last + 1)
            let place: Int = isTaken.contains(drawn) || added.contains(drawn) ? last : drawn
            added.insert(place)
            return place
        }
    }

    mutating func next() -> Int? {
        guard left > 0 else { return nil }
        defer { left -= 1 }
        if mayRepeat { return random.place(below: bound) }
        let last = bound - left
        let drawn = random.place(below: last + 1)
        let place = isTaken.insert(drawn).inserted ? drawn : last
        isTaken.insert(place)
        return place
    }
}
