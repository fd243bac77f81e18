// SPDX-License-Identifier: Apache-2.0

/// A decimal number with 17 fractional digits, so that 0.1 + 0.2 is exactly 0.3.
///
/// Redis adds such numbers as `long double` and prints 17 fractional digits. That type differs between processors,
/// while decimal arithmetic gives the same result everywhere.
struct DecimalNumber: Comparable {
    private var isNegative = false
    /// The digits of the number times 10¹⁷, least significant first, without leading zeros.
    private var digits: [UInt8] = []

    private static let places = 17
    private static let mostDigits = 400

    /// Zero.
    init() {}

    /// Parses a number in C syntax, such as `-1.5e3`. Only decimal digits are accepted.
    init?(_ text: ByteView) {
        guard text.count <= 2 * Self.mostDigits else { return nil }
        var at = 0
        func isAt(_ characters: StaticString) -> Bool {
            guard at < text.count else { return false }
            return unsafe UnsafeBufferPointer(
                start: characters.utf8Start, count: characters.utf8CodeUnitCount
            ).contains(text[at])
        }
        if isAt("+-") {
            isNegative = text[at] == UInt8(ascii: "-")
            at += 1
        }
        var read: [UInt8] = []
        var point: Int?
        while isAt("0123456789") || point == nil && isAt(".") {
            if text[at] == UInt8(ascii: ".") {
                point = read.count
            } else {
                read.append(text[at] - 0x30)
            }
            at += 1
        }
        guard !read.isEmpty else { return nil }
        var exponent = 0
        if isAt("eE") {
            at += 1
            let isSmall = isAt("-")
            if isAt("+-") { at += 1 }
            guard isAt("0123456789") else { return nil }
            while isAt("0123456789") {
                exponent = min(exponent * 10 + Int(text[at] - 0x30), 10_000)
                at += 1
            }
            if isSmall { exponent.negate() }
        }
        guard at == text.count else { return nil }
        set(read, shiftedBy: exponent - (read.count - (point ?? read.count)) + Self.places)
        guard digits.count <= Self.mostDigits else { return nil }
    }

    /// - Parameter shift: The number of zeros to append or, if negative, the number of digits to round away.
    private mutating func set(_ read: [UInt8], shiftedBy shift: Int) {
        let kept = read.drop { $0 == 0 }
        guard !kept.isEmpty, kept.count + shift >= 0 else { return }
        if shift >= 0 {
            digits = Array(repeating: 0, count: min(shift, Self.mostDigits + 1)) + kept.reversed()
        } else {
            digits = kept.dropLast(-shift).reversed()
            // Round half up.
            if kept[kept.endIndex + shift] >= 5 { digits = Self.sum(digits, [1]) }
        }
        trim()
    }

    private mutating func trim() {
        while digits.last == 0 { digits.removeLast() }
        if digits.isEmpty { isNegative = false }
    }

    static func + (a: DecimalNumber, b: DecimalNumber) -> DecimalNumber {
        var result = a
        if a.isNegative == b.isNegative {
            result.digits = sum(a.digits, b.digits)
        } else if isLess(a.digits, b.digits) {
            result.isNegative = b.isNegative
            result.digits = difference(b.digits, a.digits)
        } else {
            result.digits = difference(a.digits, b.digits)
        }
        result.trim()
        return result
    }

    static func - (a: DecimalNumber, b: DecimalNumber) -> DecimalNumber {
        var negated: DecimalNumber = b
        negated.isNegative.toggle()
        return a + negated
    }

    static func < (a: DecimalNumber, b: DecimalNumber) -> Bool { (a - b).isNegative }

    static func == (a: DecimalNumber, b: DecimalNumber) -> Bool { (a - b).digits.isEmpty }

    private static func isLess(_ a: [UInt8], _ b: [UInt8]) -> Bool {
        a.count != b.count
            ? a.count < b.count : a.reversed().lexicographicallyPrecedes(b.reversed())
    }

    private static func sum(_ a: [UInt8], _ b: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        var carry: UInt8 = 0
        for place in 0..<max(a.count, b.count) {
            let digit = (place < a.count ? a[place] : 0) + (place < b.count ? b[place] : 0) + carry
            result.append(digit % 10)
            carry = digit / 10
        }
        return carry > 0 ? result + [carry] : result
    }

    /// - Parameter b: Not greater than `a`.
    private static func difference(_ a: [UInt8], _ b: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        var borrowed: UInt8 = 0
        for place in a.indices {
            let digit = 10 + a[place] - borrowed - (place < b.count ? b[place] : 0)
            result.append(digit % 10)
            borrowed = digit < 10 ? 1 : 0
        }
        return result
    }

    /// The number in plain decimal notation, without an exponent or redundant zeros.
    var text: [UInt8] {
        let padded = digits + Array(repeating: 0, count: max(0, Self.places + 1 - digits.count))
        var text = padded[Self.places...].reversed().map { $0 + 0x30 }
        let fraction = padded[..<Self.places].drop { $0 == 0 }
        if !fraction.isEmpty {
            text.append(UInt8(ascii: "."))
            text += fraction.reversed().map { $0 + 0x30 }
        }
        return isNegative ? [UInt8(ascii: "-")] + text : text
    }

    /// The text that an increment stores as its result.
    /// - Throws: If it has too many digits to be read again.
    func storedText(for call: CommandCall) throws(KVError) -> [UInt8] {
        guard call.semantics.has(.boundaryFixes) else { return text }
        guard digits.count <= Self.mostDigits else { throw .infiniteSum }
        // Zero has no sign.
        return digits.isEmpty ? DecimalNumber().text : text
    }
}

extension ByteView {
    /// The bytes parsed as a floating-point number, which may be infinite; nil if they are invalid.
    var double: Double? {
        if let number = shortDecimal { return number }
        // These are the usual bounds of a range of scores.
        if matches("-INF") { return -.infinity }
        if matches("+INF") { return .infinity }
        guard count <= 400, let number = Double(text), !number.isNaN else { return nil }
        // Reject a finite number that overflows to infinity as a `Double`.
        return number.isInfinite && !text.lowercased().contains("inf") ? nil : number
    }

    /// True for `inf`, `-infinity` and their other spellings.
    var isInfinity: Bool { double?.isInfinite ?? false }

    /// The fast path of ``double`` for most scores: a few digits, with an optional minus sign and decimal point.
    ///
    /// The digits and the power of ten are both exact as a `Double`. So their quotient is rounded only once, which
    /// gives the correct result (Clinger, "How to read floating point numbers accurately", 1990).
    private var shortDecimal: Double? {
        guard count > 0, count < 16 else { return nil }
        let first = self[0] == UInt8(ascii: "-") ? 1 : 0
        var digits = 0
        var point: Int?
        for index in first..<count {
            let digit = self[index] &- UInt8(ascii: "0")
            if digit <= 9 {
                digits = 10 * digits + Int(digit)
            } else if self[index] == UInt8(ascii: "."), point == nil {
                point = index
            } else {
                return nil
            }
        }
        guard count > first + (point == nil ? 0 : 1) else { return nil }
        let power = (((point ?? count - 1) + 1)..<count).reduce(1.0) { power, _ in 10 * power }
        return Double(digits) / (first == 1 ? -power : power)
    }
}
