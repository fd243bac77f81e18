// SPDX-License-Identifier: Apache-2.0

/// Powers, logarithms and angles that are the same to the last bit on every machine.
///
/// The system's differ from one version to the next. These are made of additions, multiplications
/// and divisions, which IEEE 754 defines to the bit, with twice the digits of a double on the way;
/// so what is rounded in the end is right but for one case in billions.
///
/// Angles first try a shortcut from `Maths+Shortcuts.swift`, which returns either the same result or none.
package enum Maths {
    /// A number as the sum of two doubles, of which the second is what the first leaves out.
    struct Precise {
        var high: Double
        var low = 0.0

        static let ln2 = Precise(high: 0.6931471805599453, low: 2.319046813846299558e-17)
        static let ln10 = Precise(high: 2.302585092994046, low: -2.170756223382249351e-16)
        static let halfPi = Precise(high: 1.5707963267948966, low: 6.123233995736766036e-17)
        static let one = Precise(high: 1)

        var value: Double { high + low }

        /// The exact sum of two doubles.
        static func sum(_ a: Double, _ b: Double) -> Precise {
            let high = a + b
            let part = high - a
            return Precise(high: high, low: (a - (high - part)) + (b - part))
        }
        /// The exact product of two doubles.
        static func product(_ a: Double, _ b: Double) -> Precise {
            let high = a * b
            return Precise(high: high, low: (-high).addingProduct(a, b))
        }
        static func + (a: Precise, b: Precise) -> Precise {
            let high = sum(a.high, b.high)
            return sum(high.high, high.low + a.low + b.low)
        }
        static prefix func - (a: Precise) -> Precise { Precise(high: -a.high, low: -a.low) }
        static func - (a: Precise, b: Precise) -> Precise { a + -b }
        static func * (a: Precise, b: Precise) -> Precise {
            let high = product(a.high, b.high)
            return sum(high.high, high.low + (a.high * b.low + a.low * b.high))
        }
        static func / (a: Precise, b: Precise) -> Precise {
            let first = a.high / b.high
            let rest = a - b * Precise(high: first)
            let second = rest.high / b.high
            let third = (rest - b * Precise(high: second)).high / b.high
            return sum(first, second) + Precise(high: third)
        }
        var squareRoot: Precise {
            guard high > 0 else { return Precise(high: 0) }
            let root = high.squareRoot()
            return Precise.sum(root, (self - Precise.product(root, root)).high / (2 * root))
        }
    }

    // MARK: Powers

    package static func power(_ x: Double, _ y: Double) -> Double {
        if y == 0 || x == 1 { return 1 }
        if x.isNaN || y.isNaN { return .nan }
        let isWhole = y.rounded(.towardZero) == y
        let isOdd = isWhole && abs(y) < 0x1p53 && Int(y) % 2 != 0
        if x == 0 || x.isInfinite || y.isInfinite {
            let grows = y.isInfinite ? (abs(x) > 1) == (y > 0) : (x == 0) == (y < 0)
            if y.isInfinite, abs(x) == 1 { return 1 }
            let magnitude = grows ? Double.infinity : 0
            return x.sign == .minus && isOdd ? -magnitude : magnitude
        }
        if x < 0, !isWhole { return .nan }
        if isWhole, abs(y) <= 1024 {
            let result = wholePower(Precise(high: x), Int(abs(y)))
            if result.high.isFinite, result.low.isFinite, abs(result.high) > 0x1p-900 {
                return y < 0 ? (Precise.one / result).value : result.value
            }
        }
        let logarithm = logarithm(abs(x))
        let magnitude =
            abs(logarithm.high * y) < 1000
            ? exponential(logarithm * Precise(high: y)) : logarithm.high * y > 0 ? .infinity : 0
        return x < 0 && isOdd ? -magnitude : magnitude
    }

    private static func wholePower(_ base: Precise, _ exponent: Int) -> Precise {
        var (result, square, rest) = (Precise.one, base, exponent)
        while rest > 0 {
            if rest % 2 == 1 { result = result * square }
            rest /= 2
            if rest > 0 { square = square * square }
        }
        return result
    }

    package static func exp(_ x: Double) -> Double {
        x.isNaN ? x : exponential(Precise(high: x))
    }

    private static func exponential(_ x: Precise) -> Double {
        if x.high > 710 { return .infinity }
        if x.high < -746 { return 0 }
        let (power, factor) = splitExponential(x)
        // In two steps, because two to that power alone may be too large.
        let half = power / 2
        return factor.value * Double(sign: .plus, exponent: half, significand: 1)
            * Double(sign: .plus, exponent: power - half, significand: 1)
    }

    /// e^x as 2^power times a number near one.
    private static func splitExponential(_ x: Precise) -> (power: Int, factor: Precise) {
        guard x.high.isFinite else { return (0, Precise(high: .nan)) }
        let power = (x.high / Precise.ln2.high).rounded()
        let rest = x - Precise(high: power) * Precise.ln2
        // The series is short for a 256th of it, which is then squared eight times.
        let small = Precise(high: rest.high / 256, low: rest.low / 256)
        var sum = Precise.one
        for divisor in stride(from: 11.0, to: 0, by: -1) {
            sum = Precise.one + small * sum / Precise(high: divisor)
        }
        for _ in 0..<8 { sum = sum * sum }
        return (Int(power), sum)
    }

    package static func log(_ x: Double) -> Double { logarithm(x, in: .one) }
    package static func log10(_ x: Double) -> Double { logarithm(x, in: .ln10) }

    private static func logarithm(_ x: Double, in unit: Precise) -> Double {
        if x.isNaN || x < 0 { return .nan }
        if x == 0 { return -.infinity }
        return x.isInfinite ? x : (logarithm(x) / unit).value
    }

    private static func logarithm(_ x: Double) -> Precise {
        var (significand, exponent) = (x.significand, Int(x.exponent))
        if significand > 1.4142135623730951 {
            significand /= 2
            exponent += 1
        }
        // ln m = 2 artanh ((m - 1) / (m + 1))
        let ratio =
            Precise(high: significand - 1) / Precise.sum(significand, 1)
        let square = ratio * ratio
        var sum = Precise(high: 0)
        for divisor in stride(from: 45.0, to: 0, by: -2) {
            sum = Precise.one / Precise(high: divisor) + square * sum
        }
        let part = ratio * sum
        return part + part + Precise(high: Double(exponent)) * Precise.ln2
    }

    // MARK: Angles

    package static func sin(_ x: Double) -> Double { quickSine(x) ?? turn(x).sine.value }
    package static func cos(_ x: Double) -> Double { quickCosine(x) ?? turn(x).cosine.value }
    package static func tan(_ x: Double) -> Double {
        let (sine, cosine) = turn(x)
        return (sine / cosine).value
    }

    static func turn(_ x: Double) -> (sine: Precise, cosine: Precise) {
        guard abs(x) < 0x1p52 else { return (Precise(high: .nan), Precise(high: .nan)) }
        let quarters = (x / Precise.halfPi.high).rounded()
        let angle =
            Precise(high: x) - Precise.product(quarters, Precise.halfPi.high)
            - Precise.product(quarters, Precise.halfPi.low)
        let square = -(angle * angle)
        var (sine, cosine) = (Precise.one, Precise.one)
        for index in stride(from: 28.0, to: 0, by: -2) {
            cosine = Precise.one + square * cosine / Precise(high: index * (index - 1))
            sine = Precise.one + square * sine / Precise(high: index * (index + 1))
        }
        sine = x == 0 ? Precise(high: x) : angle * sine
        return switch Int(quarters) & 3 {
        case 0: (sine, cosine)
        case 1: (cosine, -sine)
        case 2: (-sine, -cosine)
        case _: (-cosine, sine)
        }
    }

    package static func atan(_ x: Double) -> Double {
        if x.isNaN || x == 0 { return x }
        return x.isInfinite ? angle(1, 0, x) : angle(x, 1, x)
    }

    package static func atan2(_ y: Double, _ x: Double) -> Double {
        if x.isNaN || y.isNaN { return .nan }
        if y == 0 { return x.sign == .minus ? (y.sign == .minus ? -.pi : .pi) : y }
        if x.isInfinite || y.isInfinite {
            return angle(y.isInfinite ? 1 : 0, x.isInfinite ? (x < 0 ? -1 : 1) : 0, y)
        }
        return angle(y, x, y)
    }

    /// The angle of a point; its sign is that of `sign`.
    private static func angle(_ y: Double, _ x: Double, _ sign: Double) -> Double {
        let (y, width) = (abs(y), abs(x))
        let isSteep = y > width
        let ratio =
            isSteep
            ? Precise(high: width) / Precise(high: y) : Precise(high: y) / Precise(high: width)
        func unfolded(_ angle: Precise) -> Precise {
            let angle: Precise = isSteep ? Precise.halfPi - angle : angle
            return x < 0 ? Precise.halfPi + Precise.halfPi - angle : angle
        }
        let quick: Precise? = roughArctangent(ratio).map(unfolded)
        let angle: Double =
            quick.flatMap { $0.certainValue(relativeTo: $0.high) }
            ?? unfolded(arctangent(ratio)).value
        return sign < 0 ? -angle : angle
    }

    /// - Parameter ratio: From 0 to 1.
    static func arctangent(_ ratio: Precise) -> Precise {
        var ratio: Precise = ratio
        // Half the angle three times, and the series is short.
        for _ in 0..<3 { ratio = ratio / (Precise.one + (Precise.one + ratio * ratio).squareRoot) }
        let square = -(ratio * ratio)
        var sum = Precise(high: 0)
        for divisor in stride(from: 35.0, to: 0, by: -2) {
            sum = Precise.one / Precise(high: divisor) + square * sum
        }
        return ratio * sum * Precise(high: 8)
    }

    package static func asin(_ x: Double) -> Double {
        guard abs(x) <= 1 else { return .nan }
        if x == 0 { return x }
        let rest = (Precise.one - Precise.product(x, x)).squareRoot
        return angle(x, rest.value, x)
    }

    package static func acos(_ x: Double) -> Double {
        guard abs(x) <= 1 else { return .nan }
        return angle((Precise.one - Precise.product(x, x)).squareRoot.value, x, 1)
    }

    // MARK: Hyperbolic functions

    package static func sinh(_ x: Double) -> Double {
        abs(x) < 1e-5 ? x + x * x * x / 6 : hyperbolic(x).sine
    }
    package static func cosh(_ x: Double) -> Double { hyperbolic(x).cosine }
    package static func tanh(_ x: Double) -> Double {
        if abs(x) > 22 { return x > 0 ? 1 : -1 }
        if abs(x) < 1e-5 { return x - x * x * x / 3 }
        let square = Precise.one / growth(2 * x)
        return ((Precise.one - square) / (Precise.one + square)).value
    }

    private static func hyperbolic(_ x: Double) -> (sine: Double, cosine: Double) {
        if x.isNaN { return (x, x) }
        guard abs(x) < 300 else {
            let half = exp(abs(x) / 2)
            let value = half / 2 * half
            return (x < 0 ? -value : value, value)
        }
        let (up, down) = (growth(x), Precise.one / growth(x))
        return ((up - down).value / 2, (up + down).value / 2)
    }

    /// e^x, which is not very large.
    private static func growth(_ x: Double) -> Precise {
        let (power, factor) = splitExponential(Precise(high: x))
        return factor * Precise(high: Double(sign: .plus, exponent: power, significand: 1))
    }
}
