// SPDX-License-Identifier: Apache-2.0

// Approximations that start from a table at multiples of 1/64, and need only a few terms from there.
//
// Their terms in plain doubles are below 2⁻¹⁵ of the result, so they are right to about 65 bits. A result is used only if every number within
// four times that error rounds to the same double, which is then also the result of the long series (Ziv, "Fast evaluation of
// elementary mathematical functions with correctly rounded last bit", 1991). About one argument in 500 needs the long series.
extension Maths {
    private static let sinesAndCosines: [(sine: Precise, cosine: Precise)] = (0...256).map {
        turn(Double($0) / 64)
    }
    private static let arctangents: [Precise] = (0...64).map {
        arctangent(Precise(high: Double($0) / 64))
    }

    static func quickSine(_ x: Double) -> Double? {
        guard let (sine, cosine, offset) = nearestAngle(to: abs(x)) else { return nil }
        return rotate(sine, cosine, by: offset).map { x < 0 ? -$0 : $0 }
    }

    static func quickCosine(_ x: Double) -> Double? {
        guard let (sine, cosine, offset) = nearestAngle(to: abs(x)) else { return nil }
        return rotate(cosine, -sine, by: offset)
    }

    /// The offset from the angle in the table is exact.
    @inline(__always)
    private static func nearestAngle(to x: Double) -> (Precise, Precise, offset: Double)? {
        guard x <= 4 else { return nil }
        let index: Int = Int((x * 64).rounded())
        let (sine, cosine): (Precise, Precise) = sinesAndCosines[index]
        return (sine, cosine, x - Double(index) / 64)
    }

    /// a·cos h + b·sin h, for |h| ≤ 1/128.
    @inline(__always)
    private static func rotate(_ a: Precise, _ b: Precise, by h: Double) -> Double? {
        let square: Double = h * h
        let cosineRest: Double = square * (-0.5 + square * (1.0 / 24 - square * (1.0 / 720)))
        let sineRest: Double = square * (-1.0 / 6 + square * (1.0 / 120 - square * (1.0 / 5040)))
        let slope: Precise = Precise.product(b.high, h)
        var sum: Precise = Precise.sum(a.high, slope.high)
        let lows: Double = sum.low + slope.low + a.low + b.low * h
        sum.low = lows + slope.high * sineRest + a.high * cosineRest
        return sum.certainValue(relativeTo: abs(a.high) + abs(h))
    }

    /// Approximates the arctangent of a number from 0 to 1.
    /// - Returns: nil for a number so small that its low digits may have underflowed.
    static func roughArctangent(_ ratio: Precise) -> Precise? {
        guard ratio.high > 0x1p-300, ratio.high <= 1 else { return nil }
        let index: Int = Int(ratio.high * 64 + 0.5)
        let near: Precise = Precise(high: Double(index) / 64)
        // atan r = atan n + atan ((r − n) / (1 + r·n))
        let offset: Precise = index == 0 ? ratio : (ratio - near) / (Precise.one + ratio * near)
        let square: Double = offset.high * offset.high
        let higher: Double = 1.0 / 5 - square * (1.0 / 7 - square * (1.0 / 9))
        let rest: Double = offset.high * square * (square * higher - 1.0 / 3)
        return arctangents[index] + Precise(high: offset.high, low: offset.low + rest)
    }
}

extension Maths.Precise {
    /// The nearest double; nil unless an error of 2⁻⁶³ times `scale` would leave it the same.
    @inline(__always)
    func certainValue(relativeTo scale: Double) -> Double? {
        let error: Double = scale * 0x1p-63
        let least: Double = high + (low - error)
        return least == high + (low + error) ? least : nil
    }
}
