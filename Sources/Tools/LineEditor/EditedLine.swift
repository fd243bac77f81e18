// SPDX-License-Identifier: Apache-2.0

/// A text with a cursor in it.
struct EditedLine: Equatable {
    private(set) var before = ""
    private(set) var after = ""

    /// How far a key reaches.
    enum Extent {
        case character
        /// Letters and digits, and what stands before them.
        case word
        /// All up to white space, and that.
        case argument
        case all
    }

    /// The cursor stands at the end.
    init(_ text: String = "") { before = text }

    /// The cursor stands between the two.
    init(_ before: String, _ after: String) {
        self.before = before
        self.after = after
    }

    var text: String { before + after }

    mutating func insert(_ text: String) { before += text }

    /// Takes away what is left of the cursor.
    mutating func cutLeft(_ extent: Extent) -> String {
        let count = Self.count(extent, before.reversed())
        defer { before.removeLast(count) }
        return String(before.suffix(count))
    }

    /// Takes away what is right of the cursor.
    mutating func cutRight(_ extent: Extent) -> String {
        let count = Self.count(extent, after)
        defer { after.removeFirst(count) }
        return String(after.prefix(count))
    }

    mutating func moveLeft(_ extent: Extent) { after = cutLeft(extent) + after }

    mutating func moveRight(_ extent: Extent) { before += cutRight(extent) }

    /// Swaps the characters on both sides of the cursor, at the end the last two.
    mutating func swap() {
        if after.isEmpty { moveLeft(.character) }
        let left = cutLeft(.character)
        before += cutRight(.character) + left
    }

    private static func count(_ extent: Extent, _ text: some Collection<Character>) -> Int {
        func count(_ isPassed: (Character) -> Bool) -> Int {
            let start = text.firstIndex { !isPassed($0) } ?? text.endIndex
            let end = text[start...].firstIndex(where: isPassed) ?? text.endIndex
            return text.distance(from: text.startIndex, to: end)
        }
        return switch extent {
        case .character: min(1, text.count)
        case .word: count { !$0.isLetter && !$0.isNumber }
        case .argument: count(\.isWhitespace)
        case .all: text.count
        }
    }
}
