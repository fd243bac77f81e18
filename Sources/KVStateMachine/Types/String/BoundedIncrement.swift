// SPDX-License-Identifier: Apache-2.0

enum BoundedIncrementCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            454, "increx", -2, [.denyoom, .fast, .expands], .string, since: "8.8.0",
            "Add to the number stored at a key within bounds, and set its time to live",
            syntax: """
                key [BYFLOAT increment | BYINT increment] [SATURATE] [LBOUND lower] [UBOUND upper] \
                [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | PERSIST] [ENX]
                """, from: .redis8Commands,
            check: afterKey { call throws(KVError) in _ = try BoundedIncrement(&call) }
        ) { keyspace, call throws(KVError) in
            let key: Key = call.key()
            return try BoundedIncrement(&call).apply(to: key, in: &keyspace)
        }.notifying("incrby")
            .notifying(variants: [
                .setTTL: ["incrby", "expire"], .removedTTL: ["incrby", "persist"],
                .standard.byFloat: ["incrbyfloat"], .setTTL.byFloat: ["incrbyfloat", "expire"],
                .removedTTL.byFloat: ["incrbyfloat", "persist"],
            ])
    ]
}

/// The options of `INCREX`, and their effect on a key.
private struct BoundedIncrement {
    /// Integers have 128 bits here, so that an overflow is just a sum outside the bounds.
    private enum Amount {
        case integer(Int128, Bounds<Int128>)
        case decimal(DecimalNumber, Bounds<DecimalNumber>)
    }

    private var amount: Amount = .integer(1, Bounds())
    private var saturates: Bool = false
    private var expiry: SetArguments.Expiry = .keep
    /// True for `ENX`: a key that has a TTL keeps it.
    private var keepsExistingTTL: Bool = false
    /// False before machine version 14, which replies with `inf` for a number beyond the range of `Double`.
    private let refusesInfinity: Bool

    /// Parses the arguments after the key. Each option may be given once.
    init(_ call: inout CommandCall) throws(KVError) {
        refusesInfinity = call.semantics.has(.boundaryFixes)
        var (hasAmount, persists) = (false, false)
        var (lower, upper): (ByteView?, ByteView?)
        var time: (unit: CommandCall.TimeUnit, call: CommandCall)?
        while !call.isEmpty {
            let hasValue: Bool = call.has(2)
            if hasValue, !hasAmount, call.take("BYINT") {
                amount = .integer(try Self.integer(call.next(), "Increment"), Bounds())
                hasAmount = true
            } else if hasValue, !hasAmount, call.take("BYFLOAT") {
                let text: ByteView = call.next()
                if text.isInfinity { throw KVError("ERR BYFLOAT increment cannot be Infinity") }
                amount = .decimal(try Self.decimal(text, "Increment"), Bounds())
                hasAmount = true
            } else if hasValue, lower == nil, call.take("LBOUND") {
                lower = call.next()
            } else if hasValue, upper == nil, call.take("UBOUND") {
                upper = call.next()
            } else if hasValue, time == nil, !persists, let unit = call.takeUnit() {
                time = (unit, call)
                _ = call.next()
            } else if time == nil, !persists, !keepsExistingTTL, call.take("PERSIST") {
                persists = true
            } else if !persists, !keepsExistingTTL, call.take("ENX") {
                keepsExistingTTL = true
            } else if !saturates, call.take("SATURATE") {
                saturates = true
            } else {
                throw .syntax
            }
        }
        try setBounds(lower, upper)
        if keepsExistingTTL, time == nil { throw KVError("ERR ENX flag requires an expiration") }
        if persists { expiry = .none }
        if var time { expiry = .at(try time.call.expiry(time.unit)) }
    }

    private mutating func setBounds(_ lower: ByteView?, _ upper: ByteView?) throws(KVError) {
        var isEmpty: Bool = false
        switch amount {
        case .integer(let increment, _):
            var bounds = Bounds(lower: Int128(Int64.min), upper: Int128(Int64.max))
            if let lower { bounds.lower = try Self.integer(lower, "LBOUND") }
            if let upper { bounds.upper = try Self.integer(upper, "UBOUND") }
            (amount, isEmpty) = (.integer(increment, bounds), bounds.isEmpty)
        case .decimal(let increment, var bounds):
            if let lower, !lower.isInfinity { bounds.lower = try Self.decimal(lower, "LBOUND") }
            if let upper, !upper.isInfinity { bounds.upper = try Self.decimal(upper, "UBOUND") }
            amount = .decimal(increment, bounds)
            isEmpty = bounds.isEmpty || lower?.double == .infinity || upper?.double == -.infinity
        }
        if isEmpty { throw KVError("ERR LBOUND can't be greater than UBOUND") }
    }

