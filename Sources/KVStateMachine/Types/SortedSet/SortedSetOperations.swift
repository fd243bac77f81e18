// SPDX-License-Identifier: Apache-2.0

enum SortedSetOperationCommands: CommandFamily {
    static let all: [CommandSpec] = [
        store(
            140, "zunionstore", "2.0.0", "Store the union of sorted sets",
            syntax: """
                destination key-count key [key ...] [WEIGHTS weight [weight ...]] \
                [AGGREGATE SUM|MIN|MAX|COUNT]
                """, .union
        )
        .using(.at(1, .overwrite), KeySpec(.counted(2), .read))
        .overwriting.notifying(onRemoval: .del)
        .loading(.combination),
        store(
            141, "zinterstore", "2.0.0", "Store the intersection of sorted sets",
            syntax: """
                destination key-count key [key ...] [WEIGHTS weight [weight ...]] \
                [AGGREGATE SUM|MIN|MAX|COUNT]
                """,
            .intersection
        )
        .using(.at(1, .overwrite), KeySpec(.counted(2), .read))
        .overwriting.notifying(onRemoval: .del)
        .loading(.combination),
        store(
            142, "zdiffstore", "6.2.0",
            "Store the difference between the first sorted set and the others",
            syntax: "destination key-count key [key ...]", .difference
        )
        .using(.at(1, .overwrite), KeySpec(.counted(2), .read))
        .overwriting.notifying(onRemoval: .del)
        .loading(.combination),
        combine(
            143, "zunion", "Get the union of sorted sets",
            syntax: """
                key-count key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX|COUNT] \
                [WITHSCORES]
                """, .union
        ).using(KeySpec(.counted(1), .read)).loading(.combination).withCostlyLookups,
        combine(
            144, "zinter", "Get the intersection of sorted sets",
            syntax: """
                key-count key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX|COUNT] \
                [WITHSCORES]
                """, .intersection
        ).using(KeySpec(.counted(1), .read)).loading(.combination).withCostlyLookups,
        combine(
            145, "zdiff", "Get the difference between the first sorted set and the others",
            syntax: "key-count key [key ...] [WITHSCORES]",
            .difference
        ).using(KeySpec(.counted(1), .read)).loading(.combination).withCostlyLookups,
        .read(
            146, "zintercard", -3, [], .sortedSet, since: "7.0.0",
            "Count the members of the intersection of sorted sets",
            syntax: "key-count key [key ...] [LIMIT limit]", keys: .none, complexity: cost,
            from: .redis7Commands,
            check: { call throws(KVError) in
                _ = try call.inputKeys()
                _ = try call.countLimit()
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let keys = try call.inputKeys()
            let limit = try call.countLimit()
            let weights = Array(repeating: 1.0, count: keys.count)
            return try combine(.intersection, keys, weights: weights, .sum, for: call, in: keyspace)
                .count(upTo: limit, in: keyspace)
        }.using(KeySpec(.counted(1), .read)).loading(.combination).withCostlyLookups,
    ]

    private static let cost: StaticString =
        "O(N*log(N)) where N is the number of members of all sorted sets."

    private static func store(
        _ number: UInt16, _ name: StaticString, _ since: StaticString, _ summary: StaticString,
        syntax: StaticString,
        _ operation: Combination.Operation
    ) -> CommandSpec {
        .longWrite(
            number, name, -4, [.denyoom, .expands], .sortedSet, since: since, summary,
            syntax: syntax,
            complexity: cost,
            from: .collections,
            check: { call throws(KVError) in
                _ = call.next()
                _ = try ScoreOptions(&call, operation, answers: false)
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let target = call.next().bytes
            let options = try ScoreOptions(&call, operation, answers: false)
            let combination = try combine(
                operation, options.keys, weights: options.weights, options.aggregate, for: call,
                in: keyspace)
            return StoredCombination(target: target, combination: combination)
        }.withCostlyLookups
    }

    private static func combine(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, syntax: StaticString,
        _ operation: Combination.Operation
    ) -> CommandSpec {
        .read(
            number, name, -3, [], .sortedSet, since: "6.2.0", summary, syntax: syntax, keys: .none,
            complexity: cost, from: .collections,
            check: { call throws(KVError) in
                _ = try ScoreOptions(&call, operation, answers: true)
                return .values
            }
        ) { keyspace, call throws(KVError) in
            let options = try ScoreOptions(&call, operation, answers: true)
            let combination = try combine(
                operation, options.keys, weights: options.weights, options.aggregate, for: call,
                in: keyspace)
            return combination.answer(
                options.hasScores ? .both : .name, as: options.hasScores ? .pairs : nil,
                in: keyspace)
        }
    }
}

/// `numkeys key [key …] [WEIGHTS weight [weight …]] [AGGREGATE SUM | MIN | MAX | COUNT] [WITHSCORES]`
private struct ScoreOptions {
    let keys: [Key]
    private(set) var weights: [Double]
    private(set) var aggregate = Combination.Aggregate.sum
    private(set) var hasScores = false

    init(
        _ call: inout CommandCall, _ operation: Combination.Operation, answers: Bool
    ) throws(KVError) {
        keys = try call.inputKeys()
        weights = Array(repeating: 1, count: keys.count)
        while !call.isEmpty {
            if operation != .difference, call.take("WEIGHTS") {
                for index in keys.indices {
                    guard !call.isEmpty else { throw .syntax }
                    weights[index] = try call.double(
                        orElse: KVError("ERR weight value is not a float"))
                }
            } else if operation != .difference, call.take("AGGREGATE") {
                if call.take("SUM") {
                    aggregate = .sum
                } else if call.take("MIN") {
                    aggregate = .least
                } else if call.take("MAX") {
                    aggregate = .greatest
                } else if call.semantics.has(.redis8Options), call.take("COUNT") {
                    aggregate = .count
                } else {
                    throw .syntax
                }
            } else if answers, call.take("WITHSCORES") {
                hasScores = true
            } else {
                throw .syntax
            }
        }
    }
}

extension CommandCall {
    /// Takes `numkeys` and that many keys.
    fileprivate mutating func inputKeys() throws(KVError) -> [Key] {
        let number = try integer()
        guard number > 0 else {
            throw KVError("ERR at least 1 input key is needed for '\(command.name)' command")
        }
        var keys: [Key] = []
        while keys.count < number {
            guard !isEmpty else { throw .syntax }
            keys.append(key())
        }
        return keys
    }
}

extension SortedSetOperationCommands {
    fileprivate static func combine(
        _ operation: Combination.Operation, _ keys: [Key], weights: [Double],
        _ aggregate: Combination.Aggregate, for call: CommandCall, in keyspace: borrowing Keyspace
    ) throws(KVError) -> Combination {
        var inputs: [Combination.Input] = []
        for (key, weight) in zip(keys, weights) {
            let isSet =
                (keyspace.peek(key) ?? keyspace.lookups.guests?.entry(of: key))?.type == .set
            let elements = try keyspace.elements(of: key, isSet ? .set : .sortedSet)
            inputs.append(
                Combination.Input(
                    elements: elements, weight: weight, usesScores: aggregate != .count))
        }
        return try Combination(
            operation, of: inputs, as: .sortedSet, aggregate, for: call,
            keyspace.semantics(of: call),
            in: keyspace.allocator)
    }
}
