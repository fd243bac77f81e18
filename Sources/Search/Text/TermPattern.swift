// SPDX-License-Identifier: Apache-2.0

/// Describes the words or tags that a condition looks for.
enum TermPattern {
    case exact([UInt8])
    /// The words that have this stem, and the stem itself.
    case stem([UInt8])
    case prefix([UInt8])
    /// Bytes, with ``anyByte`` and ``anyBytes`` as wildcards.
    case glob([Int16])
    /// The words within an edit distance.
    case similar([UInt8], distance: Int)

    static var anyByte: Int16 { -1 }
    static var anyBytes: Int16 { -2 }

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
        case .similar(let text, let distance):
            guard abs(text.count - term.count) <= distance else { return false }
            meter.charge(text.count * term.count / 8)
            return Self.editDistance(text, term) <= distance
        }
    }

    private static func matches(_ parts: [Int16], _ term: [UInt8], _ meter: SearchMeter) -> Bool {
        var (part, byte, steps): (Int, Int, Int) = (0, 0, 0)
        var retry: (part: Int, byte: Int)?
        defer { meter.charge((steps + parts.count) / 8) }
        while byte < term.count {
            steps += 1
            if part < parts.count, parts[part] == anyBytes {
                part += 1
                retry = (part, byte + 1)
            } else if part < parts.count, parts[part] == anyByte || parts[part] == Int16(term[byte])
            {
                (part, byte) = (part + 1, byte + 1)
            } else if let next = retry {
                (part, byte, retry) = (next.part, next.byte, (next.part, next.byte + 1))
            } else {
                return false
            }
        }
        return parts[part...].allSatisfy { $0 == anyBytes }
    }

    private static func editDistance(_ a: [UInt8], _ b: [UInt8]) -> Int {
        var row: [Int] = Array(0...b.count)
        for left in a {
            var diagonal: Int = row[0]
            row[0] += 1
            for column in b.indices {
                let best: Int = min(
                    diagonal + (left == b[column] ? 0 : 1), row[column] + 1, row[column + 1] + 1)
                (diagonal, row[column + 1]) = (row[column + 1], best)
            }
        }
        return row[b.count]
    }
}
