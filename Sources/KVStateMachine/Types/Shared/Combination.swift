// SPDX-License-Identifier: Apache-2.0

/// The resumable computation of a union, intersection or difference of sets or sorted sets.
///
/// The work is proportional to the sum of the input sizes, never to their product.
struct Combination {
    enum Operation: Sendable { case intersection, union, difference }

    /// How the scores of a member that is in several inputs are combined.
    enum Aggregate {
        case sum, least, greatest
        /// The sum of the weights.
        case count

        fileprivate func combine(_ one: Double, _ other: Double) -> Double {
            switch self {
            case .sum, .count: Self.number(one + other)
            case .least: min(one, other)
            case .greatest: max(one, other)
            }
        }

        /// Maps NaN, such as the sum of both infinities, to 0.
        fileprivate static func number(_ score: Double) -> Double { score.isNaN ? 0 : score }
    }

    /// One input and its weight. The members of a plain set all have the score 1.
    struct Input {
        let elements: Elements
        /// The number of members, which a small collection does not store.
        let count: Int
        let weight: Double
        /// False if every member counts as having the score 1.
        let usesScores: Bool

        init(elements: Elements, weight: Double = 1, usesScores: Bool = true) {
            (self.elements, count) = (elements, elements.count)
            (self.weight, self.usesScores) = (weight, usesScores)
        }

        fileprivate func score(of element: Element) -> Double {
            Aggregate.number(
                weight * (elements.type == .sortedSet && usesScores ? element.score : 1))
        }

        /// A member's weighted score, if the input has that member.
        /// - Returns: NaN for infinity times 0.
        @inline(__always)
        fileprivate func score(of key: ElementKey, _ cursor: inout MemberCursor) -> Double? {
            if elements.type == .set {
                return cursor.find(key, in: elements) == nil ? nil : Aggregate.number(weight)
            }
            guard elements.secondary != nil else {
                return elements.score(of: key.name).map { usesScores ? weight * $0 : weight }
            }
            return cursor.find(key, in: elements.byHash ?? elements).map {
                usesScores ? weight * $0.score : weight
            }
        }

        /// About how many steps it takes to look up each of its members once.
        fileprivate var steps: Int { count + elements.byteCount / Semantics.bytesPerStep }
    }

    private enum Method {
        /// Adds the members of every input.
        case merge
        /// Adds the members of the first input, after looking each up in the others.
        case filter
        /// Adds the members of the first input, and removes those of the others.
        case subtract
    }

    /// One for each input after the first. The last one serves all further inputs, and so starts again each time.
    private typealias Cursors = InlineArray<4, MemberCursor>

    /// The maximum number of members in all inputs together. A command can name the same key many times.
    static let mostMembers = 1 << 24

    let result: PackedTree
    /// The work ends early when the result has this many members.
    private var limit = Int.max
    /// The number of members so far, if only that is needed. ``result`` then stays empty.
    private var tally: Int?
    /// The first members of a sorted set, until they move into ``result``.
    private var pending: PendingScores?
    /// An upper bound on the members of the result, until the first slice creates ``pending``.
    private var expectedCount: Int?
    /// It is flushed at the end of each slice.
    private var appender: ElementAppender = ElementAppender()
    /// False if the result is only read in order.
    private let needsIndex: Bool
    /// The most steps that short members take.
    private let expectedSteps: Int

    private let operation: Operation
    private let aggregate: Aggregate
    private let semantics: Semantics
    private let method: Method
    private let inputs: [Input]
    /// How many lookups one change of the result is charged as.
    ///
    /// It is higher for a logged read, because scripts are charged less for the steps of reads.
    private let changeWeight: Int
    // The current member: its input, its index in that input, the next input to look it up in, and its score so far.
    private var source = 0
    private var place = 0
    private var probe = 1
    private var score = 0.0
    private let pinned: PinnedValues
    /// See ``Elements/firstSliceSteps(for:)``.
    private let firstSteps: Int?
    /// True in a copy that runs during a probe, only to find the data that the original will need.
    private var isTrial: Bool = false

