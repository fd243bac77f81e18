// SPDX-License-Identifier: Apache-2.0

// Argument parsers that several families of commands share.
extension CommandCall {
    /// Takes all remaining arguments as keys.
    mutating func keys() -> [Key] {
        var keys: [Key] = []
        while !isEmpty { keys.append(key()) }
        return keys
    }

    /// Takes `numkeys` and that many keys.
    /// - Parameter error: The error to throw if there are fewer keys.
    mutating func countedKeys(
        orElse error: @autoclosure () -> KVError = KVError(
            "ERR Number of keys can't be greater than number of args")
    ) throws(KVError) -> [Key] {
        guard let number = IntegerText.parse(next()), number > 0 else {
            throw KVError("ERR numkeys should be greater than 0")
        }
        var keys: [Key] = []
        while keys.count < number {
            guard !isEmpty else { throw error() }
            keys.append(key())
        }
        return keys
    }

    /// Takes an optional `LIMIT count`. Returns 0 if there is no limit.
    mutating func countLimit() throws(KVError) -> Int {
        var last: Int?
        while !isEmpty {
            guard last == nil || semantics.has(.redis8Options), take("LIMIT"), !isEmpty else {
                throw .syntax
            }
            guard let limit = IntegerText.parse(next()), limit >= 0 else {
                throw KVError("ERR LIMIT can't be negative")
            }
            last = Int(limit)
        }
        return last ?? 0
    }

    /// Takes the optional count argument of a pop.
    mutating func popCount() throws(KVError) -> Int? {
        guard !isEmpty else { return nil }
        let text = next()
        guard isEmpty else { throw command.spec.group == .list ? .wrongArity(command) : .syntax }
        guard let count = IntegerText.parse(text), count >= 0 else {
            throw KVError("ERR value is out of range, must be positive")
        }
        return Int(count)
    }

    /// Takes the next argument, which is an end of a list.
    mutating func end() throws(KVError) -> ListEnd {
        if take("LEFT") { return .first }
        guard take("RIGHT") else { throw .syntax }
        return .last
    }

    /// Takes the next argument, which is a decimal number to add.
    mutating func decimal() throws(KVError) -> DecimalNumber {
        let text = next()
        guard let number = DecimalNumber(text) else {
            let isInfinite = Double(text.text)?.isInfinite ?? false
            guard isInfinite else { throw .notAFloat }
            throw command.spec.group == .hash
                ? KVError("ERR value is NaN or Infinity") : .infiniteSum
        }
        return number
    }

    /// Takes the next argument, which is a floating-point number, infinity included.
    mutating func double(orElse error: @autoclosure () -> KVError = .notAFloat) throws(KVError)
        -> Double
    {
        let text: ByteView = next()
        guard let number = text.double else { throw error() }
        // Reject a nonzero number that underflows to zero as a `Double`.
        if number == 0, semantics.has(.redis8Replies), text.hasNonzeroMantissa { throw error() }
        return number
    }

    /// The unit of an expiry argument, which is relative either to the command's time or to the Unix epoch.
    enum TimeUnit: Sendable {
        case seconds, milliseconds, unixSeconds, unixMilliseconds
    }

    /// Parses an expiry argument, and returns the absolute expiry time in milliseconds of the store's time.
    /// - Throws: If the argument is not an integer, or the result does not fit in 64 bits.
    mutating func deadline(_ unit: TimeUnit) throws(KVError) -> Int64 {
        let number = try integer()
        let factor: Int64 = unit == .seconds || unit == .unixSeconds ? 1000 : 1
        let start = unit == .seconds || unit == .milliseconds ? now : 0
        let (time, isTooLong) = number.multipliedReportingOverflow(by: factor)
        let (deadline, isTooLate) = time.addingReportingOverflow(start)
        guard !isTooLong, !isTooLate else { throw .invalidExpire(command) }
        // `Int64.max` is reserved for "no TTL".
        return min(deadline, .max - 1).shifted(
            by: unit == .seconds || unit == .milliseconds ? 0 : lead)
    }

    /// Parses the expiry argument of a command such as `SET`, which must be positive whether it is relative or
    /// absolute.
    mutating func expiry(_ unit: TimeUnit) throws(KVError) -> Int64 {
        var same = self
        guard try same.integer() > 0 else { throw .invalidExpire(command) }
        return try deadline(unit)
    }
}

extension ByteView {
    fileprivate var hasNonzeroMantissa: Bool {
        let mantissa = (0..<count).lazy.map { self[$0] }.prefix {
            $0 | 0x20 != UInt8(ascii: "e") && $0 | 0x20 != UInt8(ascii: "p")
        }
        return mantissa.contains { $0 > UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }
    }
}
