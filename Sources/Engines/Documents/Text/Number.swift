// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// The value of a node of the kind `integer` or `number`.
package enum Number: Equatable {
    case integer(Int64)
    /// It is finite. An integer above the range of `Int64` is also one.
    case real(Double)

    /// Returns nil for a node of another kind.
    package init?(_ node: Node) {
        guard node.kind == .integer || node.kind == .number,
            node.text.count <= DocumentLimits.numberBytes
        else { return nil }
        let text: String = unsafe String(decoding: node.text.buffer, as: UTF8.self)
        if node.kind == .integer, let integer = Int64(text) {
            self = .integer(integer)
        } else {
            guard let real = Double(text), real.isFinite else { return nil }
            self = .real(real)
        }
    }

    package var real: Double {
        switch self {
        case .integer(let integer): Double(integer)
        case .real(let real): real
        }
    }

    static func < (a: Number, b: Number) -> Bool {
        if case .integer(let a) = a, case .integer(let b) = b { a < b } else { a.real < b.real }
    }

    /// The canonical text. A real number has the shortest digits that identify it, and a point or an exponent.
    package var text: [UInt8] {
        if case .integer(let integer) = self { return Array(String(integer).utf8) }
        let sign: [UInt8] = real.sign == .minus ? [UInt8(ascii: "-")] : []
        guard real != 0 else { return sign + "0.0".utf8 }
        var (digits, scale): ([UInt8], Int) = DoubleText.decompose(real.magnitude.description)
        let point: Int = digits.count + scale
        if -4...16 ~= point {
            let zero: UInt8 = UInt8(ascii: "0")
            if scale >= 0 { digits += repeatElement(zero, count: scale + 1) }
            if point < 1 { digits.insert(contentsOf: repeatElement(zero, count: 1 - point), at: 0) }
            digits.insert(UInt8(ascii: "."), at: max(1, point))
        } else {
            if digits.count > 1 { digits.insert(UInt8(ascii: "."), at: 1) }
            digits += "e\(point - 1)".utf8
        }
        return sign + digits
    }
}