    /// - Throws: If the inputs are so large that other clients would wait for too long.
    init(
        _ operation: Operation, of inputs: [Input], as type: DataType,
        _ aggregate: Aggregate = .sum,
        for call: CommandCall, _ semantics: Semantics, in allocator: SlabAllocator
    ) throws(KVError) {
        guard inputs.reduce(0, { $0 + $1.count }) <= Self.mostMembers else {
            throw .tooManyMembers
        }
        var inputs = inputs
        if type == .sortedSet, operation != .difference, call.semantics.has(.boundaryFixes) {
            // Redis aggregates from the smallest input to the largest. Rounding and sums of infinities depend on the order.
            inputs.sort { $0.count < $1.count }
        }
        if operation == .intersection {
            let least = inputs.indices.min { inputs[$0].count < inputs[$1].count }
            inputs.swapAt(0, least ?? 0)
        } else if semantics.has(.boundedWork), inputs.dropFirst().contains(where: { $0.count == 0 })
        {
            inputs = [inputs[0]] + inputs.dropFirst().filter { !$0.elements.isEmpty }
        }
        let (all, lookups) = (inputs.reduce(0) { $0 + $1.steps }, inputs[0].steps * inputs.count)
        method =
            switch operation {
            case .union: .merge
            case .intersection: .filter
            case .difference:
                semantics.lacks(.boundedWork) || lookups <= 4 * all ? .filter : .subtract
            }
        var bytes = inputs.reduce(0) { $0 + $1.elements.byteCount }
        if method == .filter { bytes = min(bytes, inputs[0].elements.byteCount * inputs.count) }
        guard semantics.lacks(.boundedWork) || bytes <= KVStore.maximumProcessedBytes else {
            throw .inputsTooLarge
        }
        result = PackedTree(type, in: allocator)
        if type == .sortedSet, method != .subtract {
            expectedCount = method == .merge ? all : inputs[0].steps
        }
        needsIndex = call.command.kind != .read
        // Adding a member to a tree takes several times as long as other steps.
        expectedSteps = method == .filter ? 2 * inputs[0].steps * inputs.count : 4 * all
        changeWeight = call.command.kind == .read && call.isLogged ? 8 : 1
        (self.operation, self.aggregate) = (operation, aggregate)
        (self.inputs, self.semantics) = (inputs, semantics)
        pinned = allocator.isTiered ? PinnedValues(inputs.lazy.map(\.elements)) : .all
        firstSteps = inputs.lazy.compactMap { $0.elements.firstSliceSteps(for: call) }.first
    }

