// SPDX-License-Identifier: Apache-2.0

/// Formats numbers for the command line's output.
enum Figures {
    /// Formats a number with commas as thousands separators.
    static func grouped(_ number: UInt64) -> String {
        var text = ""
        for (position, digit) in "\(number)".reversed().enumerated() {
            if position > 0, position % 3 == 0 { text.append(",") }
            text.append(digit)
        }
        return String(text.reversed())
    }

    static func grouped(_ number: Int) -> String { grouped(UInt64(max(0, number))) }

    /// Formats a count of thousandths with three decimals, so that 1250 becomes `1.250`.
    static func decimal(thousandths: UInt64) -> String {
        "\(thousandths / 1000).\("\(1000 + thousandths % 1000)".dropFirst())"
    }

    /// Returns the rate per second of `count` events in the given time, rounded down, or 0 if the time is zero.
    static func rate(_ count: UInt64, perSecondIn nanoseconds: UInt64) -> UInt64 {
        guard nanoseconds > 0 else { return 0 }
        let (high, low) = count.multipliedFullWidth(by: 1_000_000_000)
        guard high < nanoseconds else { return .max }
        return nanoseconds.dividingFullWidth((high, low)).quotient
    }
}
