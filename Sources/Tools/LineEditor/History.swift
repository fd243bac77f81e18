// SPDX-License-Identifier: Apache-2.0

/// The latest lines that were entered.
package struct History {
    package static let maximumCount = 1000

    /// The oldest first.
    package private(set) var lines: [String] = []

    /// - Parameter lines: The oldest first.
    package init(_ lines: [String] = []) { self.lines = lines.suffix(Self.maximumCount) }

    /// Adds a line unless it is blank or repeats the last one. Returns whether it was added.
    mutating func add(_ line: String) -> Bool {
        guard line != lines.last, !line.allSatisfy(\.isWhitespace) else { return false }
        if lines.count == Self.maximumCount { lines.removeFirst() }
        lines.append(line)
        return true
    }

    /// The place of the latest line before another one that holds a text.
    func place(of text: String, before end: Int) -> Int? {
        lines[..<end].lastIndex { $0.contains(text) }
    }
}