    /// See ``LongWork/isReady(for:in:)``.
    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        let isThrashing: Bool = keyspace.isThrashing(building: result, passes: source + 1)
        return keyspace.prepareSlice(keeping: isThrashing ? .all : pinned) { probeSlice(steps) }
    }

    private func probeSlice(_ steps: Int) {
        var (trial, left): (Combination, Int) = (self, steps)
        trial.isTrial = true
        guard trial.proceed(&left) else { return }
        // The same slice stores the result, or begins to copy it.
        result.elements.probeChange()
        result.elements.require(0..<result.count, from: .first, steps: steps)
    }

    /// - Returns: Whether the result is complete.
    mutating func proceed(_ steps: inout Int) -> Bool {
        if steps > 0, !isTrial, let count = expectedCount.take() {
            pending = PendingScores(expecting: count, sliceSteps: steps)
        }
        // A cursor must not outlive its slice, after which its page may be evicted.
        var cursors: Cursors = Cursors(repeating: MemberCursor())
        while source < (method == .filter ? 1 : inputs.count) {
            let input = inputs[source]
            // Copying it for each member would take as long as the lookup.
            let second: Input = inputs[min(1, inputs.count - 1)]
            // In the order of their hashes, each lookup in another input continues from the previous one.
            let isByHash: Bool = method == .filter && semantics.has(.revisedSteps)
            let members: Elements = (isByHash ? input.elements.byHash : nil) ?? input.elements
            let isHashed: Bool = members.type.layout != .scores
            if isTrial { members.require(place..<place + steps + 1, from: .first, steps: steps) }
            members.visit(place..<Int.max) { member in
                guard steps > 0, !isFull,
                    take(member, isHashed, of: input, second, &cursors, &steps)
                else { return false }
                (place, probe) = (place + 1, 1)
                return true
            }
            appender.flush(to: result)
            if isFull { return true }
            guard steps > 0 else { return false }
            (source, place) = (source + 1, 0)
        }
        if !isTrial { pending.take()?.move(to: result, withIndex: needsIndex) }
        return true
    }

    private var isFull: Bool { semantics.has(.boundedWork) && tally ?? 0 >= limit }

    /// - Parameter isHashed: Whether the element stores the hash of its name.
    /// - Returns: False if the steps ran out before the member was done.
    private mutating func take(
        _ member: Element, _ isHashed: Bool, of input: Input, _ second: Input,
        _ cursors: inout Cursors, _ steps: inout Int
    ) -> Bool {
        let name = member.name
        let price = semantics.lacks(.boundedWork) ? 0 : 1 + semantics.steps(forBytes: name.count)
        if semantics.lacks(.boundedWork) {
            steps -= result.type == .set && method == .merge ? 1 : inputs.count
        }
        if probe == 1, tally == nil { score = input.score(of: member) }
        while method == .filter, probe < inputs.count {
            guard steps > 0 || semantics.lacks(.boundedWork) else { return false }
            steps -= price
            let slot: Int = min(probe, cursors.count) - 1
            if probe >= cursors.count { cursors[slot] = MemberCursor() }
            let key: ElementKey = isHashed ? ElementKey(hashed: member) : ElementKey(name)
            let other: Double? =
                probe == 1
                ? second.score(of: key, &cursors[slot])
                : inputs[probe].score(of: key, &cursors[slot])
            guard (other != nil) == (operation == .intersection) else { return true }
            if let other, tally == nil {
                score = aggregate.combine(
                    score, semantics.has(.redis8Replies) ? other : Aggregate.number(other))
            }
            probe += 1
        }
        steps -= price * changeWeight
        if let count = tally {
            tally = count + 1
        } else if result.type == .set {
            change(member)
        } else {
            changeScore(of: name)
        }
        return true
    }

    /// Adds a member to a result that is a set, or removes it.
    private mutating func change(_ member: Element) {
        let name: ByteView = member.name
        if isTrial {
            _ = result.elements.find(name)
        } else if source == 0 {
            // The members of a set come in the order and the encoding that the result needs.
            appender.append(member.bytes, to: result)
        } else if method == .subtract {
            result.remove(name)
        } else {
            result.put(name)
        }
    }

    /// Adds a member to a result that is a sorted set, or removes it.
    private mutating func changeScore(of name: ByteView) {
        let (aggregate, score): (Aggregate, Double) = (aggregate, score)
        func combined(_ old: Double?) -> Double {
            old.map { aggregate.combine($0, score) } ?? score
        }
        if isTrial { return result.elements.probeMember(name, newScore: combined) }
        if pending?.update(name, combined) == true { return }
        pending.take()?.move(to: result, withIndex: true)
        if method == .subtract, source > 0 {
            result.remove(name)
        } else {
            let (old, slot): (Double?, PackedTree.IndexSlot?) = result.findMember(name)
            result.setScore(of: name, from: old, to: combined(old), slot: slot)
        }
    }

    /// The number of members, for `SINTERCARD` and `ZINTERCARD`.
    /// - Parameter limit: 0 for none.
    func count(upTo limit: Int, in keyspace: borrowing Keyspace) -> KVAnswer {
        var combination = self
        (combination.tally, combination.expectedCount) = (0, nil)
        if limit > 0 { combination.limit = limit }
        return combination.answer(in: keyspace) {
            .reply(.integer(Int64(min($0.limit, $0.tally ?? 0))))
        }
    }

    /// The members as an answer.
    func answer(
        _ part: ElementAnswer.Part, as grouping: KVGrouping?, in keyspace: borrowing Keyspace
    ) -> KVAnswer {
        answer(in: keyspace) { combination in
            let elements: Elements = combination.result.elements
            if grouping == .set { return .members(of: elements, combination.semantics) }
            return .elements(ElementAnswer(elements, part, as: grouping))
        }
    }

    private func answer(
        in keyspace: borrowing Keyspace, _ finish: @escaping (Combination) -> KVAnswer
    )
        -> KVAnswer
    {
        var combination = self
        // The first slice on frozen keys is very short, and must not decide the size of `pending`.
        let length: Int? = keyspace.lookups.frozen == nil ? firstSteps : 0
        return .inParts(in: keyspace, firstSteps: length, expectedSteps: expectedSteps) {
            keyspace, steps in
            if keyspace.isTiered, keyspace.allocator.cache?.probe.isActive == true {
                combination.probeSlice(steps)
                return .reply(.null)
            }
            return combination.proceed(&steps) ? finish(combination) : nil
        } isReady: {
            combination.isReady(for: $1, in: $0)
        }
    }
}

/// `SINTERSTORE`, `SUNIONSTORE`, `SDIFFSTORE`, and the same for sorted sets.
struct StoredCombination: LongWork {
    let target: [UInt8]
    var combination: Combination

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        combination.isReady(for: steps, in: keyspace)
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        guard combination.proceed(&steps) else { return nil }
        let result = combination.result
        unsafe target.withUnsafeBytes { unsafe keyspace.replace(Key(ByteView($0)), with: result) }
        return .integer(Int64(result.count))
    }
}

extension LoadPlan {
    /// For a command that combines sets or sorted sets, which it can load slice by slice.
    static let combination: LoadPlan = .sources { call, keyspace, cache in
        keyspace.visitKeys(of: call, skippingTargets: true) { $0.requireAllIfFew() }
        // A read cannot pause before its first slice.
        if cache.probe.isPartial, cache.probe.missCount == 0 { keyspace.tryRead(call) }
    }
}
