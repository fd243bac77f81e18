// SPDX-License-Identifier: Apache-2.0

/// Numbers as text and back, to the last digit as C does it, with no help from the system.
enum NumberText {
    /// The decimal digits of a finite positive number, all of them: `0.d₁d₂… × 10^exponent`.
    struct Decimal {
        /// From 0 to 9, the first not 0; none for zero.
        private(set) var digits: [UInt8] = []
        private(set) var exponent = 0

        init(_ number: Double) {
            guard number > 0 else { return }
            var significand = number.significandBitPattern
            var power = Int(number.exponentBitPattern) - 1075
            if number.isNormal { significand |= 1 << 52 } else { power += 1 }
            let zeros = significand.trailingZeroBitCount
            significand >>= UInt64(zeros)
            power += zeros

            // A power of two below one is a power of five with the point moved.
            var limbs = [significand % Self.base, significand / Self.base]
            let factor: UInt64 = power < 0 ? 5 : 2
            let (most, times): (UInt64, Int) = power < 0 ? (1_220_703_125, 13) : (1 << 29, 29)
            for _ in 0..<abs(power) / times { Self.multiply(&limbs, by: most) }
            var rest: UInt64 = 1
            for _ in 0..<abs(power) % times { rest *= factor }
            Self.multiply(&limbs, by: rest)

            digits.reserveCapacity(limbs.count * 9)
            for limb in limbs.reversed() {
                var divisor = Self.base / 10
                while divisor > 0 {
                    let digit = UInt8(limb / divisor % 10)
                    if digit > 0 || !digits.isEmpty { digits.append(digit) }
                    divisor /= 10
                }
            }
            exponent = digits.count - max(0, -power)
        }

        private static let base: UInt64 = 1_000_000_000

        private static func multiply(_ limbs: inout [UInt64], by factor: UInt64) {
            WorkMeter.note(elements: limbs.count)
            var carry: UInt64 = 0
            for index in limbs.indices {
                let product = limbs[index] * factor + carry
                (carry, limbs[index]) = product.quotientAndRemainder(dividingBy: base)
            }
            while carry > 0 {
                limbs.append(carry % base)
                carry /= base
            }
        }

        /// Leaves so many digits, and rounds to even where two numbers are as near.
        mutating func round(to count: Int) {
            guard count < digits.count else { return }
            guard count >= 0 else {
                digits = []
                return
            }
            let isOdd = count > 0 && digits[count - 1] % 2 == 1
            let isBeyondHalf = digits[count] > 5 || digits[count...].dropFirst().contains { $0 > 0 }
            let roundsUp = digits[count] > 5 || digits[count] == 5 && (isBeyondHalf || isOdd)
            digits.removeLast(digits.count - count)
            guard roundsUp else { return }
            while digits.last == 9 { digits.removeLast() }
            if digits.isEmpty {
                digits = [1]
                exponent += 1
            } else {
                digits[digits.count - 1] += 1
            }
        }

        /// The digit at a place behind the point, or before it if that is negative.
        func digit(_ place: Int) -> UInt8 {
            let index = place + exponent
            return ASCII.zero + (digits.indices.contains(index) ? digits[index] : 0)
        }
    }

    /// Appends a number as `tostring` has it: `%.14g`.
    static func append(_ number: Double, to output: inout Block<UInt8>) {
        appendGeneral(number, precision: 14, to: &output)
    }

    /// Appends a number as `%.*g` has it.
    static func appendGeneral(
        _ number: Double, precision: Int, keepsZeros: Bool = false, to output: inout Block<UInt8>
    ) {
        if !keepsZeros, precision >= 14, abs(number) < 1e14, number == number.rounded(.towardZero),
            number != 0 || number.sign == .plus
        {
            return append(Int(number), to: &output)
        }
        guard number.isFinite else { return appendSpecial(number, to: &output) }
        if number.sign == .minus { output.append(ASCII.minus) }
        let precision = max(precision, 1)
        var decimal = Decimal(abs(number))
        decimal.round(to: precision)
        let exponent = decimal.digits.isEmpty ? 0 : decimal.exponent - 1
        let shown = keepsZeros ? precision : max(1, significant(decimal.digits))
        if exponent < -4 || exponent >= precision {
            appendExponential(
                decimal, precision: shown - 1, keepsPoint: keepsZeros, to: &output)
        } else {
            appendFixed(
                decimal, precision: max(0, shown - 1 - exponent), keepsPoint: keepsZeros,
                to: &output)
        }
    }

    private static func significant(_ digits: [UInt8]) -> Int {
        digits.count - digits.reversed().prefix { $0 == 0 }.count
    }

    /// Appends the absolute value as `%.*f` has it.
    static func appendFixed(
        _ decimal: Decimal, precision: Int, keepsPoint: Bool, to output: inout Block<UInt8>
    ) {
        var decimal = decimal
        decimal.round(to: decimal.exponent + precision)
        for place in min(-decimal.exponent, -1)..<0 { output.append(decimal.digit(place)) }
        if precision > 0 || keepsPoint { output.append(UInt8(ascii: ".")) }
        for place in 0..<precision { output.append(decimal.digit(place)) }
    }

