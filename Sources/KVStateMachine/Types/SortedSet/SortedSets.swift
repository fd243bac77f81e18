// SPDX-License-Identifier: Apache-2.0

enum SortedSetCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            100, "zadd", -4, [.denyoom, .fast, .unlimited], .sortedSet, since: "1.2.0",
            "Add members to a sorted set, or change their scores",
            syntax: "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
            keys: .elements(of: 2), from: .collections,
            check: { call throws(KVError) in
                _ = call.next()
                _ = try AddOptions(&call).validated(call)
                while !call.isEmpty {
                    _ = try call.double()
                    _ = call.next()
                }
                return .small
            }
        ) { keyspace, call throws(KVError) in try addMembers(&call, in: &keyspace) }.keyFlags(
            "RW update"
        ).notifying(variants: [.incremented: ["zincr"]]).loading(.scores),
        .write(
            101, "zrem", -3, [.fast, .unlimited], .sortedSet, since: "1.2.0",
            "Remove members from a sorted set",
            syntax: "key member [member ...]",
            keys: .elements(of: 1), from: .collections
        ) { keyspace, call throws(KVError) in try keyspace.removeElements(&call, .sortedSet) }
        .keyFlags("RW delete").loading(.scoredMembers),
        .read(
            102, "zscore", 3, .fast, .sortedSet, since: "1.2.0", "Get the score of a member",
            syntax: "key member",
            from: .collections
        ) { keyspace, call throws(KVError) in
            .reply(try keyspace.elements(of: call.key(), .sortedSet).scoreReply(of: call.next()))
        },
        .read(
            103, "zmscore", -3, .fast, .sortedSet, since: "6.2.0", "Get the scores of members",
            syntax: "key member [member ...]",
            keys: .elements(of: 1), from: .collections
        ) { keyspace, call throws(KVError) in
            let elements = try keyspace.elements(of: call.key(), .sortedSet)
            var answers: [KVAnswer] = []
            while !call.isEmpty { answers.append(.reply(elements.scoreReply(of: call.next()))) }
            return .array(answers)
        },
        .read(
            104, "zcard", 2, .fast, .sortedSet, since: "1.2.0",
            "Get the number of members of a sorted set", syntax: "key", from: .collections
        ) { keyspace, call throws(KVError) in
            .reply(.integer(Int64(try keyspace.elements(of: call.key(), .sortedSet).count)))
        }.keyFlags(.inspect),
        .write(
            105, "zincrby", 4, [.denyoom, .fast, .unlimited], .sortedSet, since: "1.2.0",
            "Add to the score of a member", syntax: "key increment member", from: .collections,
            check: afterKey { call throws(KVError) in _ = try call.double() }
        ) { keyspace, call throws(KVError) in
            let (key, increment, member) = (call.key(), try call.double(), call.next())
            return try keyspace.change(key, .sortedSet) { tree throws(KVError) in
                var options = AddOptions()
                options.increments = true
                _ = try tree.add(member, increment, options)
                return tree.elements.scoreReply(of: member)
            }
        }.notifying("zincr").loading(.scoreIncrement),
        rank(106, "zrank", "Get the rank of a member, from the lowest score", false),
        rank(107, "zrevrank", "Get the rank of a member, from the highest score", true),
        pop(108, "zpopmin", "Pop the members with the lowest scores", .first).keyFlags(.take)
            .loading(.scoreEnd(.first, hasCount: true)),
        pop(109, "zpopmax", "Pop the members with the highest scores", .last).keyFlags(.take)
            .loading(.scoreEnd(.last, hasCount: true)),
        .read(
            110, "zscan", -3, [], .sortedSet, since: "2.8.0",
            "Iterate over the members of a sorted set with a cursor",
            syntax: "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
            complexity: "O(N) where N is the number of members asked for.", from: .collections,
            check: ScanOptions.checkElements
        ) { keyspace, call throws(KVError) in
            let elements = try keyspace.elements(of: call.key(), .sortedSet)
            let options = try ScanOptions(&call, ofKeys: false)
            return options.charged(by: keyspace.semantics(of: call)).scan(elements, in: keyspace)
        }.withTips(.varies),
        .read(
            111, "zrandmember", -2, [], .sortedSet, since: "6.2.0",
            "Get random members of a sorted set", syntax: "key [count [WITHSCORES]]",
            complexity: "O(N) where N is the number of members asked for.", from: .collections,
            check: RandomOptions.check
        ) { keyspace, call throws(KVError) in
            try RandomElements.choose(&call, .sortedSet, in: keyspace)
        }.withTips(.varies).withCostlyLookups,
    ]

    private static func rank(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, _ isReversed: Bool
    ) -> CommandSpec {
        .read(
            number, name, -3, .fast, .sortedSet, since: "2.0.0", summary,
            syntax: "key member [WITHSCORE]",
            complexity: "O(log(N)) where N is the number of members.", from: .collections,
            check: afterKey { call throws(KVError) in _ = try call.rankedMember() }
        ) { keyspace, call throws(KVError) in
            let name: Key = call.key()
            let (member, hasScore) = try call.rankedMember()
            let elements = try keyspace.elements(of: name, .sortedSet)
            guard let score = elements.score(of: member) else {
                return .reply(hasScore ? .noArray : .null)
            }
            let key = ElementKey(score: ElementKey.ordered(score), member)
            let place = elements.search(key).place
            let rank: KVReply = .integer(Int64(isReversed ? elements.count - 1 - place : place))
            return .reply(hasScore ? .array([rank, .double(score)]) : rank)
        }.withOptions(from: .redis8Commands)
    }

    private static func pop(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, _ end: ListEnd
    ) -> CommandSpec {
        .write(
            number, name, -2, .fast, .sortedSet, since: "5.0.0", summary, syntax: "key [count]",
            complexity: "O(log(N)*M) where M is the number of members asked for.",
            from: .collections,
            check: { call throws(KVError) in
                _ = call.next()
                return .elements(try call.popCount() ?? 1)
            }
        ) { keyspace, call throws(KVError) in
            let (key, count) = (call.key(), try call.popCount())
            return try PoppedElements.pop(count ?? 1, at: end, of: key, .sortedSet, in: &keyspace) {
                $1.append(.bytes($0.name.bytes))
                $1.append(.double($0.score))
            } finish: {
                count == nil ? .array($0 ?? []) : .grouped($0 ?? [], .pairs)
            }
        }
    }
}

