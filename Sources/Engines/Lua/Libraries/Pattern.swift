// SPDX-License-Identifier: Apache-2.0

/// Finds a pattern of Lua in a text.
///
/// A pattern can take time that grows with a power of the text, so every step is counted.
struct Pattern {
    enum Failure: Error {
        case malformed(String)
        case outOfSteps
    }

    struct Capture: BitwiseCopyable {
        enum Kind: UInt8 { case open, closed, position }
        var kind: Kind
        var start: Int
        var count = 0
    }

    let text: ByteView
    let pattern: ByteView
    private(set) var captures: [Capture] = []
    private(set) var steps = 0
    private let mostSteps: Int
    private var depth = 0

    static let mostCaptures = 32
    static var tooComplex: String { "pattern too complex" }
    /// Up to how many bytes the description of one byte costs no more than any other.
    private static let shortDescription = 8
    private static let escape = UInt8(ascii: "%")

    init(_ pattern: ByteView, in text: ByteView, steps: Int) {
        self.pattern = pattern
        self.text = text
        mostSteps = steps
    }

    /// Whether a pattern is nothing but the bytes to be found.
    static func isPlain(_ pattern: ByteView) -> Bool {
        for index in 0..<pattern.count {
            switch pattern[index] {
            case UInt8(ascii: "^"), UInt8(ascii: "$"), UInt8(ascii: "*"), UInt8(ascii: "+"),
                UInt8(ascii: "?"), UInt8(ascii: "."), UInt8(ascii: "("), UInt8(ascii: "["),
                UInt8(ascii: "%"), UInt8(ascii: "-"):
                return false
            case _: continue
            }
        }
        return true
    }

    /// The first place from `start` on where the pattern is found.
    /// - Parameter isAnchored: Whether it has to be there; the pattern's `^` is left out.
    mutating func find(from start: Int, isAnchored: Bool) throws(Failure) -> Range<Int>? {
        var start = start
        repeat {
            captures.removeAll(keepingCapacity: true)
            if let end = try match(start, isAnchored ? 1 : 0) { return start..<end }
            start += 1
        } while start <= text.count && !isAnchored
        return nil
    }

    /// Counts a step, and more if a byte had to be looked for among many.
    private mutating func count(in description: Range<Int> = 0..<0) throws(Failure) {
        steps += 2 + max(0, description.count - Self.shortDescription)
        if steps > mostSteps { throw .outOfSteps }
    }

    /// Where the match ends of all that the pattern has from `p` on with the text from `s` on.
    private mutating func match(_ s: Int, _ p: Int) throws(Failure) -> Int? {
        depth += 1
        defer { depth -= 1 }
        guard depth <= 200 else { throw .malformed(Self.tooComplex) }
        var (s, p) = (s, p)
        while p < pattern.count {
            try count()
            switch pattern[p] {
            case UInt8(ascii: "("):
                let isPosition = p + 1 < pattern.count && pattern[p + 1] == UInt8(ascii: ")")
                guard captures.count < Self.mostCaptures else {
                    throw .malformed("too many captures")
                }
                captures.append(Capture(kind: isPosition ? .position : .open, start: s))
                let known = captures.count
                let end = try match(s, p + (isPosition ? 2 : 1))
                if end == nil { captures.removeLast(captures.count - known + 1) }
                return end
            case UInt8(ascii: ")"):
                guard let open = captures.lastIndex(where: { $0.kind == .open }) else {
                    throw .malformed("invalid pattern capture")
                }
                captures[open].kind = .closed
                captures[open].count = s - captures[open].start
                let end = try match(s, p + 1)
                if end == nil { captures[open].kind = .open }
                return end
            case UInt8(ascii: "$") where p + 1 == pattern.count: return s == text.count ? s : nil
            case UInt8(ascii: "%") where p + 1 < pattern.count:
                switch pattern[p + 1] {
                case UInt8(ascii: "b"):
                    guard let end = try balanced(s, p + 2) else { return nil }
                    (s, p) = (end, p + 4)
                    continue
                case UInt8(ascii: "f"):
                    p += 2
                    guard p < pattern.count, pattern[p] == UInt8(ascii: "[") else {
                        throw .malformed("missing '[' after '%f' in pattern")
                    }
                    let end = try classEnd(p)
                    steps += max(0, end - p - Self.shortDescription)
                    let before = s == 0 ? 0 : text[s - 1]
                    let after = s < text.count ? text[s] : 0
                    if isInSet(before, p, end) || !isInSet(after, p, end) { return nil }
                    p = end
                    continue
                case UInt8(ascii: "0")...UInt8(ascii: "9"):
                    guard let end = try repeated(s, pattern[p + 1]) else { return nil }
                    (s, p) = (end, p + 2)
                    continue
                case _: break
                }
            case _: break
            }

            let end = try classEnd(p)
            steps += max(0, end - p - Self.shortDescription)
            let isOne = isSingle(s, p, end)
            switch end < pattern.count ? pattern[end] : 0 {
            case UInt8(ascii: "?"):
                if isOne, let result = try match(s + 1, end + 1) { return result }
                p = end + 1
            case UInt8(ascii: "*"): return try longest(s, p, end)
            case UInt8(ascii: "+"): return isOne ? try longest(s + 1, p, end) : nil
            case UInt8(ascii: "-"): return try shortest(s, p, end)
            case _:
                guard isOne else { return nil }
                (s, p) = (s + 1, end)
            }
        }
        return s
    }

