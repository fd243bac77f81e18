// SPDX-License-Identifier: Apache-2.0

// The string commands that write only if a condition holds, and DIGEST, which gives the operand for such a condition.
enum ConditionalStringCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            450, "digest", 2, .fast, .string, since: "8.4.0", "Get the XXH3 hash of a key's value",
            syntax: "key", complexity: "O(N) where N is the length of the value.",
            from: .redis8Commands
        ) { keyspace, call throws(KVError) in
            guard let entry = keyspace.entry(of: call.key()) else { return .reply(.null) }
            guard entry.isString else { throw .wrongType }
            return .reply(.bytes(keyspace.hexDigest(of: entry.value)))
        }.loading(.wholeKeys),
        .write(
            451, "delex", -2, .fast, .string, since: "8.4.0",
            "Delete a key if its value or its digest meets a condition",
            syntax: "key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]",
            complexity: "O(N) where N is the length of the value.", from: .redis8Commands,
            check: afterKey { call throws(KVError) in try call.checkConditionCount() }
        ) { keyspace, call throws(KVError) in try deleteConditionally(&call, in: &keyspace) }
        .keyFlags("RW delete variable_flags"),
        .write(
            452, "delifeq", 3, .fast, .string, since: "9.0.0",
            "Delete a key if it has a given value",
            syntax: "key value", complexity: "O(N) where N is the length of the value.",
            from: .redis8Commands
        ) { keyspace, call throws(KVError) in
            let key: Key = call.key()
            guard let position = keyspace.find(key) else { return .integer(0) }
            guard position.entry.isString else { throw .wrongType }
            guard position.entry.value == call.next() else { return .integer(0) }
            keyspace.remove(key, at: position)
            return .integer(1)
        }.keyFlags("RM delete"),
        .longWrite(
            453, "msetex", -4, [.denyoom, .movablekeys], .string, since: "8.4.0",
            "Set the values of keys, with one time to live for all",
            syntax: """
                key-count key value [key value ...] [NX | XX] [EX seconds | PX milliseconds \
                | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL]
                """, keys: .none, complexity: "O(N) where N is the number of keys.",
            from: .redis8Commands,
            check: { call throws(KVError) in
                _ = try call.countedPairs()
                return .small
            }
        ) { _, call throws(KVError) in
            let (pairs, options) = try call.countedPairs()
            return PairWrites(KeptArguments(pairs), options)
        }
        .using(KeySpec(.counted(1, step: 2), .overwrite))
        .overwriting.notifying("set")
        .notifying(variants: [.keptTTL: ["set"], .setTTL: ["expire", "set"]])
        .loading(.nothing)
        .withTips(.byKey, .allSucceed),
    ]
}

extension CommandCall {
    fileprivate func checkConditionCount() throws(KVError) {
        guard isEmpty || has(2) && !has(3) else { throw .wrongArity(command) }
    }

    /// Takes the arguments of `MSETEX`.
    /// - Returns: A call that has only the keys and values, and the options that follow them.
    fileprivate mutating func countedPairs() throws(KVError) -> (CommandCall, SetArguments) {
        guard let count = IntegerText.parse(next()), count > 0, count <= Int32.max else {
            throw KVError("ERR invalid numkeys value")
        }
        let start: Int = position
        for _ in 0..<count {
            guard has(2) else { throw KVError("ERR wrong number of key-value pairs") }
            guard next().count <= KVStore.maximumKeyBytes else {
                throw .tooLarge(limit: KVStore.maximumKeyBytes)
            }
            _ = next()
        }
        let pairs = CommandCall(command, arguments[start..<position], now: now)
        var comparison: ValueCondition?
        let options = try SetArguments(&self, comparison: &comparison)
        guard !options.returnsOldValue, comparison == nil else { throw .syntax }
        return (pairs, options)
    }
}

extension ConditionalStringCommands {
    /// `DELEX`. As in Redis, the condition is examined only if the key exists.
    fileprivate static func deleteConditionally(
        _ call: inout CommandCall, in keyspace: inout Keyspace
    ) throws(KVError)
        -> KVReply
    {
        let key: Key = call.key()
        try call.checkConditionCount()
        guard let position = keyspace.find(key) else { return .integer(0) }
        if !call.isEmpty {
            guard position.entry.isString else {
                throw KVError("ERR Key should be of string type if conditions are specified")
            }
            guard let kind = call.takeConditionKind() else {
                throw KVError("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
            }
            let condition = ValueCondition(kind: kind, operand: call.next())
            guard try condition.holds(for: position.entry.value, in: keyspace) else {
                return .integer(0)
            }
        }
        keyspace.remove(key, at: position)
        return .integer(1)
    }
}

/// `MSETNX` and `MSETEX`: checks the condition for all keys, and then sets all of them.
struct PairWrites: LongWork {
    private var pairs: KeptArguments
    private let options: SetArguments
    private var isChecked: Bool

    init(_ pairs: KeptArguments, _ options: SetArguments) {
        self.pairs = pairs
        self.options = options
        isChecked = options.condition == .always
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        let options: SetArguments = options
        if !isChecked {
            let isRefused: Bool = pairs.take { call in
                while steps > 0, !call.isEmpty {
                    steps -= 1
                    let exists: Bool = keyspace.find(call.key()) != nil
                    if exists != (options.condition == .ifPresent) { return true }
                    _ = call.next()
                }
                return false
            }
            if isRefused { return .integer(0) }
            guard pairs.isEmpty else { return nil }
            isChecked = true
            pairs.rewind()
        }
        pairs.take { call in
            while steps > 0, !call.isEmpty {
                let (key, value) = (call.key(), call.next())
                steps -= 1 + value.count / CommandCall.bytesPerStep
                keyspace.recordingChange(of: key, by: Change.Cause(call.command)) {
                    $0.store(key, at: $0.find(key), value, expiry: options.expiry)
                    if case .at = options.expiry { $0.news.hint.variant = .setTTL }
                }
            }
        }
        return pairs.isEmpty ? .integer(1) : nil
    }
}
