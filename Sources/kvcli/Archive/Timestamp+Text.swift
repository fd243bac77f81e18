// SPDX-License-Identifier: Apache-2.0

import SwiftRaftObjectStore
import SwiftRaftPlatform

extension Timestamp {
    /// Reads a time as people and tools write it: in Unix seconds or milliseconds, or as a date and a time with its zone.
    init?(input: String) {
        let text: Substring = input.uppercased()[...].withoutBlankEnds
        guard let time = Self.unixTime(text) ?? Timestamp(parsing: Self.normalized(text)) else {
            return nil
        }
        self = time
    }

    /// Shorter numbers are refused, because `20261121` is more likely a date.
    private static func unixTime(_ text: Substring) -> Timestamp? {
        let parts: [Substring] = text.dropFirst(text.first == "@" ? 1 : 0).split(
            separator: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2,
            parts.allSatisfy({ !$0.isEmpty && $0.allSatisfy { $0.isASCII && $0.isNumber } }),
            let number = Int64(parts[0])
        else { return nil }
        if parts.count == 1, parts[0].count == 13 { return Timestamp(milliseconds: number) }
        guard 9...10 ~= parts[0].count,
            let fraction = Int64("\(parts.dropFirst().first ?? "")000".prefix(3))
        else { return nil }
        return Timestamp(milliseconds: number * 1000 + fraction)
    }

    /// Rewrites other forms of the seconds and the zone as RFC 3339 has them.
    private static func normalized(_ text: Substring) -> String {
        let rest: Substring = text.dropFirst(16)
        let seconds: Substring = rest.prefix { $0.isNumber || ":.,".contains($0) }
        var zone: Substring = rest.dropFirst(seconds.count).withoutBlankEnds
        if zone.hasPrefix("UTC") || zone.hasPrefix("GMT") {
            zone = zone.count == 3 ? "Z" : zone.dropFirst(3)
        } else if let space = zone.firstIndex(of: " "),
            zone[space...].dropFirst().allSatisfy(\.isLetter), zone.first != "Z"
        {
            // Go writes the zone's name after its offset.
            zone = zone[..<space]
        }
        if zone.count == 3 { zone += "00" }
        if zone.count == 5 { zone.insert(":", at: zone.index(zone.startIndex, offsetBy: 3)) }
        return String(text.prefix(16))
            + (seconds.isEmpty ? ":00" : String(seconds.map { $0 == "," ? "." : $0 }))
            + String(zone)
    }
}

extension Int64 {
    /// Milliseconds since 1970 as a time, such as `2026-11-21T12:00:00.250Z`.
    var timeText: String { Timestamp(milliseconds: self).description }
}
