// SPDX-License-Identifier: Apache-2.0

enum StringCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            1, "get", 2, .fast, .string, since: "1.0.0", "Get the value of a key", syntax: "key",
            check: answersValues
        ) { value(of: $1.key(), in: $0) },
        .write(
            2, "set", -3, [.denyoom, .unlimited], .string, since: "1.0.0", "Set the value of a key",
            syntax: """
                key value [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET] \
                [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL]
                """,
            check: SetArguments.check
        ) { keyspace, call throws(KVError) in try set(&call, in: &keyspace) }
        .keyFlags("RW access update variable_flags")
        .requiring { $0.dropFirst(2).contains { $0.matches("GET") } ? .all : .write }
        .overwriting.notifying(variants: [.keptTTL: ["set"]])
        .loading(.oldStringIfRead),
        .write(
            3, "setnx", 3, [.denyoom, .fast, .unlimited], .string, since: "1.0.0",
            "Set the value of a key that does not exist", syntax: "key value"
        ) {
            let reply = set($1.key(), $1.next(), SetArguments(condition: .ifAbsent), in: &$0)
            return .integer(reply == .ok ? 1 : 0)
        }.keyFlags("OW insert").notifying("set").loading(.nothing),
        .write(
            4, "setex", 4, [.denyoom, .unlimited], .string, since: "2.0.0",
            "Set the value of a key and its time to live in seconds", syntax: "key seconds value",
            check: afterKey { call throws(KVError) in _ = try call.expiry(.seconds) }
        ) { keyspace, call throws(KVError) in try set(&call, expiresIn: .seconds, in: &keyspace) }
        .keyFlags(.overwrite).overwriting.notifying("set").loading(.nothing),
        .write(
            5, "psetex", 4, [.denyoom, .unlimited], .string, since: "2.6.0",
            "Set the value of a key and its time to live in milliseconds",
            syntax: "key milliseconds value",
            check: afterKey { call throws(KVError) in _ = try call.expiry(.milliseconds) }
        ) { keyspace, call throws(KVError) in
            try set(&call, expiresIn: .milliseconds, in: &keyspace)
        }.keyFlags(.overwrite).overwriting.notifying("set").loading(.nothing),
        .write(
            6, "getset", 3, [.denyoom, .fast], .string, since: "1.0.0",
            "Set the value of a key and return the old value", syntax: "key value",
            check: answersValues
        ) { set($1.key(), $1.next(), SetArguments(returnsOldValue: true), in: &$0) }
        .overwriting.notifying("set"),
        .write(
            29, "getdel", 2, .fast, .string, since: "6.2.0",
            "Get the value of a key and delete the key", syntax: "key", from: .scanAndGetDel,
            check: answersValues
        ) {
            let key = $1.key()
            guard let position = $0.find(key) else { return .null }
            guard position.entry.isString else { return .error(.wrongType) }
            let value = Keyspace.reply(position.entry)
            $0.remove(key, at: position)
            return value
        }.keyFlags(.take),
        .read(
            7, "mget", -2, .fast, .string, since: "1.0.0", "Get the values of keys",
            syntax: "key [key ...]", keys: .all,
            check: answersValues
        ) { keyspace, call throws(KVError) in try values(&call, in: keyspace) }.withTips(.byKey),
        .write(
            8, "mset", -3, [.denyoom, .unlimited], .string, since: "1.0.1",
            "Set the values of keys",
            syntax: "key value [key value ...]",
            keys: .pairs
        ) { keyspace, call throws(KVError) in
            while !call.isEmpty {
                let (key, value) = (call.key(), call.next())
                _ = keyspace.recordingChange(of: key, by: Change.Cause(call.command)) {
                    set(key, value, SetArguments(), in: &$0)
                }
            }
            return .ok
        }
        .keyFlags(.overwrite).overwriting
        .notifying("set")
        .loading(.nothing)
        .withTips(.byKey, .allSucceed),
        .write(
            9, "append", 3, [.denyoom, .fast], .string, since: "2.0.0",
            "Append to the value of a key", syntax: "key value"
        ) { keyspace, call throws(KVError) in try append(&call, in: &keyspace) }
        .keyFlags("RW insert"),
        .read(
            10, "strlen", 2, .fast, .string, since: "2.2.0",
            "Get the length of a key's value in bytes", syntax: "key"
        ) {
            guard let entry = $0.entry(of: $1.key()) else { return .reply(.integer(0)) }
            return .reply(
                entry.isString ? .integer(Int64(entry.valueLength)) : .error(.wrongType))
        }.keyFlags(.inspect).loading(.nothing),
        .write(
            11, "incr", 2, [.denyoom, .fast, .unlimited], .string, since: "1.0.0",
            "Add one to the number stored at a key", syntax: "key"
        ) { keyspace, call throws(KVError) in try increment(call.key(), by: 1, in: &keyspace) }
        .notifying("incrby"),
        .write(
            12, "decr", 2, [.denyoom, .fast, .unlimited], .string, since: "1.0.0",
            "Subtract one from the number stored at a key", syntax: "key"
        ) { keyspace, call throws(KVError) in try increment(call.key(), by: -1, in: &keyspace) }
        .notifying("incrby"),
        .write(
            13, "incrby", 3, [.denyoom, .fast, .unlimited], .string, since: "1.0.0",
            "Add to the number stored at a key", syntax: "key increment",
            check: afterKey { call throws(KVError) in _ = try call.integer() }
        ) { keyspace, call throws(KVError) in
            try increment(call.key(), by: call.integer(), in: &keyspace)
        },
        .write(
            14, "decrby", 3, [.denyoom, .fast, .unlimited], .string, since: "1.0.0",
            "Subtract from the number stored at a key", syntax: "key decrement",
            check: afterKey { call throws(KVError) in _ = try call.opposite() }
        ) { keyspace, call throws(KVError) in
            try increment(call.key(), by: call.opposite(), in: &keyspace)
        }.notifying("incrby"),
    ]
}

