// SPDX-License-Identifier: Apache-2.0

/// What can be seen on a terminal, as far as an editor needs one.
struct TerminalScreen {
    let columns: Int
    /// Cells of each row; behind a wide character stands an empty one.
    private var cells: [[String]] = [[]]
    private(set) var row = 0
    private(set) var column = 0
    /// The last column was written: the next character goes to the next row.
    private var isFull = false
    /// The colors and other looks that were set, in order.
    private(set) var styles: [String] = []

    init(columns: Int) { self.columns = columns }

    /// The rows, without the spaces at their ends.
    var rows: [String] {
        cells.map { row in
            var text = row.joined()
            while text.last == " " { text.removeLast() }
            return text
        }
    }

    mutating func receive(_ text: String) {
        var scalars = Array(text.unicodeScalars)[...]
        while let scalar = scalars.popFirst() {
            switch scalar {
            case "\u{1b}":
                let digits = scalars.dropFirst().prefix { $0.properties.numericType != nil }
                scalars = scalars.dropFirst(1 + digits.count)
                let parameter = String(String.UnicodeScalarView(digits))
                command(scalars.popFirst(), parameter)
            case "\r": (column, isFull) = (0, false)
            case "\n": nextRow()
            case "\u{7}": break
            default: write(scalar)
            }
        }
    }

    private mutating func command(_ name: UnicodeScalar?, _ parameter: String) {
        switch name {
        case "A": row = max(0, row - (Int(parameter) ?? 1))
        case "C": column = min(columns - 1, column + (Int(parameter) ?? 1))
        case "H": (row, column) = (0, 0)
        case "J" where parameter == "2": cells = [[]]
        case "J":
            cells.removeLast(cells.count - row - 1)
            cells[row] = Array(cells[row].prefix(column))
        case "m": styles.append(parameter)
        default: preconditionFailure("the terminal knows no \(String(describing: name))")
        }
        isFull = false
    }

    private mutating func nextRow() {
        isFull = false
        row += 1
        if row == cells.count { cells.append([]) }
    }

    private mutating func write(_ scalar: UnicodeScalar) {
        if scalar.properties.generalCategory == .nonspacingMark {
            return cells[row][column - 1].unicodeScalars.append(scalar)
        }
        let isWide = "漢字👍".unicodeScalars.contains(scalar)
        if isFull || column + (isWide ? 2 : 1) > columns {
            nextRow()
            column = 0
        }
        while cells[row].count < column { cells[row].append(" ") }
        for cell in isWide ? [String(scalar), ""] : [String(scalar)] {
            if column < cells[row].count {
                cells[row][column] = cell
            } else {
                cells[row].append(cell)
            }
            column += 1
        }
        guard column == columns else { return }
        column -= 1
        isFull = true
    }
}
