// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftPlatform

extension Timestamp {
    /// Reads an RFC 3339 time from 1970 on. Digits after the milliseconds are ignored.
    package init?(parsing text: String) {
        func numbers(_ part: Substring, as pattern: String) -> [Int64]? {
            guard part.map({ $0.isASCII && $0.isNumber ? "0" : $0 }) == Array(pattern) else {
                return nil
            }
            return part.split { !$0.isNumber }.compactMap { Int64($0) }
        }
        let text: String = String(text.uppercased().map { $0 == " " ? "T" : $0 })
        guard let fields = numbers(text.prefix(19), as: "0000-00-00T00:00:00"), fields[0] >= 1970
        else { return nil }
        // Years begin in March, so that the leap day comes last.
        let (year, month): (Int64, Int64) = (
            fields[0] - (fields[1] <= 2 ? 1 : 0), (fields[1] + 9) % 12
        )
        let leapDays: Int64 = year / 4 - year / 100 + year / 400
        let dayOfYear: Int64 = (153 * month + 2) / 5 + fields[2]
        let days: Int64 = year * 365 + leapDays + dayOfYear - 719_469
        let minutes: Int64 = (days * 24 + fields[3]) * 60 + fields[4]
        var time: Int64 = (minutes * 60 + fields[5]) * 1000
        guard Timestamp(milliseconds: time).description.prefix(19) == text.prefix(19) else {
            return nil
        }
        var rest: Substring = text.dropFirst(19)
        if rest.first == "." {
            let digits: Substring = rest.dropFirst().prefix { $0.isASCII && $0.isNumber }
            guard !digits.isEmpty, let fraction = Int64("\(digits)00".prefix(3)) else { return nil }
            (time, rest) = (time + fraction, rest.dropFirst(1 + digits.count))
        }
        if rest != "Z" {
            guard let zone = numbers(rest, as: "+00:00") ?? numbers(rest, as: "-00:00"),
                zone[0] < 24, zone[1] < 60
            else { return nil }
            let offset: Int64 = (zone[0] * 60 + zone[1]) * 60_000
            time += rest.first == "+" ? -offset : offset
        }
        self.init(milliseconds: time)
    }
}
