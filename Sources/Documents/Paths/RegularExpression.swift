// SPDX-License-Identifier: Apache-2.0

/// A regular expression for `=~`. It follows all alternatives at once, so a search takes linear time.
struct RegularExpression {
    enum Instruction {
        case character(CharacterSet)
        /// Continues with the next instruction, and also at a distance.
        case fork(Int)
        case jump(Int)
        case start, end
        case wordBoundary(Bool)
    }

    /// Code points, as ranges.
    struct CharacterSet {
        var ranges: [ClosedRange<UInt32>]
        var isInverted: Bool = false
        /// Only ASCII letters have another case here, so that results do not depend on a version of Unicode.
        var ignoresCase: Bool = false

        static var word: CharacterSet {
            CharacterSet(ranges: [0x30...0x39, 0x41...0x5A, 0x5F...0x5F, 0x61...0x7A])
        }

        func contains(_ character: UInt32) -> Bool {
            let other: UInt32 =
                ignoresCase && (character | 0x20) &- 0x61 < 26 ? character ^ 0x20 : character
            return ranges.contains { $0.contains(character) || $0.contains(other) } != isInverted
        }
    }

    private let program: [Instruction]

    init(_ pattern: [UInt8], _ meter: WorkMeter) throws {
        program = try PatternCompiler.compile(pattern, meter)
    }

    /// Whether a part of a text matches. The text is UTF-8.
    func isFound(in text: [UInt8], _ meter: WorkMeter) throws -> Sliced<Bool> {
        let word: CharacterSet = .word
        // For each instruction, the offset in the text at which it was last reached.
        var reached: [Int] = Array(repeating: -1, count: program.count)
        var (pending, advanced): ([Int], [Int]) = ([], [])
        var (offset, wasWord, isFound): (Int, Bool, Bool) = (0, false, false)
        meter.charge(8 + program.count / 16)
        return try meter.whileTrue { [program] in
            let (character, length): (UInt32?, Int) = Self.character(in: text, at: offset)
            let isWord: Bool = character.map(word.contains) ?? false
            pending.append(0)
            var work: Int = 0
            defer { meter.charge(work / 2) }
            while let index = pending.popLast() {
                guard index < program.count else {
                    isFound = true
                    return false
                }
                guard exchange(&reached[index], with: offset) != offset else { continue }
                work += 1
                switch program[index] {
                case .character(let set):
                    work += set.ranges.count / 8
                    if let character, set.contains(character) { advanced.append(index + 1) }
                case .fork(let distance):
                    pending.append(index + distance)
                    pending.append(index + 1)
                case .jump(let distance): pending.append(index + distance)
                case .start: if offset == 0 { pending.append(index + 1) }
                case .end: if character == nil { pending.append(index + 1) }
                case .wordBoundary(let isWanted):
                    if (isWord != wasWord) == isWanted { pending.append(index + 1) }
                }
            }
            swap(&pending, &advanced)
            (offset, wasWord) = (offset + length, isWord)
            return character != nil
        }.map { isFound }
    }

    private static func character(in text: [UInt8], at offset: Int) -> (UInt32?, length: Int) {
        guard offset < text.count else { return (nil, 0) }
        let ones: Int = (~text[offset]).leadingZeroBitCount
        let rest: ArraySlice<UInt8> = text[(offset + 1)...].prefix(max(0, min(ones, 4) - 1))
        let first: UInt32 = UInt32(text[offset] & (0x7F >> ones))
        return (rest.reduce(first) { $0 << 6 | UInt32($1 & 0x3F) }, 1 + rest.count)
    }
}
