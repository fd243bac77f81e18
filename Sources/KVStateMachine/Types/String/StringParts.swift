// SPDX-License-Identifier: Apache-2.0

// Further string commands: `GETRANGE`, `SUBSTR`, `SETRANGE`, `GETEX`, `MSETNX` and `INCRBYFLOAT`.
enum StringPartCommands: CommandFamily {
    static let all: [CommandSpec] = [
        getRange(160, "getrange", since: "2.4.0"),
        getRange(161, "substr", since: "1.0.0"),
        .write(
            162, "setrange", 4, [.denyoom, .expands], .string, since: "2.2.0",
            "Overwrite a part of a key's value", syntax: "key offset value",
            complexity: "O(N) where N is the length of what is written, or of a value that grows.",
            from: .collections, check: afterKey { call throws(KVError) in _ = try call.offset() }
        ) { keyspace, call throws(KVError) in try setRange(&call, in: &keyspace) }.keyFlags(
            "RW update"),
        .write(
            163, "getex", -2, .fast, .string, since: "6.2.0",
            "Get the value of a key and set its time to live",
            syntax: """
                key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds \
                | PERSIST]
                """, from: .collections,
            check: { call throws(KVError) in
                _ = call.next()
                _ = try SetArguments.Expiry(ofGet: &call)
                return .values
            }
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let expiry = try SetArguments.Expiry(ofGet: &call)
            guard let position = keyspace.find(key) else { return .null }
            guard position.entry.isString else { throw .wrongType }
            let value = Keyspace.reply(position.entry)
            switch expiry {
            case .keep: break
            case .none:
                if position.entry.hasDeadline {
                    keyspace.setDeadline(of: key, at: position, to: nil)
                }
            case .at(let deadline) where deadline <= keyspace.now:
                keyspace.remove(key, at: position)
            case .at(let deadline): keyspace.setDeadline(of: key, at: position, to: deadline)
            }
            return value
        }.notifying("persist", withTTL: "expire", as: .generic),
        .longWrite(
            164, "msetnx", -3, .denyoom, .string, since: "1.0.1",
            "Set the values of keys if none of them exists", syntax: "key value [key value ...]",
            keys: .pairsTogether,
            complexity: "O(N) where N is the number of keys.", from: .collections
        ) { PairWrites(KeptArguments($1), SetArguments(condition: .ifAbsent)) }
        .pausingBetweenArguments.keyFlags("OW insert").overwriting.notifying("set").loading(
            .nothing),
        .write(
            165, "incrbyfloat", 3, [.denyoom, .fast, .expands, .unlimited], .string, since: "2.6.0",
            "Add to the decimal number stored at a key", syntax: "key increment",
            from: .collections,
            check: afterKey { call throws(KVError) in _ = try call.decimal() }
        ) { keyspace, call throws(KVError) in
            let (key, increment) = (call.key(), try call.decimal())
            let position = keyspace.find(key)
            var sum = increment
            if let entry = position?.entry {
                guard entry.isString else { throw .wrongType }
                guard let old = DecimalNumber(entry.value) else {
                    guard call.semantics.has(.redis8Replies), entry.value.isInfinity else {
                        throw .notAFloat
                    }
                    throw .infiniteSum
                }
                sum = old + increment
            }
            let text: [UInt8] = try sum.storedText(for: call)
            unsafe text.withUnsafeBytes { unsafe keyspace.store(key, at: position, ByteView($0)) }
            return .bytes(text)
        },
    ]

    private static func getRange(
        _ number: UInt16, _ name: StaticString, since: StaticString
    ) -> CommandSpec {
        .read(
            number, name, 4, [], .string, since: since, "Get a part of a key's value",
            syntax: "key start end",
            complexity: "O(N) where N is the length of that part.", from: .collections,
            check: { call throws(KVError) in
                _ = call.next()
                (_, _) = (try call.integer(), try call.integer())
                return .values
            }
        ) { keyspace, call throws(KVError) in
            let (key, start, stop) = (call.key(), try call.integer(), try call.integer())
            guard let entry = keyspace.entry(of: key) else { return .reply(.bytes([])) }
            guard entry.isString else { throw .wrongType }
            return .value(entry.value[entry.value.range(from: start, through: stop)])
        }
    }
}

extension CommandCall {
    fileprivate mutating func offset() throws(KVError) -> Int {
        let offset = try integer()
        guard offset >= 0 else { throw KVError("ERR offset is out of range") }
        return Int(offset)
    }
}

extension ByteView {
    /// Resolves a client's inclusive byte range, where −1 is the last byte, and clamps it to the string.
    fileprivate func range(from start: Int64, through stop: Int64) -> Range<Int> {
        let count = Int64(self.count)
        if start < 0, stop < 0, start > stop { return 0..<0 }
        let first = max(0, start < 0 ? start &+ count : start)
        let last = min(count - 1, max(0, stop < 0 ? stop &+ count : stop))
        return first <= last ? Int(first)..<Int(last) + 1 : 0..<0
    }
}

extension StringPartCommands {
    /// `SETRANGE key offset value`
    fileprivate static func setRange(_ call: inout CommandCall, in keyspace: inout Keyspace)
        throws(KVError) -> KVReply
    {
        let (key, offset, bytes) = (call.key(), try call.offset(), call.next())
        let position = keyspace.find(key)
        guard position?.entry.isString ?? true else { throw .wrongType }
        let length = position?.entry.valueLength ?? 0
        guard bytes.count > 0 else { return .integer(Int64(length)) }
        guard offset <= keyspace.semantics.maximumValueBytes - bytes.count else {
            throw .stringTooLong(Int64(offset) &+ Int64(bytes.count), keyspace.semantics)
        }
        let newLength: Int64 = Int64(max(length, offset + bytes.count))
        let isDeferred: Bool = keyspace.defersWrite(
            to: key, position?.entry, from: offset, bytes, for: call
        ) { { _, _ in .integer(newLength) } }
        if !isDeferred { keyspace.overwrite(key, from: offset, with: bytes) }
        return .integer(newLength)
    }
}

extension Keyspace {
    /// Overwrites a part of a key's string, after padding the string with zeros if it is too short.
    ///
    /// The caller must check that the new length is within the limit.
    /// - Complexity: O(bytes), or O(n) for a string of n bytes that grows or whose old contents are still in use.
    mutating func overwrite(_ key: Key, from offset: Int, with bytes: ByteView) {
        let position = find(key)
        let missing = offset + bytes.count - (position?.entry.valueLength ?? 0)
        if missing > 0 || position == nil {
            lookups.pass(bytes: missing)
            unsafe [UInt8](repeating: 0, count: missing).withUnsafeBytes {
                continueValue(of: key, at: position, with: unsafe ByteView($0))
            }
        }
        guard bytes.count > 0, let position = find(key) else { return }
        overwriteValue(of: key, at: position, from: offset, with: bytes)
    }
}
