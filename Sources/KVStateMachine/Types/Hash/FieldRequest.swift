// SPDX-License-Identifier: Apache-2.0

/// The arguments after the key of a command with a `FIELDS` clause. Errors have the texts of Redis.
struct FieldRequest {
    /// What a command does to each field.
    enum Operation: Equatable {
        /// `HEXPIRE` and its variants.
        case expire(CommandCall.TimeUnit)
        case persist
        case getAndExpire
        case getAndDelete
        case set
        /// `HTTL` and its variants.
        case read
    }

    /// What happens to the TTL of a field.
    enum Expiry: Equatable {
        case keep
        case remove
        case at(Int64)
    }

    /// Options that make a command depend on the current state.
    struct Conditions: OptionSet {
        let rawValue: UInt8

        /// For `HEXPIRE`: the field has no TTL. For `HSETEX`: the key does not exist.
        static let nx: Conditions = Conditions(rawValue: 1)
        static let xx: Conditions = Conditions(rawValue: 1 << 1)
        static let gt: Conditions = Conditions(rawValue: 1 << 2)
        static let lt: Conditions = Conditions(rawValue: 1 << 3)
        /// None of the fields exists.
        static let fnx: Conditions = Conditions(rawValue: 1 << 4)
        /// All of the fields exist.
        static let fxx: Conditions = Conditions(rawValue: 1 << 5)

        /// Whether `HEXPIRE` may replace a deadline. No deadline counts as the latest.
        func allow(replacing old: Int64?, with new: Int64) -> Bool {
            guard let old else { return isDisjoint(with: [.xx, .gt]) }
            return !contains(.nx) && (!contains(.gt) || new > old) && (!contains(.lt) || new < old)
        }
    }

    let operation: Operation
    /// Nil if the command has no option for it.
    private(set) var expiry: Expiry?
    private(set) var conditions: Conditions = []
    private(set) var fieldCount: Int = 0
    /// Where the first field is in the call's arguments.
    private var fieldsPosition: Int = 0

    /// The latest deadline that Redis accepts, in the year 4199.
    static let maximumDeadline: Int64 = 1 << 46 - 1

    /// Parses what follows the key, and leaves the call at the first field.
    init(_ operation: Operation, _ call: inout CommandCall) throws(KVError) {
        self.operation = operation
        switch operation {
        case .persist, .getAndDelete, .read:
            try takeOnlyFields(&call)
            if operation == .persist { expiry = .remove }
        case .expire(let unit):
            expiry = .at(try Self.deadline(unit, &call))
            try takeFieldsAndOptions(&call)
        case .getAndExpire, .set: try takeFieldsAndOptions(&call)
        }
        call.position = fieldsPosition
    }

    private mutating func takeOnlyFields(_ call: inout CommandCall) throws(KVError) {
        guard call.take("FIELDS") else {
            throw KVError("ERR Mandatory argument FIELDS is missing or not at the right position")
        }
        guard let count = IntegerText.parse(call.next()), count > 0 else {
            throw KVError("ERR Number of fields must be a positive integer")
        }
        guard count == call.count else {
            throw KVError("ERR The `numfields` parameter must match the number of arguments")
        }
        (fieldCount, fieldsPosition) = (Int(count), call.position)
    }

    /// Options may precede or follow the fields.
    private mutating func takeFieldsAndOptions(_ call: inout CommandCall) throws(KVError) {
        while !call.isEmpty {
            if call.take("FIELDS") {
                try takeFields(&call)
            } else if try !takeOption(&call) {
                let word: ByteView = call.next()
                throw KVError("ERR unknown argument: \(word[0..<min(word.count, 128)].text)")
            }
        }
        guard fieldCount > 0 else { throw KVError("ERR missing FIELDS argument") }
    }

    private var isExpire: Bool { if case .expire = operation { true } else { false } }

    private mutating func takeFields(_ call: inout CommandCall) throws(KVError) {
        guard fieldCount == 0 else { throw KVError("ERR FIELDS keyword specified multiple times") }
        guard !isExpire || call.has(2) else {
            throw KVError("ERR FIELDS requires at least numfields and one field argument")
        }
        guard !call.isEmpty else { throw .wrongArity(call.command) }
        guard let count = IntegerText.parse(call.next()), count > 0, count <= Int32.max else {
            throw KVError(
                isExpire
                    ? "ERR Parameter `numFields` should be greater than 0"
                    : "ERR invalid number of fields")
        }
        (fieldCount, fieldsPosition) = (Int(count), call.position)
        for _ in 0..<(operation == .set ? 2 * fieldCount : fieldCount) {
            guard !call.isEmpty else { throw KVError("ERR wrong number of arguments") }
            _ = call.next()
        }
    }

    /// - Returns: False if the next argument is no option of this command.
    private mutating func takeOption(_ call: inout CommandCall) throws(KVError) -> Bool {
        if isExpire { return try takeExpireCondition(&call) }
        if operation == .set, try takeSetCondition(&call) { return true }
        let unit: CommandCall.TimeUnit? =
            call.take("EX")
            ? .seconds
            : call.take("PX")
                ? .milliseconds
                : call.take("EXAT") ? .unixSeconds : call.take("PXAT") ? .unixMilliseconds : nil
        let word: StaticString = operation == .set ? "KEEPTTL" : "PERSIST"
        guard unit != nil || call.take(word) else { return false }
        guard expiry == nil else {
            throw KVError(
                "ERR Only one of EX, PX, EXAT, PXAT or \(word) arguments can be specified")
        }
        if let unit {
            guard !call.isEmpty else { throw KVError("ERR missing expire time") }
            expiry = .at(try Self.deadline(unit, &call))
        } else {
            expiry = operation == .set ? .keep : .remove
        }
        return true
    }

    private mutating func takeExpireCondition(_ call: inout CommandCall) throws(KVError) -> Bool {
        let new: Conditions =
            call.take("NX")
            ? .nx : call.take("XX") ? .xx : call.take("GT") ? .gt : call.take("LT") ? .lt : []
        conditions.formUnion(new)
        // Valkey allows XX together with GT or LT.
        guard conditions.subtracting(.xx).rawValue.nonzeroBitCount <= 1,
            !conditions.isSuperset(of: [.nx, .xx])
        else { throw KVError("ERR Multiple condition flags specified") }
        return !new.isEmpty
    }

    private mutating func takeSetCondition(_ call: inout CommandCall) throws(KVError) -> Bool {
        let onFields: Conditions = call.take("FNX") ? .fnx : call.take("FXX") ? .fxx : []
        if !onFields.isEmpty {
            guard conditions.isDisjoint(with: [.fnx, .fxx]) else {
                throw KVError("ERR Only one of FXX or FNX arguments can be specified")
            }
            conditions.formUnion(onFields)
            return true
        }
        // Only Valkey has conditions on the key.
        let onKey: Conditions = call.take("NX") ? .nx : call.take("XX") ? .xx : []
        conditions.formUnion(onKey)
        guard !conditions.isSuperset(of: [.nx, .xx]) else { throw .syntax }
        return !onKey.isEmpty
    }

    private static func deadline(
        _ unit: CommandCall.TimeUnit, _ call: inout CommandCall
    ) throws(KVError) -> Int64 {
        var same: CommandCall = call
        guard try same.integer() >= 0 else {
            throw KVError("ERR invalid expire time, must be >= 0")
        }
        let deadline: Int64 = try call.deadline(unit)
        guard deadline <= maximumDeadline else { throw .invalidExpire(call.command) }
        return deadline
    }
}
