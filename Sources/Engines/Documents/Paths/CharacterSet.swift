// SPDX-License-Identifier: Apache-2.0

/// The code points that one position of a ``RegularExpression`` accepts.
struct CharacterSet {
    enum CaseRule { case exact, ignoredInASCII, ignored }

    var ranges: [ClosedRange<UInt32>] = []
    /// One bit for each of Unicode's general categories that belongs to the set.
    var categories: UInt32 = 0
    var isInverted: Bool = false
    var cases: CaseRule = .exact

    /// In the order of the values of ``CharacterTable/categories``.
    private static let categoryNames: [Substring] =
        "Cn Cc Cf Co Cs Ll Lm Lo Lt Lu Mc Me Mn Nd Nl No Pc Pd Pe Pf Pi Po Ps Sc Sk Sm So Zl Zp Zs"
        .split(separator: " ")
    private static let asciiCategories: [UInt32] = (0..<0x80).map(
        CharacterTable.categories.value(upTo:))

    static let asciiWord: CharacterSet = CharacterSet(
        ranges: [0x30...0x39, 0x41...0x5A, 0x5F...0x5F, 0x61...0x7A])
    static let word: CharacterSet = .of(["L", "M", "Nd", "Nl", "Pc"])
    static let digit: CharacterSet = .of(["Nd"])
    static let space: CharacterSet = CharacterSet(ranges: [
        9...13, 0x20...0x20, 0x85...0x85, 0xA0...0xA0, 0x1680...0x1680, 0x2000...0x200A,
        0x2028...0x2029, 0x202F...0x202F, 0x205F...0x205F, 0x3000...0x3000,
    ])

    /// The general categories whose names have one of some prefixes.
    static func of(_ prefixes: [String]) -> CharacterSet {
        var set: CharacterSet = CharacterSet()
        for (bit, name) in categoryNames.enumerated()
        where prefixes.contains(where: { name.utf8.starts(with: $0.utf8) }) {
            set.categories |= 1 << UInt32(bit)
        }
        return set
    }

    static func only(_ code: UInt32) -> CharacterSet { CharacterSet(ranges: [code...code]) }

    /// The code point of a set that has only one.
    var single: UInt32? { ranges.count == 1 && ranges[0].count == 1 ? ranges[0].lowerBound : nil }

    /// The opposite of a class such as `\d`, which has either categories or ascending ranges.
    var complement: CharacterSet {
        guard categories == 0 else { return CharacterSet(categories: ~categories) }
        let starts: [UInt32] = [0] + ranges.map { $0.upperBound + 1 }
        return CharacterSet(
            ranges: zip(starts, ranges.map { $0.lowerBound - 1 } + [.max]).map { $0...$1 })
    }

    /// The additional work of ``contains(_:)``, in instructions.
    var cost: Int { ranges.count / 8 + (cases == .ignored ? 2 : 0) }

    func contains(_ code: UInt32) -> Bool {
        var variant: UInt32 = code
        repeat {
            if lists(variant) { return !isInverted }
            variant = nextCase(of: variant)
        } while variant != code
        return isInverted
    }

    private func lists(_ code: UInt32) -> Bool {
        if ranges.contains(where: { $0.contains(code) }) { return true }
        guard categories != 0 else { return false }
        let category: UInt32 =
            code < 0x80
            ? Self.asciiCategories[Int(code)] : CharacterTable.categories.value(upTo: code)
        return categories >> category & 1 == 1
    }

    /// The cases of a letter form a cycle.
    private func nextCase(of code: UInt32) -> UInt32 {
        switch cases {
        case .exact: code
        case .ignoredInASCII: (code | 0x20) &- 0x61 < 26 ? code ^ 0x20 : code
        case .ignored: CharacterTable.caseCycles[code]?.first ?? code
        }
    }
}
