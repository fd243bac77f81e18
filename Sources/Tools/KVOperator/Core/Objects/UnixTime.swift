// SPDX-License-Identifier: Apache-2.0

/// Parses the times of Kubernetes, such as `2026-11-21T12:00:00Z`.
enum UnixTime {
    /// Returns the seconds since 1970, or nil for another format.
    static func seconds(_ text: String?) -> Int? {
        guard let text, text.utf8.count == 20, text.last == "Z" else { return nil }
        let parts: [Int] = text.split { !$0.isNumber }.compactMap { UInt16($0).map(Int.init) }
        guard parts.count == 6 else { return nil }
        // A year that starts in March has its leap day at the end.
        let year: Int = parts[0] - (parts[1] <= 2 ? 1 : 0)
        let dayOfYear: Int = (153 * ((parts[1] + 9) % 12) + 2) / 5 + parts[2] - 1
        let days: Int = 365 * year + year / 4 - year / 100 + year / 400 + dayOfYear - 719_468
        return 86_400 * days + 3600 * parts[3] + 60 * parts[4] + parts[5]
    }
}
