// SPDX-License-Identifier: Apache-2.0

/// The byte-wise rules for names in queries, and for the words of release 0.3.0.
enum Tokenizer {
    /// Letters, digits, the underscore, and all bytes beyond ASCII.
    @inline(__always)
    static func isPartOfWord(_ byte: UInt8) -> Bool {
        (byte | 0x20) &- 0x61 < 26 || byte &- 0x30 < 10 || byte == 0x5F || byte >= 0x80
    }

    /// Reads the word at an index, without its escapes; it is empty if there is none.
    static func readWord(in text: [UInt8], at index: inout Int) -> [UInt8] {
        let start: Int = index
        while index < text.count, isPartOfWord(text[index]) { index += 1 }
        var word: [UInt8] = Array(text[start..<index])
        while index < text.count {
            if text[index] == UInt8(ascii: "\\"), index + 1 < text.count {
                index += 1
            } else if !isPartOfWord(text[index]) {
                break
            }
            word.append(text[index])
            index += 1
        }
        return word
    }

    /// Lowers the Latin, Greek and Cyrillic letters.
    static func lowercased(_ text: [UInt8]) -> [UInt8] {
        var result: [UInt8] = text
        for index in text.indices {
            let byte: UInt8 = text[index]
            if byte &- 0x41 < 26 {
                result[index] = byte | 0x20
            } else if byte & 0xE0 == 0xC0, index + 1 < text.count, text[index + 1] & 0xC0 == 0x80 {
                let scalar: Int = lowercased(Int(byte & 0x1F) << 6 | Int(text[index + 1] & 0x3F))
                result[index] = 0xC0 | UInt8(scalar >> 6)
                result[index + 1] = 0x80 | UInt8(scalar & 0x3F)
            }
        }
        return result
    }

    private static func lowercased(_ scalar: Int) -> Int {
        switch scalar {
        case 0xC0...0xD6, 0xD8...0xDE, 0x391...0x3A1, 0x3A3...0x3AB, 0x410...0x42F: scalar + 0x20
        case 0x100...0x12F, 0x132...0x137, 0x14A...0x177, 0x218...0x21B, 0x460...0x481,
            0x48A...0x4BF:
            scalar | 1
        case 0x139...0x148, 0x179...0x17E: scalar + scalar & 1
        case 0x178: 0xFF
        case 0x386: 0x3AC
        case 0x388...0x38A: scalar + 0x25
        case 0x38C: 0x3CC
        case 0x38E...0x38F: scalar + 0x3F
        case 0x3C2: 0x3C3
        case 0x400...0x40F: scalar + 0x50
        default: scalar
        }
    }
}

/// The words that are neither indexed nor searched for.
struct StopWords: Sendable {
    /// Only looked up.
    private let words: Set<[UInt8]>
    /// A bit for the signature of each word. It spares most other words the lookup.
    private var filter: [UInt64] = Array(repeating: 0, count: 64)

    static let standard: StopWords = StopWords(
        """
        a an and are as at be but by for if in into is it no not of on or such that the their \
        then there these they this to was will with
        """.utf8.split(separator: 0x20).map(Array.init))

    init(_ list: [[UInt8]]) {
        words = Set(list)
        for bit in list.map(Self.signature) { filter[bit >> 6] |= 1 &<< UInt64(bit) }
    }

    func contains(_ word: [UInt8]) -> Bool {
        let bit: Int = Self.signature(of: word)
        return filter[bit >> 6] &>> UInt64(bit) & 1 == 1 && words.contains(word)
    }

    private static func signature(of word: [UInt8]) -> Int {
        guard let first = word.first, let last = word.last else { return 0 }
        return (word.count &* 961 &+ Int(first) &* 31 &+ Int(last)) & 4095
    }
}