extension StringCommands {
    @inline(__always)
    fileprivate static func value(of key: Key, in keyspace: borrowing Keyspace) -> KVAnswer {
        guard let entry = keyspace.entry(of: key) else { return .reply(.null) }
        return entry.isString ? .value(entry.value) : .reply(.error(.wrongType))
    }

    fileprivate static func values(_ call: inout CommandCall, in keyspace: borrowing Keyspace)
        throws(KVError) -> KVAnswer
    {
        var answers: [KVAnswer] = []
        var size: ReplyBudget = ReplyBudget()
        while !call.isEmpty {
            guard let entry = keyspace.entry(of: call.key()), entry.isString else {
                answers.append(.reply(.null))
                continue
            }
            size.add(value: entry.valueLength)
            if size.isTooLarge(keyspace.semantics(of: call)) { throw .replyTooLarge }
            answers.append(.value(entry.value))
        }
        return .array(answers)
    }

    /// `SET key value [option …]`
    fileprivate static func set(_ call: inout CommandCall, in keyspace: inout Keyspace)
        throws(KVError) -> KVReply
    {
        let key = call.key()
        let value = call.next()
        if call.isEmpty { return set(key, value, SetArguments(), in: &keyspace) }
        var comparison: ValueCondition?
        let options = try SetArguments(&call, comparison: &comparison)
        if let comparison { return try set(key, value, options, if: comparison, in: &keyspace) }
        return set(key, value, options, in: &keyspace)
    }

    @inline(never)
    private static func set(
        _ key: Key, _ value: ByteView, _ options: SetArguments, if comparison: ValueCondition,
        in keyspace: inout Keyspace
    ) throws(KVError) -> KVReply {
        guard let entry = keyspace.find(key)?.entry else {
            return comparison.holdsForMissingKey ? set(key, value, options, in: &keyspace) : .null
        }
        // Redis accepts `NX` after a comparison, and checks it first.
        if options.condition == .ifAbsent { return set(key, value, options, in: &keyspace) }
        guard entry.isString else { throw .wrongType }
        if try comparison.holds(for: entry.value, in: keyspace) {
            return set(key, value, options, in: &keyspace)
        }
        return options.returnsOldValue ? Keyspace.reply(entry) : .null
    }

