// SPDX-License-Identifier: Apache-2.0

/// A Redis glob pattern: `*`, `?`, `[a-c]`, `[^a]`, and a backslash to escape the next character.
///
/// Matching takes O(pattern length × text length), because it backtracks only to the most recent star. Both may be
/// megabytes long, so the comparisons are counted and limited.
package struct GlobPattern {
    /// The maximum number of comparisons for one text, which take about 20 ms. Beyond it, the text does not match.
    static let mostWork = 1 << 23

    private let pattern: ByteView
    private let ignoresCase: Bool
    /// The work that is charged for each star.
    private var starWork = 0

    /// Creates a pattern that borrows its bytes, which must outlive it.
    /// - Parameter ignoresCase: True to ignore the case of ASCII letters.
    init(_ pattern: ByteView, ignoresCase: Bool = false) {
        self.pattern = pattern
        self.ignoresCase = ignoresCase
    }

    /// The same pattern, which counts its stars as work from machine version 9 on.
    func charged(by semantics: Semantics) -> GlobPattern {
        var pattern = self
        pattern.starWork = semantics.lacks(.boundedWork) ? 0 : 1
        return pattern
    }

    /// True if the pattern matches the whole text, ignoring the case of ASCII letters.
    package static func matches(_ text: String, _ pattern: [UInt8]) -> Bool {
        let text = Array(text.utf8)
        return unsafe pattern.withUnsafeBytes { pattern in
            unsafe text.withUnsafeBytes { text in
                let pattern = unsafe GlobPattern(ByteView(pattern), ignoresCase: true)
                var work = 0
                return unsafe pattern.matches(ByteView(text), &work)
            }
        }
    }

    /// True if the pattern matches the whole text.
    package static func matches(_ text: [UInt8], _ pattern: [UInt8]) -> Bool {
        unsafe pattern.withUnsafeBytes { pattern in
            unsafe text.withUnsafeBytes { text in
                var work = 0
                return unsafe GlobPattern(ByteView(pattern)).matches(ByteView(text), &work)
            }
        }
    }

    /// True if the pattern matches the whole text.
    /// - Parameter work: The number of comparisons is added to it. If it then exceeds ``mostWork``, matching was
    ///   aborted.
    func matches(_ text: ByteView, _ work: inout Int) -> Bool {
        var at = 0
        var position = 0
        var afterStar: (position: Int, at: Int)?
        while at < text.count {
            assert(WorkProbe.note(bytes: 1))
            guard work <= Self.mostWork else { return false }
            if position < pattern.count, pattern[position] == UInt8(ascii: "*") {
                position += 1
                work += starWork
                afterStar = (position, at)
                continue
            }
            if let next = step(text[at], position, &work) {
                position = next
                at += 1
                continue
            }
            // Backtrack: let the last star match one more byte.
            guard let star = afterStar else { return false }
            afterStar = (star.position, star.at + 1)
            position = star.position
            at = star.at + 1
        }
        while position < pattern.count, pattern[position] == UInt8(ascii: "*") {
            position += 1
            work += starWork
        }
        return position == pattern.count
    }

    /// Matches `byte` against the pattern element at `start`. Returns the position after that element, or nil on a
    /// mismatch.
    private func step(_ byte: UInt8, _ start: Int, _ work: inout Int) -> Int? {
        work += 1
        guard start < pattern.count else { return nil }
        switch pattern[start] {
        case UInt8(ascii: "?"): return start + 1
        case UInt8(ascii: "["): return stepOverClass(byte, start + 1, &work)
        case UInt8(ascii: "\\") where start + 1 < pattern.count:
            return folded(pattern[start + 1]) == folded(byte) ? start + 2 : nil
        default: return folded(pattern[start]) == folded(byte) ? start + 1 : nil
        }
    }

    /// Matches `byte` against a character class. Returns the position after the class, or nil on a mismatch.
    ///
    /// A class without a closing bracket extends to the end of the pattern.
    private func stepOverClass(_ byte: UInt8, _ start: Int, _ work: inout Int) -> Int? {
        let byte = folded(byte)
        var at = start
        let isNegated = at < pattern.count && pattern[at] == UInt8(ascii: "^")
        if isNegated { at += 1 }
        var isIn = false
        while at < pattern.count, pattern[at] != UInt8(ascii: "]") {
            if pattern[at] == UInt8(ascii: "\\"), at + 1 < pattern.count {
                isIn = isIn || folded(pattern[at + 1]) == byte
                at += 2
            } else if at + 2 < pattern.count, pattern[at + 1] == UInt8(ascii: "-") {
                let ends = (folded(pattern[at]), folded(pattern[at + 2]))
                isIn = isIn || min(ends.0, ends.1) <= byte && byte <= max(ends.0, ends.1)
                at += 3
            } else {
                isIn = isIn || folded(pattern[at]) == byte
                at += 1
            }
        }
        work += at - start
        return isIn == isNegated ? nil : min(at + 1, pattern.count)
    }

    private func folded(_ byte: UInt8) -> UInt8 {
        ignoresCase && byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") ? byte | 0x20 : byte
    }
}