    /// Appends the absolute value as `%.*e` has it.
    static func appendExponential(
        _ decimal: Decimal, precision: Int, keepsPoint: Bool, to output: inout Block<UInt8>
    ) {
        var decimal = decimal
        decimal.round(to: precision + 1)
        output.append(decimal.digit(-decimal.exponent))
        if precision > 0 || keepsPoint { output.append(UInt8(ascii: ".")) }
        for place in 0..<precision { output.append(decimal.digit(place + 1 - decimal.exponent)) }
        let exponent = decimal.digits.isEmpty ? 0 : decimal.exponent - 1
        output.append(exponent < 0 ? "e-" : "e+")
        if abs(exponent) < 10 { output.append(ASCII.zero) }
        append(abs(exponent), to: &output)
    }

    /// Appends what is no finite number. Processors differ in the sign of `0/0`; most have a minus.
    static func appendSpecial(_ number: Double, to output: inout Block<UInt8>) {
        output.append(number.isNaN ? "-nan" : number < 0 ? "-inf" : "inf")
    }

    /// Appends the digits of an integer.
    static func append(_ integer: Int, to output: inout Block<UInt8>) {
        withDigits(of: Int64(integer)) { output.append($0) }
    }

    /// Calls `body` with the decimal text of an integer.
    @inline(__always)
    static func withDigits(of number: Int64, _ body: (ByteView) -> Void) {
        var text: (UInt64, UInt64, UInt64) = (0, 0, 0)
        unsafe withUnsafeMutableBytes(of: &text) { text in
            var (start, rest): (Int, UInt64) = (text.count, number.magnitude)
            repeat {
                start &-= 1
                unsafe text[start] = UInt8(ascii: "0") + UInt8(rest % 10)
                rest /= 10
            } while rest > 0
            if number < 0 {
                start &-= 1
                unsafe text[start] = ASCII.minus
            }
            body(unsafe ByteView(UnsafeRawBufferPointer(rebasing: text[start...])))
        }
    }

    // MARK: Parsing

    static func parse(_ bytes: ArraySlice<UInt8>) -> Double? {
        var copy = Block<UInt8>()
        copy.append(Array(bytes))
        return parse(copy.view)
    }

    /// The number that a text spells as C's `strtod` reads it, with space around it.
    static func parse(_ bytes: ByteView) -> Double? {
        var start = 0
        var end = bytes.count
        while start < end, ASCII.isSpace(bytes[start]) { start += 1 }
        while end > start, ASCII.isSpace(bytes[end - 1]) { end -= 1 }
        guard start < end else { return nil }
        let isNegative = bytes[start] == ASCII.minus
        if isNegative || bytes[start] == UInt8(ascii: "+") { start += 1 }
        let magnitude = integer(bytes[start..<end]) ?? other(bytes[start..<end])
        return isNegative ? magnitude.map { -$0 } : magnitude
    }

    /// Most numbers are a few digits.
    private static func integer(_ bytes: ByteView) -> Double? {
        guard bytes.count > 0, bytes.count <= 15 else { return nil }
        var value = 0
        for index in 0..<bytes.count {
            guard ASCII.isDigit(bytes[index]) else { return nil }
            value = value * 10 + Int(bytes[index] - ASCII.zero)
        }
        return Double(value)
    }

    private static func other(_ bytes: ByteView) -> Double? {
        guard bytes.count > 0 else { return nil }
        if bytes.count > 2, bytes[0] == ASCII.zero, bytes[1] | 0x20 == UInt8(ascii: "x") {
            return digits(bytes[2..<bytes.count], radix: 16)
        }
        if bytes.count <= 8, ASCII.isAlphabetic(bytes[0]) {
            switch bytes.text.lowercased() {
            case "inf", "infinity": return .infinity
            case "nan": return .nan
            case _: return nil
            }
        }
        // What all readers of numbers agree on: digits before and behind the point.
        var text = "0"
        var index = 0
        var count = 0
        func takeDigits() {
            while index < bytes.count, ASCII.isDigit(bytes[index]) {
                text.unicodeScalars.append(UnicodeScalar(bytes[index]))
                index += 1
                count += 1
            }
        }
        takeDigits()
        if index < bytes.count, bytes[index] == UInt8(ascii: ".") {
            index += 1
            text += "."
            takeDigits()
            text += "0"
        }
        guard count > 0 else { return nil }
        if index < bytes.count, bytes[index] | 0x20 == UInt8(ascii: "e") {
            index += 1
            text += "e"
            if index < bytes.count, bytes[index] == ASCII.minus || bytes[index] == UInt8(ascii: "+")
            {
                text.unicodeScalars.append(UnicodeScalar(bytes[index]))
                index += 1
            }
            count = 0
            takeDigits()
            guard count > 0 else { return nil }
        }
        return index == bytes.count ? Double(text) : nil
    }

    /// The value of digits in a base from 2 to 36.
    static func digits(_ bytes: ByteView, radix: Int) -> Double? {
        var value = 0.0
        guard bytes.count > 0 else { return nil }
        for index in 0..<bytes.count {
            let byte = bytes[index]
            guard ASCII.isDigit(byte) || ASCII.isAlphabetic(byte) else { return nil }
            let digit = ASCII.isDigit(byte) ? byte - ASCII.zero : (byte | 0x20) - 87
            guard digit < radix else { return nil }
            value = value * Double(radix) + Double(digit)
        }
        return value
    }
}
