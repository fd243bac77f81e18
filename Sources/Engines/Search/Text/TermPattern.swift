// SPDX-License-Identifier: Apache-2.0

/// Describes the words or tags that a condition looks for.
enum TermPattern {
    case exact([UInt8])
    /// The words that have this stem, and the stem itself.
    case stem([UInt8])
    case prefix([UInt8])
    /// Bytes, with ``anyByte`` or ``anyCharacter``, and ``anyBytes`` as wildcards.
    case glob([Int16])
    /// The words within an edit distance.
    case similar(FuzzyWord)

    static var anyByte: Int16 { -1 }
    static var anyBytes: Int16 { -2 }
    static var anyCharacter: Int16 { -3 }

    /// A text in which `*` and `?` are wildcards, unless a backslash precedes them.
    init(wildcards text: [UInt8], _ rules: SearchRules) {
        self = .glob(
            QueryScanner.unescape(text) { byte, isEscaped in
                switch isEscaped ? " " : Unicode.Scalar(byte) {
                case "*": Self.anyBytes
                case "?": rules == .release3 ? Self.anyByte : Self.anyCharacter
                default: Int16(byte)
                }
            })
    }

    /// A text with or without a `*` before it and after it.
    init(_ text: [UInt8], openStart: Bool, openEnd: Bool) {
        guard openStart else {
            self = openEnd ? .prefix(text) : .exact(text)
            return
        }
        self = .glob([Self.anyBytes] + text.map(Int16.init) + (openEnd ? [Self.anyBytes] : []))
    }

    /// What all matching terms start with.
    var commonPrefix: [UInt8] {
        switch self {
        case .exact(let text), .prefix(let text): text
        case .glob(let parts): parts.prefix { $0 >= 0 }.map(UInt8.init)
        case .stem, .similar: []
        }
    }

    func matches(_ term: [UInt8], _ meter: SearchMeter) -> Bool {
        meter.charge(3 + term.count / 16)
        switch self {
        case .exact(let text): return term == text
        case .stem(let stem): return term == stem || EnglishStemmer.stem(term) == stem
        case .prefix(let text): return term.starts(with: text)
        case .glob(let parts): return Self.matches(parts, term, meter)
        case .similar(let word): return word.matches(term, meter)
        }
    }

    private static func matches(_ parts: [Int16], _ term: [UInt8], _ meter: SearchMeter) -> Bool {
        var (part, byte, steps): (Int, Int, Int) = (0, 0, 0)
        var retry: (part: Int, byte: Int)?
        defer { meter.charge((steps + parts.count) / 8) }
        // A `*` must not leave a part of a character to a `?`.
        let skipsCharacters: Bool = parts.contains(anyCharacter)
        while byte < term.count {
            steps += 1
            if part < parts.count, parts[part] == anyBytes {
                part += 1
                retry = (part, byte)
            } else if part < parts.count, parts[part] == anyByte || parts[part] == Int16(term[byte])
            {
                (part, byte) = (part + 1, byte + 1)
            } else if part < parts.count, parts[part] == anyCharacter {
                part += 1
                _ = term.codePoint(at: &byte)
            } else if let last = retry {
                (part, byte) = last
                if skipsCharacters { _ = term.codePoint(at: &byte) } else { byte += 1 }
                retry = (part, byte)
            } else {
                return false
            }
        }
        return parts[part...].allSatisfy { $0 == anyBytes }
    }
}
