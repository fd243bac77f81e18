// SPDX-License-Identifier: Apache-2.0

/// A point in time as people and log collectors read it.
public struct Timestamp: CustomStringConvertible {
    /// Since 1970-01-01T00:00:00Z.
    public let milliseconds: Int64

    /// Creates a point in time.
    public init(milliseconds: Int64) { self.milliseconds = milliseconds }

    /// Such as `2026-11-21T12:00:00.250Z` (RFC 3339).
    public var description: String {
        let (day, time) = milliseconds.floorDivided(by: 86_400_000)
        let (year, month, dayOfMonth) = Self.date(ofDay: day)
        return "\(Self.padded(year, 4))-\(Self.padded(month, 2))-\(Self.padded(dayOfMonth, 2))"
            + "T\(Self.clock(time / 1000)).\(Self.padded(time % 1000, 3))Z"
    }

    /// Such as `Sat, 21 Nov 2026 12:00:00 GMT` (RFC 9110 §5.6.7).
    public var httpDate: String {
        let (day, time): (Int64, Int64) = milliseconds.floorDivided(by: 86_400_000)
        let date: (year: Int64, month: Int64, day: Int64) = Self.date(ofDay: day)
        let weekday: Substring = "ThuFriSatSunMonTueWed".dropFirst(
            3 * Int(day.floorDivided(by: 7).1)
        ).prefix(3)
        let month: Substring = "JanFebMarAprMayJunJulAugSepOctNovDec".prefix(3 * Int(date.month))
            .suffix(3)
        return
            "\(weekday), \(Self.padded(date.day, 2)) \(month) \(Self.padded(date.year, 4)) \(Self.clock(time / 1000)) GMT"
    }

    private static func clock(_ seconds: Int64) -> String {
        "\(padded(seconds / 3600, 2)):\(padded(seconds / 60 % 60, 2)):\(padded(seconds % 60, 2))"
    }

    /// The Gregorian date of a day counted from 1970-01-01 (Howard Hinnant, "chrono-Compatible
    /// Low-Level Date Algorithms", `civil_from_days`): years begin in March, so that the leap day
    /// comes last.
    private static func date(ofDay day: Int64) -> (year: Int64, month: Int64, day: Int64) {
        let (era, dayOfEra) = (day + 719_468).floorDivided(by: 146_097)
        let leaps = dayOfEra / 1460 - dayOfEra / 36_524 + dayOfEra / 146_096
        let yearOfEra = (dayOfEra - leaps) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        let month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        let year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
        return (year, month, dayOfYear - (153 * monthFromMarch + 2) / 5 + 1)
    }

    private static func padded(_ number: Int64, _ width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.count)) + digits
    }
}

extension Int64 {
    /// Quotient and remainder of a division that rounds down, so that the remainder is never
    /// negative.
    fileprivate func floorDivided(by divisor: Int64) -> (Int64, Int64) {
        let (quotient, remainder) = quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
    }
}
