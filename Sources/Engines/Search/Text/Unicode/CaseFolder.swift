// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// Converts text to the form for Unicode's canonical caseless match: it decomposes, folds the case, and composes again (NFC).
///
/// It also drops a dot above an `i`, which is what folding leaves of `İ`, so that `istanbul` equals `İstanbul`.
struct CaseFolder {
    /// Code points, with their combining class in the top byte.
    private var codes: [UInt32] = []
    private var scratch: [UInt32] = []

    /// Only looked up.
    private static let compositions: [UInt64: UInt32] = Dictionary(
        uniqueKeysWithValues: CharacterTable.composites.codes.enumerated().map { index, code in
            (CharacterTable.composites.values(at: index).reduce(0) { $0 << 32 | UInt64($1) }, code)
        })

    /// Which tables have a code point. None has one beyond these.
    private static let traits: [UInt8] = {
        var traits: [UInt8] = Array(repeating: 0, count: 0x30000)
        let composites: CharacterTable = .composites
        let excluded: [UInt32] = CharacterTable.excludedComposites.codes
        let seconds: [UInt32] = composites.codes.indices.compactMap {
            composites.values(at: $0).last
        }
        for code in CharacterTable.folding.codes { traits[Int(code)] |= folds }
        for code in CharacterTable.combiningClasses.codes { traits[Int(code)] |= isReordered }
        for code in composites.codes { traits[Int(code)] |= isComposite }
        for code in excluded { traits[Int(code)] |= isExcluded }
        for code in seconds + Array(0x1161...0x11C2) { traits[Int(code)] |= composes }
        return traits
    }()

    private static var folds: UInt8 { 1 }
    private static var isReordered: UInt8 { 2 }
    private static var isComposite: UInt8 { 4 }
    private static var isExcluded: UInt8 { 8 }
    private static var composes: UInt8 { 16 }

    private static func has(_ trait: UInt8, _ code: UInt32) -> Bool {
        code < 0x30000 && traits[Int(code)] & trait != 0
    }

    mutating func fold(_ text: inout [UInt8]) {
        var offset: Int = 0
        while offset < text.count {
            if text[offset] &- 0x41 < 26 { text[offset] |= 0x20 }
            let code: UInt32 = text.codePoint(at: &offset)
            if code >= 0x80, Self.has(~Self.isComposite, code) { return convert(&text) }
        }
    }

    private mutating func convert(_ text: inout [UInt8]) {
        var offset: Int = 0
        codes.removeAll(keepingCapacity: true)
        while offset < text.count { decompose(text.codePoint(at: &offset)) }
        orderMarks()
        swap(&codes, &scratch)
        codes.removeAll(keepingCapacity: true)
        for entry in scratch {
            let code: UInt32 = entry & 0xFF_FFFF
            if Self.has(Self.folds, code), let folded = CharacterTable.folding[code] {
                for part in folded { decompose(part) }
            } else if code != 0x307 || codes.last != 0x69 {
                codes.append(entry)
            }
        }
        compose()
        text.removeAll(keepingCapacity: true)
        for code in scratch { text.append(codePoint: code) }
    }

    /// Hangul syllables stay whole, because they would be composed again.
    private mutating func decompose(_ code: UInt32) {
        if Self.has(Self.isComposite | Self.isExcluded, code),
            let parts = CharacterTable.composites[code] ?? CharacterTable.excludedComposites[code]
        {
            for part in parts { decompose(part) }
        } else if Self.has(Self.isReordered, code) {
            codes.append(CharacterTable.combiningClasses.value(upTo: code) << 24 | code)
        } else {
            codes.append(code)
        }
    }

    private mutating func orderMarks() {
        var start: Int = 0
        for end in 0...codes.count where end == codes.count || codes[end] >> 24 == 0 {
            if end - start > 1 {
                let marks: [UInt32] = codes[start..<end].sorted { $0 >> 24 < $1 >> 24 }
                codes.replaceSubrange(start..<end, with: marks)
            }
            start = end + 1
        }
    }

    /// Leaves the result in `scratch`.
    private mutating func compose() {
        scratch.removeAll(keepingCapacity: true)
        var (starter, lastClass): (Int?, UInt32) = (nil, 0)
        for entry in codes {
            let (code, combiningClass): (UInt32, UInt32) = (entry & 0xFF_FFFF, entry >> 24)
            if let starter, lastClass == 0 || lastClass < combiningClass,
                let composite = Self.composite(scratch[starter], code)
            {
                scratch[starter] = composite
                continue
            }
            if combiningClass == 0 { starter = scratch.count }
            lastClass = combiningClass
            scratch.append(code)
        }
    }

    private static func composite(_ first: UInt32, _ second: UInt32) -> UInt32? {
        guard has(composes, second) else { return nil }
        if first &- 0x1100 < 19, second &- 0x1161 < 21 {
            return 0xAC00 + ((first - 0x1100) * 21 + (second - 0x1161)) * 28
        }
        if first &- 0xAC00 < 11_172, (first - 0xAC00) % 28 == 0, second &- 0x11A8 < 27 {
            return first + (second - 0x11A7)
        }
        return compositions[UInt64(first) << 32 | UInt64(second)]
    }
}
