// SPDX-License-Identifier: Apache-2.0

/// A second in the Gregorian calendar, in UTC.
struct CivilTime {
    /// The seconds since 1970.
    let timestamp: Int
    let year: Int
    /// Both count from 1.
    let (month, day): (Int, Int)
    /// Both count from 0, and a week starts on Sunday.
    let (dayOfYear, weekday): (Int, Int)
    let secondOfDay: Int

    /// Returns nil before the year 1, and after some 30 million years.
    init?(_ seconds: Double) {
        guard seconds >= -62_135_596_800, seconds <= 1e15 else { return nil }
        timestamp = Int(seconds)
        secondOfDay = (timestamp % 86_400 + 86_400) % 86_400
        let days: Int = (timestamp - secondOfDay) / 86_400
        var (year, month): (Int, Int) = (1971 + days * 400 / 146_097, 12)
        while Self.days(before: 1, of: year) > days { year -= 1 }
        while Self.days(before: month, of: year) > days { month -= 1 }
        (self.year, self.month, day) = (year, month, days - Self.days(before: month, of: year) + 1)
        (dayOfYear, weekday) = (days - Self.days(before: 1, of: year), (days % 7 + 11) % 7)
    }

    /// The days from 1970 to the start of a month.
    static func days(before month: Int, of year: Int) -> Int {
        // In years that start in March, the leap day comes last.
        let (years, months): (Int, Int) = month > 2 ? (year, month - 3) : (year - 1, month + 9)
        let leapDays: Int = years / 4 - years / 100 + years / 400
        return 365 * years + leapDays + (153 * months + 2) / 5 - 719_468
    }
}
