// SPDX-License-Identifier: Apache-2.0

/// What a terminal shows of a text that is edited, and what to send it so that it shows another.
struct EditorScreen {
    /// What is to be seen.
    struct Picture: Equatable {
        /// Stands before the first line.
        var prompt = ""
        /// Stands before each line after that.
        var nextPrompt = ""
        var line = EditedLine()
        /// Stands behind the text, as far as there is room in its row.
        var hint = ""
    }

    private(set) var columns: Int
    private var height: Int
    private let hintStyle: String
    private var shown = Picture()
    /// In which row of those that are shown the cursor stands.
    private var cursorRow = 0

    /// - Parameter hasColors: Whether hints may be grey; they are faint if not.
    init(columns: Int, rows: Int, hasColors: Bool) {
        self.columns = max(columns, 8)
        height = max(rows, 2)
        hintStyle = hasColors ? "\u{1b}[90m" : "\u{1b}[2m"
    }

    /// What makes the terminal show a picture where it shows the last one.
    mutating func show(_ picture: Picture) -> String {
        let layout = Layout(picture, columns: columns)
        // Of more rows than there are, those at the cursor.
        let first = max(0, layout.cursor.row - height + 1)
        let last = min(layout.rows.count, first + height) - 1
        var out = cursorRow > 0 ? "\u{1b}[\(cursorRow)A" : ""
        out += "\r\u{1b}[J"
        for row in first...last {
            out += layout.rows[row].text
            // A full row goes on by itself, so that the terminal knows the two as one line.
            let goesOn = layout.rows[row].isFull && row < last && !layout.rows[row + 1].text.isEmpty
            if row < last, !goesOn { out += "\r\n" }
        }
        let room = columns - layout.column - 1
        if last == layout.rows.count - 1, room > 0, !picture.hint.isEmpty {
            out += hintStyle + picture.hint.prefix(room) + "\u{1b}[0m"
        }
        if last > layout.cursor.row { out += "\u{1b}[\(last - layout.cursor.row)A" }
        out += "\r"
        if layout.cursor.column > 0 { out += "\u{1b}[\(layout.cursor.column)C" }
        shown = picture
        cursorRow = layout.cursor.row - first
        return out
    }

    /// What leaves a picture as it is, without its hint, and begins a row below it.
    mutating func leave(_ picture: Picture) -> String {
        var picture = picture
        picture.line = EditedLine(picture.line.text)
        picture.hint = ""
        defer { begin() }
        return show(picture) + "\r\n"
    }

    /// The cursor stands at the start of an empty row.
    mutating func begin() {
        shown = Picture()
        cursorRow = 0
    }

    /// The terminal has another size, and has broken its lines anew.
    mutating func resize(columns: Int, rows: Int) {
        self.columns = max(columns, 8)
        height = max(rows, 2)
        cursorRow = min(Layout(shown, columns: self.columns).cursor.row, height - 1)
    }
}

/// A text in rows of a terminal.
private struct Layout {
    var rows: [(text: String, isFull: Bool)] = [("", false)]
    /// Where the next character goes.
    var column = 0
    var cursor = (row: 0, column: 0)
    private let columns: Int

    init(_ picture: EditorScreen.Picture, columns: Int) {
        self.columns = columns
        for character in picture.prompt { append(character) }
        append(picture.line.before, picture.nextPrompt)
        cursor = (rows.count - 1, column)
        append(picture.line.after, picture.nextPrompt)
    }

    private mutating func append(_ text: String, _ nextPrompt: String) {
        for character in text {
            guard character.isNewline else {
                append(character)
                continue
            }
            rows.append(("", false))
            column = 0
            for character in nextPrompt { append(character) }
        }
    }

    private mutating func append(_ character: Character) {
        let (text, width) = character.shown
        if column + width > columns { breakRow() }
        rows[rows.count - 1].text += text
        column += width
        if column == columns { breakRow() }
    }

    private mutating func breakRow() {
        rows[rows.count - 1].isFull = true
        rows.append(("", false))
        column = 0
    }
}

extension Character {
    /// What a terminal is sent for it, and how many columns that takes.
    var shown: (text: String, columns: Int) {
        guard let first = unicodeScalars.first else { return ("", 0) }
        if first.value < 0x20 || first.value == 0x7f {
            return ("^" + String(UnicodeScalar(UInt8(first.value) ^ 0x40)), 2)
        }
        if (0x80..<0xa0).contains(first.value) { return ("\u{fffd}", 1) }
        switch first.properties.generalCategory {
        case .nonspacingMark, .enclosingMark, .format: return (String(self), 0)
        default: break
        }
        let isPicture =
            first.properties.isEmojiPresentation || unicodeScalars.contains { $0.value == 0xfe0f }
        let isWide = isPicture || Self.wide.contains { $0.contains(first.value) }
        return (String(self), isWide ? 2 : 1)
    }

    /// Scripts of East Asia, whose characters take two columns (Unicode Standard Annex 11).
    private static let wide: [ClosedRange<UInt32>] = [
        0x1100...0x115f, 0x2e80...0x303e, 0x3041...0xa4cf, 0xa960...0xa97f, 0xac00...0xd7a3,
        0xf900...0xfaff, 0xfe10...0xfe19, 0xfe30...0xfe6f, 0xff00...0xff60, 0xffe0...0xffe6,
        0x17000...0x18cff, 0x1aff0...0x1b2ff, 0x20000...0x3fffd,
    ]
}
