// SPDX-License-Identifier: Apache-2.0

/// A sum of floating-point numbers without rounding errors, so that it does not depend on their order.
///
/// It is kept as several numbers, each with the rounding error of the one before it (Shewchuk's expansions).
struct ExactSum {
    private var (high, low): (Double, Double) = (0, 0)
    /// They do not overlap, and the smallest comes first.
    private var rest: [Double] = []
    /// The same for the numbers whose sum could overflow, scaled down.
    private var huge: [Double] = []
    private var infinite: Double = 0

    @inline(__always)
    mutating func add(_ number: Double) {
        guard abs(number) < 0x1p960 else {
            if number.isFinite { Self.add(number * 0x1p-64, to: &huge) } else { infinite += number }
            return
        }
        let error: Double = Self.add(Self.add(number, to: &high), to: &low)
        if error != 0 { Self.add(error, to: &rest) }
    }

    mutating func add(productOf a: Double, _ b: Double) {
        add(a * b)
        add((-a * b).addingProduct(a, b))
    }

    /// Numbers with the same sum. None is NaN.
    var parts: [Double] {
        let large: Double = largeValue
        return ([high, low] + rest + (large.isNaN ? [.infinity, -.infinity] : [large])).filter {
            $0 != 0
        }
    }

    var value: Double {
        guard low != 0 || !rest.isEmpty else { return largeValue + high }
        var all: [Double] = rest
        Self.add(low, to: &all)
        Self.add(high, to: &all)
        return largeValue + Self.rounded(all)
    }

    private var largeValue: Double { infinite + Self.rounded(huge) * 0x1p64 }

    /// - Returns: The rounding error.
    @inline(__always)
    private static func add(_ number: Double, to sum: inout Double) -> Double {
        let old: Double = sum
        sum += number
        let added: Double = sum - old
        return (old - (sum - added)) + (number - added)
    }

    private static func add(_ number: Double, to expansion: inout [Double]) {
        var sum: Double = number
        for index in expansion.indices { expansion[index] = add(expansion[index], to: &sum) }
        expansion.append(sum)
        expansion.removeAll { $0 == 0 }
    }

    /// The number that is nearest to the sum of an expansion.
    private static func rounded(_ expansion: [Double]) -> Double {
        var (sum, error, smaller): (Double, Double, ArraySlice<Double>) = (0, 0, expansion[...])
        while error == 0, let part = smaller.popLast() { error = add(part, to: &sum) }
        // If the error is half a unit in the last place, the smaller parts break the tie.
        let other: Double = sum + 2 * error
        return smaller.last?.sign == error.sign && other - sum == 2 * error ? other : sum
    }
}
