// SPDX-License-Identifier: Apache-2.0

enum HashCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            40, "hset", -4, [.denyoom, .fast, .unlimited], .hash, since: "2.0.0",
            "Set fields of a hash",
            syntax: "key field value [field value ...]", keys: .elements(of: 2), from: .collections,
            check: checkFields
        ) { keyspace, call throws(KVError) in .integer(try setFields(&call, in: &keyspace)) }
        .keyFlags("RW update").loading(.hashFields(hasValues: true)),
        .read(
            41, "hget", 3, .fast, .hash, since: "2.0.0", "Get the value of a field of a hash",
            syntax: "key field",
            from: .collections, check: answersElement
        ) { keyspace, call throws(KVError) in
            try keyspace.fields(of: call.key()).value(of: call.next())
        },
        .write(
            42, "hdel", -3, [.fast, .unlimited], .hash, since: "2.0.0", "Delete fields of a hash",
            syntax: "key field [field ...]",
            keys: .elements(of: 1), from: .collections
        ) { keyspace, call throws(KVError) in
            try keyspace.changeHash(call.key()) { hash throws(KVError) in
                var removed: Int64 = 0
                while !call.isEmpty { removed += hash.remove(call.next()) ? 1 : 0 }
                return .integer(removed)
            }
        }.keyFlags("RW delete").loading(.hashFields(hasValues: false)),
        .read(
            43, "hmget", -3, .fast, .hash, since: "2.0.0", "Get the values of fields of a hash",
            syntax: "key field [field ...]",
            keys: .elements(of: 1), from: .collections, check: answersSome
        ) { keyspace, call throws(KVError) in
            let fields: HashFields = try keyspace.fields(of: call.key())
            var answers: [KVAnswer] = []
            var size: ReplyBudget = ReplyBudget()
            while !call.isEmpty {
                let answer = fields.value(of: call.next())
                size.add(value: answer.valueBytes)
                if size.isTooLarge(keyspace.semantics(of: call)) { throw .replyTooLarge }
                answers.append(answer)
            }
            return .array(answers)
        },
        .write(
            44, "hmset", -4, [.denyoom, .fast, .unlimited], .hash, since: "2.0.0",
            "Set fields of a hash",
            syntax: "key field value [field value ...]", keys: .elements(of: 2), from: .collections,
            check: checkFields
        ) { keyspace, call throws(KVError) in
            _ = try setFields(&call, in: &keyspace)
            return .ok
        }
        .keyFlags("RW update")
        .notifying("hset")
        .loading(.hashFields(hasValues: true)),
        all(45, "hgetall", "Get all fields of a hash with their values", .both, as: .map).withTips(
            .unordered),
        .read(
            46, "hexists", 3, .fast, .hash, since: "2.0.0", "Check whether a hash has a field",
            syntax: "key field",
            from: .collections
        ) { keyspace, call throws(KVError) in
            let found = try keyspace.fields(of: call.key()).find(call.next())
            return .reply(.integer(found == nil ? 0 : 1))
        }.keyFlags(.inspect),
        .read(
            47, "hlen", 2, .fast, .hash, since: "2.0.0", "Get the number of fields of a hash",
            syntax: "key",
            from: .collections
        ) { keyspace, call throws(KVError) in
            .reply(.integer(Int64(try keyspace.fields(of: call.key()).count)))
        }.keyFlags(.inspect),
        all(48, "hkeys", "Get all fields of a hash", .name).withTips(.unordered),
        all(49, "hvals", "Get all values of a hash", .value).withTips(.unordered),
        .write(
            50, "hincrby", 4, [.denyoom, .fast, .unlimited], .hash, since: "2.0.0",
            "Add to the number stored at a field of a hash", syntax: "key field increment",
            from: .collections,
            check: afterField { call throws(KVError) in _ = try call.integer() }
        ) { keyspace, call throws(KVError) in try incrementField(&call, in: &keyspace) }.loading(
            .hashFields(hasValues: true)),
        .write(
            51, "hincrbyfloat", 4, [.denyoom, .fast, .expands, .unlimited], .hash, since: "2.6.0",
            "Add to the decimal number stored at a field of a hash", syntax: "key field increment",
            from: .collections,
            check: afterField { call throws(KVError) in _ = try call.decimal() }
        ) { keyspace, call throws(KVError) in try incrementFieldByDecimal(&call, in: &keyspace) }
        .loading(.hashFields(hasValues: true)),
        .write(
            52, "hsetnx", 4, [.denyoom, .fast, .unlimited], .hash, since: "2.0.0",
            "Set a field of a hash if it does not exist", syntax: "key field value",
            from: .collections
        ) { keyspace, call throws(KVError) in
            let (key, field, value) = (call.key(), call.next(), call.next())
            return try keyspace.changeHash(key) { hash throws(KVError) in
                guard hash.find(field) == nil else { return .integer(0) }
                hash.set(field, value)
                return .integer(1)
            }
        }
        .keyFlags("RW insert")
        .notifying("hset")
        .loading(.hashFields(hasValues: true)),
        .read(
            53, "hstrlen", 3, .fast, .hash, since: "3.2.0",
            "Get the length of a field's value in bytes", syntax: "key field", from: .collections
        ) { keyspace, call throws(KVError) in
            let found = try keyspace.fields(of: call.key()).find(call.next())
            return .reply(.integer(Int64(found?.value.count ?? 0)))
        }.keyFlags(.inspect),
        .read(
            54, "hscan", -3, [], .hash, since: "2.8.0",
            "Iterate over the fields of a hash with a cursor",
            syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
            complexity: "O(N) where N is the number of fields asked for.", from: .collections,
            check: ScanOptions.checkFields
        ) { keyspace, call throws(KVError) in try HashScan.answer(&call, in: keyspace) }.withTips(
            .varies),
        .read(
            55, "hrandfield", -2, [], .hash, since: "6.2.0", "Get random fields of a hash",
            syntax: "key [count [WITHVALUES]]",
            complexity: "O(N) where N is the number of fields asked for.", from: .collections,
            check: RandomOptions.check
        ) { keyspace, call throws(KVError) in try RandomElements.choose(&call, .hash, in: keyspace)
        }.withTips(.varies).withCostlyLookups,
    ]

    /// The check for a command whose reply has one element for each argument after the key.
    static let answersSome: Check = { call in .elements(max(1, call.count - 1)) }

    private static let checkFields: Check = { call throws(KVError) in
        _ = call.next()
        while !call.isEmpty { _ = try call.pair() }
        return .small
    }

    /// Returns a check that skips the key and the field, and calls `take` to parse the remaining arguments.
    private static func afterField(
        _ take: @escaping @Sendable (inout CommandCall) throws(KVError) -> Void
    ) -> Check {
        afterKey { call throws(KVError) in
            _ = call.next()
            try take(&call)
        }
    }

    private static func all(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, _ part: ElementAnswer.Part,
        as grouping: KVGrouping? = nil
    ) -> CommandSpec {
        .read(
            number, name, 2, [], .hash, since: "2.0.0", summary, syntax: "key",
            complexity: "O(N) where N is the number of fields.", from: .collections,
            check: answersValues
        ) { keyspace, call throws(KVError) in
            let fields: HashFields = try keyspace.fields(of: call.key())
            return .elements(
                ElementAnswer(fields.persistent, part, as: grouping, expiring: fields.expiring))
        }
    }
}