extension CommandCall {
    /// Takes `member [WITHSCORE]`.
    fileprivate mutating func rankedMember() throws(KVError) -> (member: ByteView, hasScore: Bool) {
        let member: ByteView = next()
        guard !isEmpty else { return (member, false) }
        guard !has(2) else { throw .wrongArity(command) }
        guard take("WITHSCORE") else { throw .syntax }
        return (member, true)
    }
}

/// The options of `ZADD` and `GEOADD`, which decide how new and existing members are treated.
struct AddOptions {
    /// Whether new members are added. False for `XX`.
    private(set) var adds = true
    /// Whether the scores of existing members are updated. False for `NX`.
    private(set) var updates = true
    private var onlyGreater = false
    private var onlyLess = false
    private var countsChanged = false
    var increments = false

    init() {}

    /// Parses the options of `ZADD` that follow the key.
    init(_ call: inout CommandCall) {
        while true {
            if call.take("NX") {
                updates = false
            } else if call.take("XX") {
                adds = false
            } else if call.take("GT") {
                onlyGreater = true
            } else if call.take("LT") {
                onlyLess = true
            } else if call.take("CH") {
                countsChanged = true
            } else if call.take("INCR") {
                increments = true
            } else {
                return
            }
        }
    }

    /// Parses the options of `GEOADD` that precede the coordinates.
    init(ofPlaces call: inout CommandCall) throws(KVError) {
        while true {
            if call.take("NX") {
                updates = false
            } else if call.take("XX") {
                adds = false
            } else if call.take("CH") {
                countsChanged = true
            } else {
                guard call.count.isMultiple(of: 3), adds || updates else { throw .syntax }
                return
            }
        }
    }

    /// Returns these options, or throws if they conflict with each other or with the number of remaining arguments.
    func validated(_ call: CommandCall) throws(KVError) -> AddOptions {
        let count = call.count
        guard count > 0, count.isMultiple(of: 2) else { throw .syntax }
        guard adds || updates else {
            throw KVError("ERR XX and NX options at the same time are not compatible")
        }
        guard updates || !onlyGreater && !onlyLess, !onlyGreater || !onlyLess else {
            throw KVError(
                "ERR GT, LT, and/or NX options at the same time are not compatible")
        }
        guard !increments || count == 2 else {
            throw KVError("ERR INCR option supports a single increment-element pair")
        }
        return self
    }

    /// True if `NX`, `GT` or `LT` may refuse the update of an existing member.
    var isConditional: Bool { !updates || onlyGreater || onlyLess }

    /// Returns true if an existing member's score changes from `old` to `new`.
    func replaces(_ old: Double, by new: Double) -> Bool {
        updates && old != new && !(onlyGreater && new < old) && !(onlyLess && new > old)
    }

    /// Returns the count for the reply, which includes changed members only with `CH`.
    func count(added: Int64, changed: Int64) -> Int64 { countsChanged ? added + changed : added }
}

extension SortedSetCommands {
    /// `ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member …]`
    fileprivate static func addMembers(_ call: inout CommandCall, in keyspace: inout Keyspace)
        throws(KVError) -> KVReply
    {
        let key = call.key()
        let options = try AddOptions(&call).validated(call)
        if options.increments { keyspace.news.hint.variant = .incremented }
        // Validate all scores first, so that an invalid one changes nothing.
        var rest = call
        while !rest.isEmpty {
            _ = try rest.double()
            _ = rest.next()
        }
        return try keyspace.change(key, .sortedSet) { tree throws(KVError) in
            var (added, changed): (Int64, Int64) = (0, 0)
            while !call.isEmpty {
                let (score, member) = (try call.double(), call.next())
                // With NX, nothing is added to an existing score, so the sum cannot be NaN.
                if options.increments, !options.updates, call.semantics.has(.boundaryFixes),
                    tree.elements.score(of: member) != nil
                {
                    return .null
                }
                switch try tree.add(member, score, options) {
                case .added: added += 1
                case .changed: changed += 1
                case .same: break
                case .refused: if options.increments { return .null }
                }
                if options.increments { return tree.elements.scoreReply(of: member) }
            }
            return .integer(options.count(added: added, changed: changed))
        }
    }
}

extension PackedTree {
    /// The outcome of adding one member.
    enum Addition { case added, changed, same, refused }

    func add(
        _ member: ByteView, _ score: Double, _ options: AddOptions
    ) throws(KVError) -> Addition {
        let (old, slot): (Double?, IndexSlot?) = findMember(member)
        guard let old else {
            guard options.adds else { return .refused }
            setScore(of: member, from: nil, to: score, slot: slot)
            return .added
        }
        let new = options.increments ? old + score : score
        guard !new.isNaN else { throw KVError("ERR resulting score is not a number (NaN)") }
        guard options.replaces(old, by: new) else {
            return options.isConditional ? .refused : .same
        }
        setScore(of: member, from: old, to: new, slot: slot)
        return .changed
    }
}

extension Elements {
    fileprivate func scoreReply(of member: ByteView) -> KVReply {
        score(of: member).map { .double($0) } ?? .null
    }
}
