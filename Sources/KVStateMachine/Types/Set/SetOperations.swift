// SPDX-License-Identifier: Apache-2.0

enum SetOperationCommands: CommandFamily {
    static let all: [CommandSpec] = [
        combine(90, "sinter", "Get the intersection of sets", .intersection).loading(.combination)
            .withCostlyLookups
            .withTips(.unordered),
        combine(91, "sunion", "Get the union of sets", .union).loading(.combination)
            .withCostlyLookups.withTips(
                .unordered),
        combine(
            92, "sdiff", "Get the difference between the first set and the others",
            .difference
        ).loading(.combination).withCostlyLookups.withTips(.unordered),
        store(93, "sinterstore", "Store the intersection of sets", .intersection)
            .using(.at(1, .overwrite), .from(2, .read))
            .overwriting.notifying(onRemoval: .del)
            .loading(.combination),
        store(94, "sunionstore", "Store the union of sets", .union)
            .using(.at(1, .overwrite), .from(2, .read))
            .overwriting.notifying(onRemoval: .del)
            .loading(.combination),
        store(
            95, "sdiffstore", "Store the difference between the first set and the others",
            .difference
        )
        .using(.at(1, .overwrite), .from(2, .read))
        .overwriting.notifying(onRemoval: .del)
        .loading(.combination),
        .read(
            96, "sintercard", -3, [], .set, since: "7.0.0",
            "Count the members of the intersection of sets",
            syntax: "key-count key [key ...] [LIMIT limit]", keys: .none, complexity: cost,
            from: .collections,
            check: { call throws(KVError) in
                _ = try call.countedKeys()
                _ = try call.countLimit()
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let (keys, limit) = (try call.countedKeys(), try call.countLimit())
            return try combine(.intersection, sets: keys, for: call, in: keyspace)
                .count(upTo: limit, in: keyspace)
        }.using(KeySpec(.counted(1), .read)).loading(.combination).withCostlyLookups,
    ]

    private static let cost: StaticString = "O(N) where N is the number of members of all sets."

    private static func combine(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString,
        _ operation: Combination.Operation
    ) -> CommandSpec {
        .read(
            number, name, -2, [], .set, since: "1.0.0", summary, syntax: "key [key ...]",
            keys: .together,
            complexity: cost, from: .collections, check: answersValues
        ) { keyspace, call throws(KVError) in
            let keys = call.keys()
            return try combine(operation, sets: keys, for: call, in: keyspace)
                .answer(.name, as: .set, in: keyspace)
        }
    }

    private static func store(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString,
        _ operation: Combination.Operation
    ) -> CommandSpec {
        .longWrite(
            number, name, -3, [.denyoom, .expands], .set, since: "1.0.0", summary,
            syntax: "destination key [key ...]", keys: .together,
            complexity: cost, from: .collections
        ) { keyspace, call throws(KVError) in
            let (target, keys) = (call.next().bytes, call.keys())
            return StoredCombination(
                target: target,
                combination: try combine(operation, sets: keys, for: call, in: keyspace))
        }
    }
}

extension SetOperationCommands {
    fileprivate static func combine(
        _ operation: Combination.Operation, sets keys: [Key], for call: CommandCall,
        in keyspace: borrowing Keyspace
    ) throws(KVError) -> Combination {
        var inputs: [Combination.Input] = []
        var seen: Set<[UInt8]> = []
        for (place, key) in keys.enumerated() {
            // A repeated key does not change the result, so skip it to save time. The first key is not recorded as
            // seen, because a difference must still subtract it if it is named again.
            if keys.count > 8, place > 0, !seen.insert(key.bytes.bytes).inserted { continue }
            inputs.append(Combination.Input(elements: try keyspace.elements(of: key, .set)))
        }
        return try Combination(
            operation, of: inputs, as: .set, for: call, keyspace.semantics(of: call),
            in: keyspace.allocator)
    }
}
