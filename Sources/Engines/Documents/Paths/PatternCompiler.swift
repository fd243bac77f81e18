// SPDX-License-Identifier: Apache-2.0

/// Compiles the pattern of a ``RegularExpression``. Jumps are relative, so a part can be repeated by copying it.
struct PatternCompiler {
    typealias Program = [RegularExpression.Instruction]

    /// The most bytes of a pattern, and the most instructions after its repetitions are written out.
    static var maximumLength: Int { 1024 }

    private var rest: ArraySlice<Unicode.Scalar>
    private var ignoresCase: Bool = false
    private let dialect: RegularExpression.Dialect
    private let meter: WorkMeter
    /// Bounds the work on parts that a repetition of zero drops again.
    private let lastStep: Int

    static func compile(
        _ pattern: [UInt8], _ dialect: RegularExpression.Dialect, _ meter: WorkMeter
    ) throws -> Program {
        guard pattern.count <= maximumLength else { throw tooLong }
        meter.charge(8 + 4 * pattern.count)
        let scalars: [Unicode.Scalar] = Array(
            String(decoding: pattern, as: UTF8.self).unicodeScalars)
        var compiler: PatternCompiler = PatternCompiler(
            rest: scalars[...], dialect: dialect, meter: meter,
            lastStep: meter.total + 32 * maximumLength)
        let program: Program = try compiler.readAlternatives(depth: 0)
        guard compiler.rest.isEmpty else { throw error("has a ')' without a '('") }
        return program
    }

    private static var tooLong: DocumentError {
        error("exceeds \(maximumLength) characters, with its repetitions written out", .restricted)
    }

    private static func error(_ problem: String, _ kind: DocumentError.Kind = .invalid)
        -> DocumentError
    {
        DocumentError("the regular expression \(problem)", kind)
    }

    private mutating func take(_ word: String) -> Bool {
        guard rest.starts(with: word.unicodeScalars) else { return false }
        rest.removeFirst(word.unicodeScalars.count)
        return true
    }

    private func checked(_ program: Program) throws -> Program {
        meter.charge(program.count)
        guard program.count <= Self.maximumLength, meter.total <= lastStep else {
            throw Self.tooLong
        }
        return program
    }

    private mutating func readAlternatives(depth: Int) throws -> Program {
        guard depth <= DocumentLimits.pathDepth else {
            throw Self.error("has too many nested groups", .restricted)
        }
        let outerCase: Bool = ignoresCase
        defer { ignoresCase = outerCase }
        var program: Program = try readSequence(depth: depth)
        while take("|") {
            let other: Program = try readSequence(depth: depth)
            program = try checked(
                [.fork(program.count + 2)] + program + [.jump(other.count + 1)] + other)
        }
        return program
    }

    private mutating func readSequence(depth: Int) throws -> Program {
        var program: Program = []
        while let next = rest.first, next != "|", next != ")" {
            if take("(?i)") {
                ignoresCase = true
                continue
            }
            program += try readRepetitions(of: try readAtom(depth: depth))
            guard program.count <= Self.maximumLength else { throw Self.tooLong }
        }
        return program
    }

    private mutating func readAtom(depth: Int) throws -> Program {
        if take("(") {
            guard take("?:") || rest.first != "?" else {
                throw Self.error("supports only (?i) and (?:…) after '(?'", .restricted)
            }
            let group: Program = try readAlternatives(depth: depth + 1)
            guard take(")") else { throw Self.error("lacks a ')'") }
            return group
        }
        if take("^") { return [.start] }
        if take("$") { return [.end] }
        if take("\\b") { return [.wordBoundary(true)] }
        if take("\\B") { return [.wordBoundary(false)] }
        if take(".") {
            let ends: [ClosedRange<UInt32>] =
                dialect == .match || dialect == .search ? [10...10, 13...13] : [10...10]
            return [.character(CharacterSet(ranges: ends, isInverted: true))]
        }
        if let next = rest.first, "*+?{".unicodeScalars.contains(next) {
            throw Self.error("has nothing to repeat before '\(next)'")
        }
        var set: CharacterSet =
            take("[") ? try readClass() : try readCharacters()
        if ignoresCase { set.cases = dialect == .release3 ? .ignoredInASCII : .ignored }
        return [.character(set)]
    }

