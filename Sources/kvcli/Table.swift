// SPDX-License-Identifier: Apache-2.0

/// Rows of text in aligned columns.
struct Table {
    var header: [String]
    var rows: [[String]]

    /// The table with a line break behind each row; `isBoxed` draws lines around the cells.
    func text(isBoxed: Bool) -> String {
        let widths = header.indices.map { column in
            ([header] + rows).map { $0[column].count }.max() ?? 0
        }
        func line(_ cells: [String]) -> String {
            let padded = zip(cells, widths).map { cell, width in
                cell.padded(to: width)
            }
            if isBoxed { return "| " + padded.joined(separator: " | ") + " |\n" }
            return padded.joined(separator: "  ").trimmed + "\n"
        }
        let body = rows.map(line).joined()
        guard isBoxed else { return line(header) + body }
        let dashes = widths.map { String(repeating: "-", count: $0 + 2) }
        let rule = "+" + dashes.joined(separator: "+") + "+\n"
        return rule + line(header) + rule + body + rule
    }

    /// A cell with items separated by commas. Those that do not fit the width are counted instead.
    static func list(_ items: [String], width: Int) -> String {
        for count in items.indices.reversed().map({ $0 + 1 }) {
            let rest = count == items.count ? "" : " +\(items.count - count)"
            let text = items.prefix(count).joined(separator: ",") + rest
            if text.count <= width || count == 1 { return text }
        }
        return "-"
    }

    /// Words in as many columns as there is room for, to be read from top to bottom.
    static func columns(_ words: [String], width: Int) -> String {
        let cell = (words.map(\.count).max() ?? 0) + 2
        let count = max(1, width / cell)
        let height = (words.count + count - 1) / count
        return (0..<height).map { row in
            let line = stride(from: row, to: words.count, by: height).map { place in
                words[place].padded(to: cell)
            }
            return line.joined().trimmed + "\n"
        }.joined()
    }
}

extension String {
    /// The text without the spaces at its end.
    var trimmed: String {
        String(self[..<(lastIndex { $0 != " " }.map { index(after: $0) } ?? startIndex)])
    }

    /// The words in lines of at most so many columns, unless one is longer.
    func wrapped(to width: Int) -> [String] {
        var lines = [""]
        for word in split(separator: " ") {
            let last = lines[lines.count - 1]
            if !last.isEmpty, last.count + 1 + word.count > width { lines.append("") }
            lines[lines.count - 1] += (lines[lines.count - 1].isEmpty ? "" : " ") + word
        }
        return lines
    }

    /// The text wrapped to 80 columns, with a line break at the end.
    var paragraph: String { wrapped(to: 80).joined(separator: "\n") + "\n" }

    /// The text with spaces before it, if it is shorter than that.
    func leftPadded(to width: Int) -> String {
        String(repeating: " ", count: max(0, width - count)) + self
    }

    /// The text with spaces behind it, if it is shorter than that.
    func padded(to width: Int) -> String {
        self + String(repeating: " ", count: max(0, width - count))
    }
}