    private mutating func longest(_ s: Int, _ p: Int, _ end: Int) throws(Failure) -> Int? {
        var last = s
        while isSingle(last, p, end) {
            try count(in: p..<end)
            last += 1
        }
        while last >= s {
            if let result = try match(last, end + 1) { return result }
            last -= 1
        }
        return nil
    }

    private mutating func shortest(_ s: Int, _ p: Int, _ end: Int) throws(Failure) -> Int? {
        var s = s
        while true {
            if let result = try match(s, end + 1) { return result }
            try count(in: p..<end)
            guard isSingle(s, p, end) else { return nil }
            s += 1
        }
    }

    /// `%bxy`: from an x to the y that closes it.
    private mutating func balanced(_ s: Int, _ p: Int) throws(Failure) -> Int? {
        guard p + 1 < pattern.count else { throw .malformed("unbalanced pattern") }
        guard s < text.count, text[s] == pattern[p] else { return nil }
        var open = 1
        for index in s + 1..<text.count {
            try count()
            if text[index] == pattern[p + 1] {
                open -= 1
                if open == 0 { return index + 1 }
            } else if text[index] == pattern[p] {
                open += 1
            }
        }
        return nil
    }

    /// `%1`: the same as an earlier capture.
    private mutating func repeated(_ s: Int, _ digit: UInt8) throws(Failure) -> Int? {
        let index = Int(digit) - 49
        guard captures.indices.contains(index), captures[index].kind == .closed else {
            throw .malformed("invalid capture index")
        }
        let capture = captures[index]
        steps += capture.count / 8
        guard text.count - s >= capture.count,
            text[capture.start..<capture.start + capture.count] == text[s..<s + capture.count]
        else { return nil }
        return s + capture.count
    }

    // MARK: Classes

    /// Where the description of one byte ends that begins at `p`.
    private func classEnd(_ p: Int) throws(Failure) -> Int {
        if pattern[p] == Self.escape {
            guard p + 1 < pattern.count else {
                throw .malformed("malformed pattern (ends with '%')")
            }
            return p + 2
        }
        guard pattern[p] == UInt8(ascii: "[") else { return p + 1 }
        var index = p + 1
        if index < pattern.count, pattern[index] == UInt8(ascii: "^") { index += 1 }
        // A bracket that comes first does not close.
        repeat {
            guard index < pattern.count else {
                throw .malformed("malformed pattern (missing ']')")
            }
            index += pattern[index] == Self.escape ? 2 : 1
        } while index >= pattern.count || pattern[index] != UInt8(ascii: "]")
        return index + 1
    }

    @inline(__always)
    private func isSingle(_ s: Int, _ p: Int, _ end: Int) -> Bool {
        guard s < text.count else { return false }
        switch pattern[p] {
        case UInt8(ascii: "."): return true
        case Self.escape: return Self.isInClass(text[s], pattern[p + 1])
        case UInt8(ascii: "["): return isInSet(text[s], p, end)
        case let byte: return byte == text[s]
        }
    }

    /// Whether a byte is described by the brackets from `p` up to `end`.
    private func isInSet(_ byte: UInt8, _ p: Int, _ end: Int) -> Bool {
        var index = p + 1
        let isNegated = pattern[index] == UInt8(ascii: "^")
        if isNegated { index += 1 }
        while index < end - 1 {
            if pattern[index] == Self.escape, index + 1 < end - 1 {
                if Self.isInClass(byte, pattern[index + 1]) { return !isNegated }
                index += 2
            } else if index + 2 < end - 1, pattern[index + 1] == UInt8(ascii: "-") {
                if pattern[index] <= byte, byte <= pattern[index + 2] { return !isNegated }
                index += 3
            } else {
                if pattern[index] == byte { return !isNegated }
                index += 1
            }
        }
        return isNegated
    }

    static func isInClass(_ byte: UInt8, _ name: UInt8) -> Bool {
        let result: Bool
        switch name | 0x20 {
        case UInt8(ascii: "a"): result = ASCII.isAlphabetic(byte)
        case UInt8(ascii: "c"): result = ASCII.isControl(byte)
        case UInt8(ascii: "d"): result = ASCII.isDigit(byte)
        case UInt8(ascii: "l"): result = ASCII.isLower(byte)
        case UInt8(ascii: "p"): result = ASCII.isPunctuation(byte)
        case UInt8(ascii: "s"): result = ASCII.isSpace(byte)
        case UInt8(ascii: "u"): result = ASCII.isUpper(byte)
        case UInt8(ascii: "w"): result = ASCII.isAlphabetic(byte) || ASCII.isDigit(byte)
        case UInt8(ascii: "x"): result = ASCII.hexValue(byte) != nil
        case UInt8(ascii: "z"): result = byte == 0
        case _: return name == byte
        }
        return ASCII.isUpper(name) ? !result : result
    }
}
