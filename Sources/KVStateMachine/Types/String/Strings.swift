// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension CommandSpec {
    static let strings: [CommandSpec] = [
        .read(
            1, "get", 2, .fast, .string, since: "1.0.0", "Get the value of a key", syntax: "key",
            check: answersValues
        ) { $0.value(of: $1.key()) },
        .write(
            2, "set", -3, .denyoom, .string, since: "1.0.0", "Set the value of a key",
            syntax: """
                key value [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET] \
                [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL]
                """,
            check: SetArguments.check
        ) { store, call throws(KVError) in try store.set(&call) },
        .write(
            3, "setnx", 3, [.denyoom, .fast], .string, since: "1.0.0",
            "Set the value of a key that does not exist", syntax: "key value"
        ) {
            let reply = $0.set($1.key(), $1.next(), SetArguments(condition: .ifAbsent))
            return .integer(reply == .ok ? 1 : 0)
        },
        .write(
            4, "setex", 4, .denyoom, .string, since: "2.0.0",
            "Set the value of a key and its time to live in seconds", syntax: "key seconds value",
            check: afterKey { call throws(KVError) in _ = try call.expiry(.seconds) }
        ) { store, call throws(KVError) in try store.set(&call, expiresIn: .seconds) },
        .write(
            5, "psetex", 4, .denyoom, .string, since: "2.6.0",
            "Set the value of a key and its time to live in milliseconds",
            syntax: "key milliseconds value",
            check: afterKey { call throws(KVError) in _ = try call.expiry(.milliseconds) }
        ) { store, call throws(KVError) in try store.set(&call, expiresIn: .milliseconds) },
        .write(
            6, "getset", 3, [.denyoom, .fast], .string, since: "1.0.0",
            "Set the value of a key and return the old value", syntax: "key value",
            check: answersValues
        ) { $0.set($1.key(), $1.next(), SetArguments(returnsOldValue: true)) },
        .write(
            29, "getdel", 2, .fast, .string, since: "6.2.0",
            "Get the value of a key and delete the key", syntax: "key", from: 2,
            check: answersValues
        ) {
            let key = $1.key()
            guard let position = $0.find(key) else { return .null }
            guard position.entry.isString else { return .error(.wrongType) }
            let value = KVStore.reply(position.entry)
            $0.remove(key, at: position)
            return value
        },
        .read(
            7, "mget", -2, .fast, .string, since: "1.0.0", "Get the values of keys",
            syntax: "key [key ...]", keys: .all,
            check: answersValues
        ) { store, call throws(KVError) in try store.values(&call) },
        .write(
            8, "mset", -3, .denyoom, .string, since: "1.0.1", "Set the values of keys",
            syntax: "key value [key value ...]",
            keys: .pairs
        ) { store, call throws(KVError) in
            while !call.isEmpty {
                let (key, value) = (call.key(), call.next())
                _ = try store.change(key, notedAs: call.command) {
                    $0.set(key, value, SetArguments())
                }
            }
            return .ok
        },
        .write(
            9, "append", 3, [.denyoom, .fast], .string, since: "2.0.0",
            "Append to the value of a key", syntax: "key value"
        ) { store, call throws(KVError) in try store.append(call.key(), call.next()) },
        .read(
            10, "strlen", 2, .fast, .string, since: "2.2.0",
            "Get the length of a key's value in bytes", syntax: "key"
        ) {
            guard let entry = $0.entry(of: $1.key()) else { return .reply(.integer(0)) }
            return .reply(
                entry.isString ? .integer(Int64(entry.valueLength)) : .error(.wrongType))
        },
        .write(
            11, "incr", 2, [.denyoom, .fast], .string, since: "1.0.0",
            "Add one to the number stored at a key", syntax: "key"
        ) { store, call throws(KVError) in try store.increment(call.key(), by: 1) },
        .write(
            12, "decr", 2, [.denyoom, .fast], .string, since: "1.0.0",
            "Subtract one from the number stored at a key", syntax: "key"
        ) { store, call throws(KVError) in try store.increment(call.key(), by: -1) },
        .write(
            13, "incrby", 3, [.denyoom, .fast], .string, since: "1.0.0",
            "Add to the number stored at a key", syntax: "key increment",
            check: afterKey { call throws(KVError) in _ = try call.integer() }
        ) { store, call throws(KVError) in try store.increment(call.key(), by: call.integer()) },
        .write(
            14, "decrby", 3, [.denyoom, .fast], .string, since: "1.0.0",
            "Subtract from the number stored at a key", syntax: "key decrement",
            check: afterKey { call throws(KVError) in _ = try call.opposite() }
        ) { store, call throws(KVError) in try store.increment(call.key(), by: call.opposite()) },
    ]
}