    private mutating func readRepetitions(of atom: Program) throws -> Program {
        let counts: (least: Int, most: Int?)? =
            if take("*") { (0, nil) } else if take("+") { (1, nil) } else if take("?") {
                (0, 1)
            } else if take("{") { try readCounts() } else { nil }
        guard let (least, most) = counts else { return atom }
        // A lazy repetition matches the same texts.
        _ = take("?")
        guard (most ?? least) * max(1, atom.count) <= Self.maximumLength else { throw Self.tooLong }
        let required: Program = Array(repeatElement(atom, count: least).joined())
        guard let most else {
            return try checked(required + [.fork(atom.count + 2)] + atom + [.jump(-atom.count - 1)])
        }
        let optional: Program = [.fork(atom.count + 1)] + atom
        return try checked(required + repeatElement(optional, count: most - least).joined())
    }

    private mutating func readCounts() throws -> (least: Int, most: Int?) {
        let least: Int? = readCount()
        let most: Int? = take(",") ? readCount() : least
        guard let least, least <= most ?? least, take("}") else {
            throw Self.error("has an invalid count in '{…}'")
        }
        return (least, most)
    }

    private mutating func readCount() -> Int? {
        let digits: ArraySlice<Unicode.Scalar> = rest.prefix { "0"..."9" ~= $0 }
        rest.removeFirst(digits.count)
        return digits.isEmpty
            ? nil : digits.reduce(0) { min(10 * $0 + Int($1.value - 0x30), 1 << 20) }
    }

    /// Reads what follows a `[`.
    private mutating func readClass() throws -> CharacterSet {
        var set: CharacterSet = CharacterSet(ranges: [], isInverted: take("^"))
        repeat {
            guard rest.first != "[" else {
                throw Self.error("does not support '[' within '[…]'", .restricted)
            }
            var part: CharacterSet = try readCharacters()
            if let first = part.single, !rest.starts(with: "-]".unicodeScalars), take("-") {
                guard let last = try readCharacters().single, first <= last else {
                    throw Self.error("has an invalid range in '[…]'")
                }
                part.ranges = [first...last]
            }
            set.ranges += part.ranges
            set.categories |= part.categories
        } while !take("]")
        return set
    }

    /// Reads one character, or an escape that stands for several.
    private mutating func readCharacters() throws -> CharacterSet {
        let isEscaped: Bool = take("\\")
        guard let next = rest.popFirst() else { throw Self.error("ends too early") }
        guard isEscaped, next != "_", CharacterSet.asciiWord.contains(next.value) else {
            return .only(next.value)
        }
        let isASCII: Bool = dialect == .release3
        let set: CharacterSet
        switch next {
        case "n": return .only(10)
        case "r": return .only(13)
        case "t": return .only(9)
        case "d", "D": set = isASCII ? CharacterSet(ranges: [0x30...0x39]) : .digit
        case "s", "S": set = isASCII ? CharacterSet(ranges: [9...13, 0x20...0x20]) : .space
        case "w", "W": set = isASCII ? .asciiWord : .word
        case "p" where !isASCII, "P" where !isASCII: set = try readCategory()
        default: throw Self.error("does not support '\\\(next)'", .restricted)
        }
        return next < "a" ? set.complement : set
    }

    /// Reads what follows `\p`: one letter, or a name in braces.
    private mutating func readCategory() throws -> CharacterSet {
        let hasBraces: Bool = take("{")
        let name: ArraySlice<Unicode.Scalar> =
            hasBraces ? rest.prefix { $0 != "}" } : rest.prefix(1)
        rest.removeFirst(name.count)
        meter.charge(16)
        let set: CharacterSet = .of([String(String.UnicodeScalarView(name))])
        guard !name.isEmpty, set.categories != 0, !hasBraces || take("}") else {
            throw Self.error(
                "supports only general categories after '\\p', such as {L} or {Lu}", .restricted)
        }
        return set
    }
}
