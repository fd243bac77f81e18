// SPDX-License-Identifier: Apache-2.0

/// A regular expression in a path. It follows all alternatives at once, so a search takes linear time.
struct RegularExpression {
    enum Instruction {
        case character(CharacterSet)
        /// Continues with the next instruction, and also at a distance.
        case fork(Int)
        case jump(Int)
        case start, end
        case wordBoundary(Bool)
    }

    enum Dialect {
        /// `=~` in release 0.3.0, whose classes and cases know only ASCII.
        case release3
        case `operator`
        /// The functions of RFC 9535, in which `.` excludes a carriage return too. `match` covers the whole text.
        case search, match
    }

    private let program: [Instruction]
    private let word: CharacterSet

    init(_ pattern: [UInt8], _ dialect: Dialect, _ meter: WorkMeter) throws {
        let body: [Instruction] = try PatternCompiler.compile(pattern, dialect, meter)
        program = dialect == .match ? [.start] + body + [.end] : body
        word = dialect == .release3 ? .asciiWord : .word
    }

    /// Whether a part of a text matches. The text is UTF-8.
    func isFound(in text: [UInt8], _ meter: WorkMeter) throws -> Sliced<Bool> {
        // For each instruction, the offset in the text at which it was last reached.
        var reached: [Int] = Array(repeating: -1, count: program.count)
        var (pending, advanced): ([Int], [Int]) = ([], [])
        var (offset, wasWord, isFound): (Int, Bool, Bool) = (0, false, false)
        meter.charge(8 + program.count / 16)
        return try meter.whileTrue { [program, word] in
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
                    work += set.cost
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
