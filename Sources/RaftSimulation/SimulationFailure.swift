// SPDX-License-Identifier: Apache-2.0

/// A violation of a checked property.
public struct SimulationFailure: Error, Hashable, CustomStringConvertible {
    /// The likely reason why a state machine gave two different results for the same log, inferred from replays.
    ///
    /// The texts are meant for people, and their wording may change between releases.
    public struct Diagnosis: Sendable, Hashable {
        /// The command that gave two different results, and its log index. It is `nil` if no command is involved.
        public internal(set) var command: String?
        /// The observations from replaying the log that support the diagnosis.
        public internal(set) var evidence: String
        /// The likely cause of the nondeterminism. If the evidence fits several causes, this names all of them.
        public let cause: String
        /// Advice on how to change the state machine to fix the failure.
        public let fix: String
    }

    /// A sentence that states the property that was violated.
    public let property: String
    /// What the check actually observed, as text.
    public let found: String
    /// What the check should have observed if the property held, as text.
    public let expected: String
    /// The command and the likely cause, if this is a determinism failure of a state machine.
    public let diagnosis: Diagnosis?

    /// Creates a failure from the violated property, the actual result and the expected result.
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

    /// The labeled details that the failure's description and the HTML timeline show below the violated property.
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
