// SPDX-License-Identifier: Apache-2.0

/// An operation on the numbers of documents.
package enum Arithmetic: Sendable {
    case sum, product
    /// The function computes the power unless both numbers are integers.
    case power(@Sendable (Double, Double) -> Double)

    /// Its cost for a ``WorkMeter``.
    package var steps: Int { if case .power = self { 64 } else { 8 } }

    /// - Parameter allowsUnsigned: Whether integers are exact up to `UInt64.max` instead of `Int64.max`.
    /// - Returns: The kind and the canonical text of the result; nil unless both nodes are numbers.
    package func apply(_ left: Node, _ right: Node, allowsUnsigned: Bool) throws
        -> (kind: Node.Kind, text: [UInt8])?
    {
        guard let a = Number(left), let b = Number(right) else { return nil }
        func integer(_ number: Number, _ node: Node) -> Int128? {
            if case .integer(let value) = number { return Int128(value) }
            guard allowsUnsigned, node.kind == .integer else { return nil }
            return Int128(String(decoding: node.text, as: UTF8.self))
        }
        guard let x = integer(a, left), let y = integer(b, right) else {
            let result: Double = combine(a.real, b.real)
            guard result.isFinite else { throw DocumentError("result is not a number") }
            return (.number, Number.real(result).text)
        }
        if case (let result, false) = try combine(x, y) {
            if let value = Int64(exactly: result) { return (.integer, Number.integer(value).text) }
            if allowsUnsigned, let value = UInt64(exactly: result) {
                return (.integer, Array(String(value).utf8))
            }
        }
        throw DocumentError("numeric overflow: the result needs more than 64 bits")
    }

    private func combine(_ a: Double, _ b: Double) -> Double {
        switch self {
        case .sum: a + b
        case .product: a * b
        case .power(let power): power(a, b)
        }
    }

    private func combine(_ a: Int128, _ b: Int128) throws -> (partialValue: Int128, overflow: Bool)
    {
        switch self {
        case .sum: return a.addingReportingOverflow(b)
        case .product: return a.multipliedReportingOverflow(by: b)
        case .power:
            guard b >= 0 else {
                throw DocumentError(
                    "numeric overflow: write a negative exponent of an integer with a decimal point"
                )
            }
            var result: (partialValue: Int128, overflow: Bool) = (1, false)
            // Only -1, 0 and 1 have higher powers that fit.
            for _ in 0..<Int(min(b, 64 + b % 2)) where !result.overflow {
                result = result.partialValue.multipliedReportingOverflow(by: a)
            }
            return result
        }
    }
}