extension HashFields {
    fileprivate func value(of field: ByteView) -> KVAnswer {
        find(field).map { .value($0.value) } ?? .reply(.null)
    }
}

extension HashCommands {
    /// - Returns: How many fields are new.
    fileprivate static func setFields(_ call: inout CommandCall, in keyspace: inout Keyspace)
        throws(KVError) -> Int64
    {
        try keyspace.changeHash(call.key()) { hash throws(KVError) in
            var added: Int64 = 0
            while !call.isEmpty {
                let (field, value) = try call.pair()
                if hash.set(field, value) { added += 1 }
            }
            return added
        }
    }

    /// `HINCRBY key field increment`
    fileprivate static func incrementField(_ call: inout CommandCall, in keyspace: inout Keyspace)
        throws(KVError) -> KVReply
    {
        let (key, field, increment) = (call.key(), call.next(), try call.integer())
        return try keyspace.changeHash(key) { hash throws(KVError) in
            var number: Int64 = 0
            let old: HashField? = hash.find(field)
            if let old {
                guard let value = IntegerText.parse(old.value) else {
                    throw KVError("ERR hash value is not an integer")
                }
                number = value
            }
            let (sum, isTooLarge) = number.addingReportingOverflow(increment)
            guard !isTooLarge else { throw .overflow }
            IntegerText(sum).withView { _ = hash.set(field, $0, deadline: old?.deadline) }
            return .integer(sum)
        }
    }

    /// `HINCRBYFLOAT key field increment`
    fileprivate static func incrementFieldByDecimal(
        _ call: inout CommandCall, in keyspace: inout Keyspace
    ) throws(KVError) -> KVReply {
        let (key, field, increment) = (call.key(), call.next(), try call.decimal())
        return try keyspace.changeHash(key) { hash throws(KVError) in
            var sum = increment
            let old: HashField? = hash.find(field)
            if let old {
                guard let number = DecimalNumber(old.value) else {
                    if call.semantics.has(.boundaryFixes), old.value.isInfinity {
                        throw .infiniteSum
                    }
                    throw KVError("ERR hash value is not a float")
                }
                sum = number + increment
            }
            let text: [UInt8] = try sum.storedText(for: call)
            unsafe text.withUnsafeBytes {
                _ = unsafe hash.set(field, ByteView($0), deadline: old?.deadline)
            }
            return .bytes(text)
        }
    }
}

extension Keyspace {
    /// Removes the members that follow the key in the call, and replies with the number removed.
    mutating func removeElements(
        _ call: inout CommandCall, _ type: DataType
    ) throws(KVError) -> KVReply {
        try change(call.key(), type) { tree throws(KVError) in
            var removed: Int64 = 0
            while !call.isEmpty { removed += tree.remove(call.next()) ? 1 : 0 }
            return .integer(removed)
        }
    }
}
