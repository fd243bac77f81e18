// SPDX-License-Identifier: Apache-2.0

/// What keys ask an editor for.
enum EditingKey: Equatable {
    case insert(String)
    case enter, complete, search
    case left, right, wordLeft, wordRight, lineStart, lineEnd
    case older, newer
    case deleteLeft, deleteRight
    /// Ctrl-D: deletes what is right of the cursor, and ends an empty line for good.
    case deleteRightOrEnd
    /// What is cut can be put back with ``putBack``.
    case cutWordLeft, cutWordRight, cutArgument, cutToStart, cutToEnd
    case putBack, swap
    /// Ctrl-C, and Ctrl-G.
    case cancel, abandon
    case clearScreen, suspend
}

/// Turns the bytes of a terminal into keys.
struct KeyReader {
    private var bytes: [UInt8] = []
    /// How far the end of what is pasted was looked for; nil if nothing is.
    private var searched: Int?

    private static let escape: UInt8 = 0x1b
    private static let delete: UInt8 = 0x7f
    private static let endOfPaste = Array("\u{1b}[201~".utf8)

    mutating func append(_ more: [UInt8]) { bytes += more }

    /// The next key, or nil until there are more bytes.
    mutating func next() -> EditingKey? {
        while let first = bytes.first {
            if searched != nil { return pasted() }
            guard first != Self.escape else {
                guard let (key, count) = sequence() else { return nil }
                bytes.removeFirst(count)
                if let key { return key }
                continue
            }
            guard first < 0x20 || first == Self.delete else { return text() }
            bytes.removeFirst()
            if let key = Self.key(ofControl: first) { return key }
        }
        return nil
    }

    /// All text up to the next key of another kind, but for a character whose last bytes are still to come.
    private mutating func text() -> EditingKey? {
        var end = bytes.firstIndex { $0 < 0x20 || $0 == Self.delete } ?? bytes.count
        if end == bytes.count, let start = bytes.suffix(4).lastIndex(where: { $0 & 0xc0 != 0x80 }) {
            let length = max(1, (~bytes[start]).leadingZeroBitCount)
            if length <= 4, start + length > end { end = start }
        }
        guard end > 0 else { return nil }
        defer { bytes.removeFirst(end) }
        return .insert(String(decoding: bytes[..<end], as: UTF8.self))
    }

    /// What stands between the marks of a paste, which is text whatever it holds.
    private mutating func pasted() -> EditingKey? {
        let mark = Self.endOfPaste
        guard let end = bytes[(searched ?? 0)...].firstRange(of: mark) else {
            // The first bytes of the mark may have arrived already.
            searched = max(0, bytes.count - mark.count + 1)
            return nil
        }
        searched = nil
        defer { bytes.removeFirst(end.upperBound) }
        let text = String(decoding: bytes[..<end.lowerBound], as: UTF8.self)
        return .insert(String(text.map { $0 == "\r" || $0 == "\r\n" ? "\n" : $0 }))
    }

    /// A key that sends several bytes, and how many; nil until they are all there.
    private mutating func sequence() -> (key: EditingKey?, count: Int)? {
        guard bytes.count > 1 else { return nil }
        switch bytes[1] {
        case UInt8(ascii: "["):
            guard let end = bytes.dropFirst(2).firstIndex(where: { 0x40...0x7e ~= $0 }) else {
                return bytes.count > 32 ? (nil, 2) : nil
            }
            let numbers = String(decoding: bytes[2..<end], as: UTF8.self).split(separator: ";")
                .map { Int($0) ?? 0 }
            if bytes[end] == UInt8(ascii: "~"), numbers.first == 200 { searched = 0 }
            return (Self.key(ofSequence: bytes[end], numbers), end + 1)
        case UInt8(ascii: "O"):
            return bytes.count > 2 ? (Self.key(ofSequence: bytes[2], []), 3) : nil
        case Self.escape: return (nil, 1)
        case UInt8(ascii: "b"), UInt8(ascii: "B"): return (.wordLeft, 2)
        case UInt8(ascii: "f"), UInt8(ascii: "F"): return (.wordRight, 2)
        case UInt8(ascii: "d"), UInt8(ascii: "D"): return (.cutWordRight, 2)
        case Self.delete, 0x08: return (.cutWordLeft, 2)
        default: return (nil, 2)
        }
    }

    private static func key(ofSequence end: UInt8, _ numbers: [Int]) -> EditingKey? {
        // The second number tells which of Shift, Alt and Ctrl were held down.
        let isFar = numbers.count > 1 && numbers[1] > 2
        switch end {
        case UInt8(ascii: "A"): return .older
        case UInt8(ascii: "B"): return .newer
        case UInt8(ascii: "C"): return isFar ? .wordRight : .right
        case UInt8(ascii: "D"): return isFar ? .wordLeft : .left
        case UInt8(ascii: "H"): return .lineStart
        case UInt8(ascii: "F"): return .lineEnd
        case UInt8(ascii: "~"):
            switch numbers.first {
            case 1, 7: return .lineStart
            case 4, 8: return .lineEnd
            case 3: return isFar ? .cutWordRight : .deleteRight
            default: return nil
            }
        default: return nil
        }
    }

    private static func key(ofControl byte: UInt8) -> EditingKey? {
        // With Ctrl, a letter sends its place in the alphabet.
        switch UnicodeScalar(byte | 0x40) {
        case "A": .lineStart
        case "B": .left
        case "C": .cancel
        case "D": .deleteRightOrEnd
        case "E": .lineEnd
        case "F": .right
        case "G": .abandon
        case "I": .complete
        case "J", "M": .enter
        case "K": .cutToEnd
        case "L": .clearScreen
        case "N": .newer
        case "P": .older
        case "R": .search
        case "T": .swap
        case "U": .cutToStart
        case "W": .cutArgument
        case "Y": .putBack
        case "Z": .suspend
        case "H", "\u{7f}": .deleteLeft
        default: nil
        }
    }
}