    private static func integer(_ text: ByteView, _ name: String) throws(KVError) -> Int128 {
        guard let number = IntegerText.parse(text) else {
            throw KVError("ERR \(name) is not an integer or out of range")
        }
        return Int128(number)
    }

    private static func decimal(_ text: ByteView, _ name: String) throws(KVError) -> DecimalNumber {
        guard let number = DecimalNumber(text) else {
            throw KVError("ERR \(name) is not a valid float")
        }
        return number
    }

    /// - Returns: The key's number afterwards, and how much was added. A sum outside the bounds changes nothing, not even
    ///   the TTL, unless the command saturates.
    func apply(to key: Key, in keyspace: inout Keyspace) throws(KVError) -> KVReply {
        let position: KeyTable.Position? = keyspace.find(key)
        guard position?.entry.isString ?? true else { throw .wrongType }
        let (text, reply) = try outcome(for: position?.entry.value)
        guard let text else { return .array(reply) }
        let hadTTL: Bool = position?.entry.hasDeadline == true
        let expiry: SetArguments.Expiry = keepsExistingTTL && hadTTL ? .keep : expiry
        text.withView { keyspace.store(key, at: position, $0, expiry: expiry) }
        let variant: EventVariant =
            switch expiry {
            case .keep: .standard
            case .none: hadTTL ? .removedTTL : .standard
            case .at: .setTTL
            }
        keyspace.news.hint.variant = if case .decimal = amount { variant.byFloat } else { variant }
        return .array(reply)
    }

    /// The new value, or nil if the sum is refused, and the two numbers of the reply.
    private func outcome(for value: ByteView?) throws(KVError) -> (text: [UInt8]?, reply: [KVReply])
    {
        switch amount {
        case .integer(let increment, let bounds):
            guard let old = value.map({ IntegerText.parse($0) }) ?? 0 else { throw .notAnInteger }
            guard let new = bounds.admit(Int128(old) + increment, saturating: saturates) else {
                return (nil, [.integer(old), .integer(0)])
            }
            guard let added = Int64(exactly: new - Int128(old)) else {
                throw KVError("ERR applied increment would overflow")
            }
            return (Array(String(Int64(new)).utf8), [.integer(Int64(new)), .integer(added)])
        case .decimal(let increment, let bounds):
            if value?.isInfinity == true { throw KVError("ERR value cannot be Infinity") }
            var old = DecimalNumber()
            if let value { old = try Self.decimal(value, "value") }
            guard let new = bounds.admit(old + increment, saturating: saturates) else {
                return (nil, [try reply(old, orElse: .infiniteSum), .double(0)])
            }
            let sum: KVReply = try reply(new, orElse: .infiniteSum)
            let added: KVReply = try reply(
                new - old, orElse: KVError("ERR applied increment would be Infinity"))
            return (new.text, [sum, added])
        }
    }

    /// The number rounded to a `Double`.
    private func reply(_ number: DecimalNumber, orElse error: @autoclosure () -> KVError)
        throws(KVError) -> KVReply
    {
        let rounded: Double = Double(String(decoding: number.text, as: UTF8.self)) ?? 0
        guard rounded.isFinite || !refusesInfinity else { throw error() }
        return .double(rounded)
    }
}

/// An inclusive range whose ends are optional.
private struct Bounds<Number: Comparable> {
    var lower: Number?
    var upper: Number?

    var isEmpty: Bool {
        guard let lower, let upper else { return false }
        return lower > upper
    }

    /// The number if it is inside; otherwise the nearest bound when saturating, or nil.
    func admit(_ number: Number, saturating: Bool) -> Number? {
        if let lower, number < lower { return saturating ? lower : nil }
        if let upper, number > upper { return saturating ? upper : nil }
        return number
    }
}
