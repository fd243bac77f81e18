// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// A number with an optional unit, such as `300`, `10_000`, `1.5 GB` or `2s`.
struct Quantity {
    /// The number is `digits / scale`.
    private let digits: Int
    private let scale: Int
    /// In lower case; empty if there is none.
    let unit: String

    /// Bytes per unit. As in redis.conf, `k` is 1000 and `kb` is 1024.
    static let sizeUnits: [String: Int] = {
        var units = ["": 1, "b": 1, "bytes": 1]
        var decimal = 1
        for (power, letter) in ["k", "m", "g", "t"].enumerated() {
            decimal *= 1000
            units[letter] = decimal
            for suffix in ["b", "i", "ib"] { units[letter + suffix] = 1 << (10 * (power + 1)) }
        }
        return units
    }()

    /// Milliseconds per unit.
    static let timeUnits: [String: Int] = {
        let names = [
            1: "ms msec millisecond milliseconds", 1000: "s sec second seconds",
            60_000: "m min minute minutes", 3_600_000: "h hour hours", 86_400_000: "d day days",
            604_800_000: "w week weeks",
        ]
        return Dictionary(
            uniqueKeysWithValues: names.flatMap { factor, words in
                words.split(separator: " ").map { (String($0), factor) }
            })
    }()

    /// Returns nil if the text is no number.
    /// - Throws: If a comma or a point could be a decimal or a thousands separator.
    init?(_ text: String) throws(OptionsError) {
        let text = text.dropFirst(text.first == "+" ? 1 : 0)
        let number = text.prefix { $0.isASCII && $0.isNumber || "_,.".contains($0) }
        unit = text[number.endIndex...].withoutBlankEnds.lowercased()
        guard number.contains(where: \.isNumber) else { return nil }
        let groups = number.split(separator: ",", omittingEmptySubsequences: false)
        let parts = number.split(separator: ".", omittingEmptySubsequences: false)
        let isGrouped =
            unit.isEmpty && parts.count == 1 && groups.dropFirst().allSatisfy { $0.count == 3 }
        let mayBeGrouped =
            parts.count > 2 || parts.count == 2 && parts[1].count == 3 && Int(parts[0]) != 0
        guard groups.count == 1 || isGrouped, !mayBeGrouped else {
            throw OptionsError(
                "\"\(text)\" is ambiguous; write the number without thousands separators, such as 1500 or 1.5"
            )
        }
        let decimals = parts.count == 2 ? parts[1].count(where: \.isNumber) : 0
        guard decimals <= 9, let digits = Int(number.filter(\.isNumber)) else { return nil }
        self.digits = digits
        scale = (0..<decimals).reduce(1) { scale, _ in scale * 10 }
    }

    /// The number times a factor; `Int.max` if that is too large.
    ///
    /// Returns nil for a fraction of the smallest unit, such as 1.5 bytes. Otherwise the result is rounded down.
    func times(_ factor: Int) -> Int? {
        guard factor > 1 || digits % scale == 0 else { return nil }
        return Int(clamping: Int128(digits) * Int128(factor) / Int128(scale))
    }
}
