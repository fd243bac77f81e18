// SPDX-License-Identifier: Apache-2.0

import Raft

/// Changes a pattern in ways that byte mutations rarely find: whole tokens, extreme numbers, repetition and nesting.
struct FuzzMutator {
    let target: any FuzzTarget
    let seeds: [[UInt8]]
    var random = SplitMix64(seed: 0)

    init(for target: any FuzzTarget) throws {
        self.target = target
        seeds = try FuzzSeeds.patterns(of: target)
    }

    mutating func mutate(_ pattern: inout [UInt8]) {
        let range = tokens(in: pattern)
        switch number(below: 16) {
        case 0:
            let counter = number(below: 3) == 0 ? "§" : ""
            pattern.insert(contentsOf: "\(counter)»".utf8, at: range.upperBound)
            pattern.insert(contentsOf: "«\(count()):".utf8, at: range.lowerBound)
        case 1:
            let core = tokens(in: pattern, from: range.upperBound)
            let end = tokens(in: pattern, from: core.upperBound).upperBound
            let places = [end, core.upperBound, range.upperBound, range.lowerBound]
            for (mark, place) in zip(["»", "¦", "¦", "«\(count()):"], places) {
                pattern.insert(contentsOf: mark.utf8, at: place)
            }
        case 2, 3:
            // Coverage does not reward a larger count, so the corpus tends to lose the seeds' operators.
            if number(below: 2) == 0 { pattern = seeds[number(below: seeds.count)] }
            for digits in FuzzPattern(pattern).counts.reversed() where number(below: 2) == 0 {
                pattern.replaceSubrange(digits, with: String(count()).utf8)
            }
        case 4: pattern.removeSubrange(range)
        case 5...7: replaceNumber(in: &pattern, from: range.lowerBound)
        case 8...12:
            guard let line = target.line(seed: random.next()) else { fallthrough }
            let end = pattern[range.lowerBound...].firstIndex(of: 10) ?? pattern.count
            pattern.insert(contentsOf: [10] + line, at: end)
        default:
            let other = seeds[number(below: seeds.count)]
            let replaced = number(below: 3) == 0 ? range.prefix(0) : range
            pattern.replaceSubrange(replaced, with: other[tokens(in: other)])
        }
    }

    private mutating func number(below limit: Int) -> Int {
        Int.random(in: 0..<limit, using: &random)
    }

    /// Limits tend to be near powers of two. Large counts are rare, because such inputs are slow.
    private mutating func count() -> Int {
        let power = 2 << number(below: number(below: 8) == 0 ? 18 : 10)
        return number(below: 2) == 0 ? power - 2 + number(below: 4) : number(below: power)
    }

    /// Puts an extreme value in place of the next decimal number, or else of binary bytes.
    private mutating func replaceNumber(in pattern: inout [UInt8], from start: Int) {
        let digits = pattern[start...].drop { !(48...57).contains($0) }
            .prefix { (48...57).contains($0) }
        let exponents = [0, 7, 8, 15, 16, 31, 32, 53, 62, 63, 63, 64]
        var value = Int128(1) << exponents[number(below: exponents.count)]
        value -= Int128(number(below: 3))
        if number(below: 4) == 0 { value.negate() }
        guard digits.isEmpty else {
            return pattern.replaceSubrange(digits.indices, with: String(value).utf8)
        }
        let range = pattern[start...].prefix(1 << number(below: 4)).indices
        let bytes = (0..<range.count).map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
        pattern.replaceSubrange(range, with: number(below: 2) == 0 ? bytes : bytes.reversed())
    }

    /// A few consecutive tokens. A token is a run of letters and digits, or one other byte.
    private mutating func tokens(in bytes: [UInt8], from given: Int? = nil) -> Range<Int> {
        func isWord(_ byte: UInt8) -> Bool {
            (48...57).contains(byte) || (97...122).contains(byte | 32)
        }
        func isInside(_ place: Int) -> Bool {
            place > 0 && place < bytes.count && isWord(bytes[place - 1]) && isWord(bytes[place])
        }
        var start = given ?? number(below: bytes.count + 1)
        while isInside(start) { start -= 1 }
        var end = start
        for _ in 0...number(below: 1 << number(below: 5)) where end < bytes.count {
            repeat { end += 1 } while isInside(end)
        }
        return start..<end
    }
}
