// SPDX-License-Identifier: Apache-2.0

/// The options of `SET`.
struct SetArguments {
    /// What must hold for a `SET` to happen.
    enum Condition {
        case always, ifAbsent, ifPresent
    }

    /// Whether the key's TTL is removed, kept or set.
    enum Expiry {
        case none, keep, at(Int64)
    }

    var condition = Condition.always
    /// True for `GET`: the reply is the old value.
    var returnsOldValue = false
    var expiry = Expiry.none
}

extension SetArguments {
    static func check(_ call: inout CommandCall) throws(KVError) -> CommandSpec.AnswerSize {
        _ = call.next()
        _ = call.next()
        if call.isEmpty { return .small }
        var comparison: ValueCondition?
        return try SetArguments(&call, comparison: &comparison).returnsOldValue ? .values : .small
    }

    /// Parses the options after the key and the value.
    ///
    /// As in Redis, options may be in any order and letter case, and may be repeated. Conflicting options are a syntax
    /// error. The expiry time is parsed only after all options have been found valid.
    /// - Parameter comparison: Gets the condition on the value. It is separate so that a plain `SET` has less to copy.
    init(_ call: inout CommandCall, comparison: inout ValueCondition?) throws(KVError) {
        self.init()
        var time: (unit: CommandCall.TimeUnit, call: CommandCall)?
        var keepsDeadline = false
        while !call.isEmpty {
            if condition != .ifPresent, call.take("NX") {
                condition = .ifAbsent
            } else if condition != .ifAbsent, call.take("XX") {
                condition = .ifPresent
            } else if call.take("GET") {
                returnsOldValue = true
            } else if time == nil, call.take("KEEPTTL") {
                keepsDeadline = true
            } else if !keepsDeadline, let unit = call.takeUnit() {
                guard time?.unit ?? unit == unit, !call.isEmpty else { throw .syntax }
                time = (unit, call)
                _ = call.next()
            } else if call.semantics.has(.redis8Options), condition == .always,
                let kind = call.takeConditionKind()
            {
                guard comparison?.kind ?? kind == kind, !call.isEmpty else { throw .syntax }
                comparison = ValueCondition(kind: kind, operand: call.next())
            } else {
                throw .syntax
            }
        }
        if keepsDeadline { expiry = .keep }
        if var time { expiry = .at(try time.call.expiry(time.unit)) }
    }
}

extension SetArguments.Expiry {
    /// Takes what follows the key of `GETEX`: `[EX s | PX ms | EXAT s | PXAT ms | PERSIST]`.
    init(ofGet call: inout CommandCall) throws(KVError) {
        if call.isEmpty {
            self = .keep
        } else if call.take("PERSIST") {
            self = .none
            while call.semantics.has(.redis8Options), call.take("PERSIST") {}
        } else if let unit = call.takeUnit(), !call.isEmpty {
            // The option may be repeated, and its last value counts.
            while call.semantics.has(.redis8Options), call.has(3) {
                _ = call.next()
                guard call.takeUnit() == unit else { throw .syntax }
            }
            self = .at(try call.expiry(unit))
        } else {
            throw .syntax
        }
        guard call.isEmpty else { throw .syntax }
    }
}

extension CommandCall {
    mutating func takeUnit() -> TimeUnit? {
        if take("EX") { return .seconds }
        if take("PX") { return .milliseconds }
        if take("EXAT") { return .unixSeconds }
        if take("PXAT") { return .unixMilliseconds }
        return nil
    }
}
