// SPDX-License-Identifier: Apache-2.0

/// A violation of a checked property.
public struct SimulationFailure: Error, Hashable, CustomStringConvertible {
    /// Why a state machine gave two different results, as far as experiments could tell.
    ///
    /// The texts are meant for people, and their wording may change between releases.
    public struct Diagnosis: Sendable, Hashable {
        /// The command that gave the results, and its log index. It is `nil` if no command is
        /// involved.
        public internal(set) var command: String?
        /// What the experiments observed.
        public internal(set) var evidence: String
        /// The likely cause. If the evidence fits several causes, this names all of them.
        public let cause: String
        /// What to change.
        public let fix: String
    }

    /// A sentence that states the property.
    public let property: String
    /// The actual result.
    public let found: String
    /// The expected result.
    public let expected: String
    /// The command and the likely cause, if this is a determinism failure of a state machine.
    public let diagnosis: Diagnosis?

    /// Creates a failure.
    public init(property: String, found: String, expected: String) {
        self.init(property: property, found: found, expected: expected, diagnosis: nil)
    }

    init(property: String, found: String, expected: String, diagnosis: Diagnosis?) {
        self.property = property
        self.found = found
        self.expected = expected
        self.diagnosis = diagnosis
    }

    /// The property, with the actual and expected results and the diagnosis.
    ///
    /// A failure that has a diagnosis is wrapped at 80 columns.
    public var description: String {
        rows.reduce(property) { text, row in
            let label = "  \(row.label):"
            let lines = diagnosis == nil ? [row.text] : Self.wrap(row.text)
            return text + "\n" + label + String(repeating: " ", count: Self.indent - label.count)
                + lines.joined(separator: "\n" + String(repeating: " ", count: Self.indent))
        }
    }

    /// What the text and the HTML page show below the property.
    var rows: [(label: String, text: String)] {
        let rows: [(String, String?)] = [
            ("command", diagnosis?.command), ("found", found), ("expected", expected),
            ("evidence", diagnosis?.evidence), ("cause", diagnosis?.cause), ("fix", diagnosis?.fix),
        ]
        return rows.compactMap { label, text in
            text.flatMap { $0.isEmpty && label == "evidence" ? nil : (label, $0) }
        }
    }

    private static let indent = 12
    private static let columns = 80

    /// Breaks a text at spaces. A word that is longer than a line stays whole.
    private static func wrap(_ text: String) -> [String] {
        var lines: [String] = []
        for word in text.split(separator: " ", omittingEmptySubsequences: false) {
            if let last = lines.last, indent + last.count + 1 + word.count <= columns {
                lines[lines.count - 1] += " \(word)"
            } else {
                lines.append(String(word))
            }
        }
        return lines
    }
}
