// SPDX-License-Identifier: Apache-2.0

/// Formats floating-point numbers as Redis does in its replies.
package enum DoubleText {
    /// The shortest digits that identify the number, with an exponent where Redis uses one: `0.1`, `1e+20`, `1.5e-7`.
    package static func text(of value: Double) -> String {
        if value.isNaN { return "nan" }
        if value.sign == .minus { return "-" + text(of: -value) }
        if value.isInfinite { return "inf" }
        if value <= 0x1p62, let whole = Int64(exactly: value) { return String(whole) }
        let shortest: String = value.description
        if value >= 0.001, value < 10_000 { return shortest }
        let (digits, scale) = decompose(shortest)
        return layOut(digits, scale: scale)
    }

    /// Splits the description of a positive number into digits and a power of ten: `1.5e-07` is 15 × 10⁻⁸.
    package static func decompose(_ description: String) -> (digits: [UInt8], scale: Int) {
        let halves = description.utf8.split(separator: UInt8(ascii: "e"))
        let mantissa = halves[0].split(separator: UInt8(ascii: "."))
        var scale: Int = halves.count > 1 ? Int(Substring(halves[1])) ?? 0 : 0
        if mantissa.count > 1 { scale -= mantissa[1].count }
        var digits: [UInt8] = Array(mantissa.joined().drop { $0 == zero })
        while digits.last == zero {
            digits.removeLast()
            scale += 1
        }
        return (digits, scale)
    }

    private static func layOut(_ digits: [UInt8], scale: Int) -> String {
        let point: Int = digits.count + scale
        var text: [UInt8] = digits
        if scale >= 0, scale < 8 {
            text += repeatElement(zero, count: scale)
        } else if scale < 0, scale > -7 {
            if point < 1 { text.insert(contentsOf: repeatElement(zero, count: 1 - point), at: 0) }
            text.insert(UInt8(ascii: "."), at: max(1, point))
        } else {
            if digits.count > 1 { text.insert(UInt8(ascii: "."), at: 1) }
            text += "e\(point > 0 ? "+" : "")\(point - 1)".utf8
        }
        return String(decoding: text, as: UTF8.self)
    }

    private static var zero: UInt8 { UInt8(ascii: "0") }
}
