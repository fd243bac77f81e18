// SPDX-License-Identifier: Apache-2.0

/// A word, and the Levenshtein distance within which others match it.
struct FuzzyWord {
    /// Code points, or bytes under the rules of release 0.3.0.
    private let characters: [UInt32]
    private let distance: Int
    private let countsBytes: Bool

    static var maximumDistance: Int { 3 }

    init(_ word: [UInt8], distance: Int, _ rules: SearchRules) {
        precondition(distance <= Self.maximumDistance, "a distance of \(distance)")
        (self.distance, countsBytes) = (distance, rules == .release3)
        characters = countsBytes ? word.map(UInt32.init) : word.codePoints
    }

    func matches(_ term: [UInt8], _ meter: SearchMeter) -> Bool {
        guard term.count >= characters.count - distance else { return false }
        if countsBytes {
            guard term.count <= characters.count + distance else { return false }
            meter.charge(characters.count * term.count / 8)
        }
        // An automaton with a byte for each number of edits. Bit k is set if so many edits turn the characters that have been read
        // into the first `count + k - 3` characters of the word.
        let mask: UInt32 = 0x7F7F_7F7F &>> UInt32(8 * (3 - distance))
        var (states, count, offset): (UInt32, Int, Int) = (0x7838_1808 & mask, 0, 0)
        while offset < term.count, states != 0 {
            var code: UInt32 = UInt32(term[offset])
            if countsBytes { offset += 1 } else { code = term.codePoint(at: &offset) }
            var (equal, index): (UInt32, Int) = (0, max(0, count - distance))
            while index <= count + distance, index < characters.count {
                if characters[index] == code { equal |= 0x0101_0101 &<< UInt32(index - count + 3) }
                index += 1
            }
            // A match, a substitution or an insertion, and then deletions.
            states = (states & equal) | (states &<< 8) | (states &<< 7)
            states |= states &<< 9
            states = (states | (states &<< 18)) & mask
            count += 1
        }
        if !countsBytes { meter.charge(count / 2) }
        let excess: Int = characters.count - count
        return abs(excess) <= distance && states & (0x0101_0101 &<< UInt32(excess + 3)) != 0
    }
}