    fileprivate static func set(
        _ call: inout CommandCall, expiresIn unit: CommandCall.TimeUnit, in keyspace: inout Keyspace
    ) throws(KVError) -> KVReply {
        let key = call.key()
        let expiry = SetArguments.Expiry.at(try call.expiry(unit))
        return set(key, call.next(), SetArguments(expiry: expiry), in: &keyspace)
    }

    /// Redis' `setGenericCommand`.
    fileprivate static func set(
        _ key: Key, _ value: ByteView, _ options: SetArguments, in keyspace: inout Keyspace
    ) -> KVReply {
        let position = keyspace.find(key)
        if options.returnsOldValue, let entry = position?.entry, !entry.isString {
            return .error(.wrongType)
        }
        let old = options.returnsOldValue ? Keyspace.reply(position?.entry) : nil
        switch options.condition {
        case .always: break
        case .ifAbsent: guard position == nil else { return old ?? .null }
        case .ifPresent: guard position != nil else { return old ?? .null }
        }
        keyspace.store(key, at: position, value, expiry: options.expiry)
        return old ?? .ok
    }

    /// Redis' `incrDecrCommand`: a missing key counts as 0, a deadline stays.
    fileprivate static func increment(
        _ key: Key, by increment: Int64, in keyspace: inout Keyspace
    ) throws(KVError) -> KVReply {
        let position = keyspace.find(key)
        var number: Int64 = 0
        if let position {
            guard position.entry.isString else { throw .wrongType }
            guard let old = IntegerText.parse(position.entry.value) else { throw .notAnInteger }
            number = old
        }
        let (sum, isTooLarge) = number.addingReportingOverflow(increment)
        guard !isTooLarge else { throw .overflow }
        IntegerText(sum).withView { text in keyspace.store(key, at: position, text) }
        return .integer(sum)
    }

    /// Redis' `appendCommand`: a missing key counts as empty, a deadline stays.
    fileprivate static func append(_ call: inout CommandCall, in keyspace: inout Keyspace)
        throws(KVError) -> KVReply
    {
        let (key, bytes): (Key, ByteView) = (call.key(), call.next())
        let position = keyspace.find(key)
        guard position?.entry.isString ?? true else { throw .wrongType }
        let length = (position?.entry.valueLength ?? 0) + bytes.count
        guard length <= keyspace.semantics.maximumValueBytes else {
            throw .stringTooLong(Int64(length), keyspace.semantics)
        }
        let isDeferred: Bool = keyspace.defersWrite(
            to: key, position?.entry, from: length - bytes.count, bytes, for: call
        ) { { _, _ in .integer(Int64(length)) } }
        if isDeferred { return .null }
        keyspace.lookups.pass(bytes: bytes.count)
        keyspace.continueValue(of: key, at: position, with: bytes)
        return .integer(Int64(length))
    }
}

extension Keyspace {
    /// Gives a key a value, and removes, keeps or sets its TTL.
    @inline(__always)
    mutating func store(
        _ key: Key, at position: KeyTable.Position?, _ value: ByteView, expiry: SetArguments.Expiry
    ) {
        switch expiry {
        case .none: store(key, at: position, value, deadline: nil)
        case .keep:
            store(key, at: position, value)
            news.hint.variant = .keptTTL
        case .at(let deadline): store(key, at: position, value, deadline: deadline)
        }
    }
}

extension CommandCall {
    /// Takes the decrement argument, and returns its negation.
    fileprivate mutating func opposite() throws(KVError) -> Int64 {
        let number = try integer()
        // `Int64.min` cannot be negated.
        guard number != .min else { throw KVError("ERR decrement would overflow") }
        return -number
    }
}