extension KVStore {
    @inline(__always)
    fileprivate func value(of key: Key) -> KVAnswer {
        guard let entry = entry(of: key) else { return .reply(.null) }
        return entry.isString ? .value(entry.value) : .reply(.error(.wrongType))
    }

    fileprivate func values(_ call: inout CommandCall) throws(KVError) -> KVAnswer {
        var answers: [KVAnswer] = []
        var bytes = 0
        while !call.isEmpty {
            guard let entry = entry(of: call.key()), entry.isString else {
                answers.append(.reply(.null))
                continue
            }
            bytes += entry.valueLength
            guard bytes <= Self.maximumReplyBytes else { throw .replyTooLarge }
            answers.append(.value(entry.value))
        }
        return .array(answers)
    }

    /// `SET key value [option …]`
    fileprivate mutating func set(_ call: inout CommandCall) throws(KVError) -> KVReply {
        let key = call.key()
        let value = call.next()
        if call.isEmpty { return set(key, value, SetArguments()) }
        var comparison: ValueCondition?
        let options = try SetArguments(&call, comparison: &comparison)
        if let comparison { return try set(key, value, options, if: comparison) }
        return set(key, value, options)
    }

    @inline(never)
    private mutating func set(
        _ key: Key, _ value: ByteView, _ options: SetArguments, if comparison: ValueCondition
    ) throws(KVError) -> KVReply {
        guard let entry = find(key)?.entry else {
            return comparison.holdsForMissingKey ? set(key, value, options) : .null
        }
        // Redis accepts `NX` after a comparison, and checks it first.
        if options.condition == .ifAbsent { return set(key, value, options) }
        guard entry.isString else { throw .wrongType }
        if try comparison.holds(for: entry.value, in: self) { return set(key, value, options) }
        return options.returnsOldValue ? Self.reply(entry) : .null
    }

    fileprivate mutating func set(
        _ call: inout CommandCall, expiresIn unit: CommandCall.TimeUnit
    ) throws(KVError) -> KVReply {
        let key = call.key()
        let expiry = SetArguments.Expiry.at(try call.expiry(unit))
        return set(key, call.next(), SetArguments(expiry: expiry))
    }

    /// Redis' `setGenericCommand`.
    fileprivate mutating func set(_ key: Key, _ value: ByteView, _ options: SetArguments) -> KVReply
    {
        let position = find(key)
        if options.returnsOldValue, let entry = position?.entry, !entry.isString {
            return .error(.wrongType)
        }
        let old = options.returnsOldValue ? Self.reply(position?.entry) : nil
        switch options.condition {
        case .always: break
        case .ifAbsent: guard position == nil else { return old ?? .null }
        case .ifPresent: guard position != nil else { return old ?? .null }
        }
        store(key, at: position, value, expiry: options.expiry)
        return old ?? .ok
    }

    /// Gives a key a value, and removes, keeps or sets its TTL.
    @inline(__always)
    mutating func store(
        _ key: Key, at position: KeyTable.Position?, _ value: ByteView, expiry: SetArguments.Expiry
    ) {
        switch expiry {
        case .none: store(key, at: position, value, deadline: nil)
        case .keep: store(key, at: position, value)
        case .at(let deadline): store(key, at: position, value, deadline: deadline)
        }
    }

    /// Redis' `incrDecrCommand`: a missing key counts as 0, a deadline stays.
    fileprivate mutating func increment(
        _ key: Key, by increment: Int64
    ) throws(KVError) -> KVReply {
        let position = find(key)
        var number: Int64 = 0
        if let position {
            guard position.entry.isString else { throw .wrongType }
            guard let old = IntegerText.parse(position.entry.value) else { throw .notAnInteger }
            number = old
        }
        let (sum, isTooLarge) = number.addingReportingOverflow(increment)
        guard !isTooLarge else { throw .overflow }
        IntegerText(sum).withView { text in store(key, at: position, text) }
        return .integer(sum)
    }

    /// Redis' `appendCommand`: a missing key counts as empty, a deadline stays.
    fileprivate mutating func append(_ key: Key, _ bytes: ByteView) throws(KVError) -> KVReply {
        let position = find(key)
        guard position?.entry.isString ?? true else { throw .wrongType }
        let length = (position?.entry.valueLength ?? 0) + bytes.count
        guard length <= Self.maximumValueBytes else {
            throw KVError("ERR string exceeds maximum allowed size (proto-max-bulk-len)")
        }
        lookups.pass(bytes: bytes.count)
        continueValue(of: key, at: position, with: bytes)
        return .integer(Int64(length))
    }
}

extension CommandCall {
    /// Takes the number that is to be subtracted, as the one to add.
    fileprivate mutating func opposite() throws(KVError) -> Int64 {
        let number = try integer()
        // The least number has none.
        guard number != .min else { throw KVError("ERR decrement would overflow") }
        return -number
    }
}
