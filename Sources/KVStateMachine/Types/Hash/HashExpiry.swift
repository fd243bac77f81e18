// SPDX-License-Identifier: Apache-2.0

enum FieldExpiryCommands: CommandFamily {
    static let all: [CommandSpec] = [
        update(
            420, "hexpire", -6, .expire(.seconds), "Set the time to live of hash fields in seconds",
            syntax: "key seconds [NX | XX | GT | LT] FIELDS field-count field [field ...]"
        ).keyFlags("RW update").loading(.fieldsClause()),
        update(
            421, "hpexpire", -6, .expire(.milliseconds),
            "Set the time to live of hash fields in milliseconds",
            syntax: "key milliseconds [NX | XX | GT | LT] FIELDS field-count field [field ...]"
        ).keyFlags("RW update").loading(.fieldsClause()),
        update(
            422, "hexpireat", -6, .expire(.unixSeconds),
            "Set the Unix time in seconds at which hash fields expire",
            syntax: "key unix-seconds [NX | XX | GT | LT] FIELDS field-count field [field ...]"
        ).keyFlags("RW update").loading(.fieldsClause()),
        update(
            423, "hpexpireat", -6, .expire(.unixMilliseconds),
            "Set the Unix time in milliseconds at which hash fields expire",
            syntax: "key unix-milliseconds [NX | XX | GT | LT] FIELDS field-count field [field ...]"
        ).keyFlags("RW update").loading(.fieldsClause()),
        expiry(424, "httl", .seconds, "Get the time to live of hash fields in seconds").withTips(
            .varies),
        expiry(425, "hpttl", .milliseconds, "Get the time to live of hash fields in milliseconds")
            .withTips(.varies),
        expiry(
            426, "hexpiretime", .unixSeconds,
            "Get the Unix time in seconds at which hash fields expire"),
        expiry(
            427, "hpexpiretime", .unixMilliseconds,
            "Get the Unix time in milliseconds at which hash fields expire"),
        update(
            428, "hpersist", -5, .persist, "Remove the time to live of hash fields",
            syntax: "key FIELDS field-count field [field ...]"
        ).keyFlags("RW update").loading(.fieldsClause()),
        update(
            429, "hgetex", -5, .getAndExpire, since: "8.0.0",
            "Get the values of hash fields and change their time to live",
            syntax: """
                key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | PERSIST] \
                FIELDS field-count field [field ...]
                """
        ).loading(.fieldsClause()),
        update(
            430, "hsetex", -6, .set, since: "8.0.0", "Set hash fields and their time to live",
            syntax: """
                key [NX | XX] [FNX | FXX] \
                [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL] \
                FIELDS field-count field value [field value ...]
                """
        )
        .keyFlags("RW update")
        .notifying("hset")
        .loading(.fieldsClause(hasValues: true)),
        update(
            431, "hgetdel", -5, .getAndDelete, since: "8.0.0",
            "Get the values of hash fields and delete the fields",
            syntax: "key FIELDS field-count field [field ...]"
        ).keyFlags(.take).loading(.fieldsClause()),
    ]

    private static var perField: StaticString { "O(N) where N is the number of fields named." }

    private static func checkFields(of operation: FieldRequest.Operation) -> Check {
        { call throws(KVError) in
            _ = call.next()
            let count: Int = try FieldRequest(operation, &call).fieldCount
            return operation.returnsValues ? .elements(count) : .small
        }
    }

    private static func update(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ operation: FieldRequest.Operation,
        since: StaticString = "7.4.0", _ summary: StaticString, syntax: StaticString
    ) -> CommandSpec {
        let first: [String] = operation == .set ? ["hset"] : []
        return .longWrite(
            number, name, arity, operation == .set ? [.denyoom, .fast] : .fast, .hash, since: since,
            summary, syntax: syntax, complexity: perField, from: .redis8Commands,
            check: checkFields(of: operation)
        ) { keyspace, call throws(KVError) in
            try FieldUpdate.begin(operation, &call, on: &keyspace)
        }.notifying(variants: [
            .setTTL: first + ["hexpire"], .removedTTL: first + ["hpersist"],
            .deletedFields: first + ["hdel"],
        ])
    }

    private static func expiry(
        _ number: UInt16, _ name: StaticString, _ unit: CommandCall.TimeUnit,
        _ summary: StaticString
    ) -> CommandSpec {
        .read(
            number, name, -5, .fast, .hash, since: "7.4.0", summary,
            syntax: "key FIELDS field-count field [field ...]", complexity: perField,
            from: .redis8Commands, check: checkFields(of: .read)
        ) { keyspace, call throws(KVError) in try fieldExpiries(&call, in: unit, in: keyspace) }
    }
}

extension FieldExpiryCommands {
    /// `HTTL`, `HPTTL`, `HEXPIRETIME`, `HPEXPIRETIME`: -2 for a missing field, -1 for one without a TTL. Seconds are rounded up.
    fileprivate static func fieldExpiries(
        _ call: inout CommandCall, in unit: CommandCall.TimeUnit, in keyspace: borrowing Keyspace
    ) throws(KVError) -> KVAnswer {
        let key: Key = call.key()
        let count: Int = try FieldRequest(.read, &call).fieldCount
        let fields: HashFields = try keyspace.fields(of: key)
        let start: Int64 =
            unit == .seconds || unit == .milliseconds ? call.now : keyspace.clock.lead
        let factor: Int64 = unit == .seconds || unit == .unixSeconds ? 1000 : 1
        var names: KeptArguments = KeptArguments(call)
        var replies: [KVReply] = []
        replies.reserveCapacity(min(count, 1024))
        return .inParts(in: keyspace) { _, steps in
            names.take { call in
                while steps > 0, !call.isEmpty {
                    let name: ByteView = call.next()
                    steps -= 4 + 4 * name.count / Semantics.bytesPerStep
                    let field: (exists: Bool, deadline: Int64?) = fields.expiry(of: name)
                    let time: Int64? = field.deadline.map { deadline in
                        let milliseconds: Int64 = max(0, deadline.shifted(by: -start))
                        return milliseconds / factor + (milliseconds % factor > 0 ? 1 : 0)
                    }
                    replies.append(.integer(time ?? (field.exists ? -1 : -2)))
                }
            }
            return names.isEmpty ? .reply(.array(replies)) : nil
        } isReady: { keyspace, steps in
            keyspace.prepareSlice(reading: fields.persistent) {
                var next: KeptArguments = names
                next.take { call in
                    for _ in 0...steps / 4 where !call.isEmpty {
                        _ = fields.expiry(of: call.next())
                    }
                }
            }
        }
    }
}
