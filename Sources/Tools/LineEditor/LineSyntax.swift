// SPDX-License-Identifier: Apache-2.0

/// What a ``LineEditor`` needs to know about the language that is typed.
package protocol LineSyntax {
    /// Returns the hint to show after the text.
    func hint(for text: String) -> String
    /// Returns how the last word of the text can continue, or nil if it cannot.
    func completion(of text: String) -> Completion?
    /// Formats the choices of a completion for a terminal of `width` columns.
    func list(_ choices: [String], width: Int) -> String
    /// Returns the quote that is open at the end of the text. Enter then starts another line.
    func openQuote(in text: String) -> Character?
    /// Whether a line may contain a password. The editor masks such a line, and keeps it out of the history.
    func isSecret(_ line: String) -> Bool
}

/// The result of pressing Tab.
package struct Completion: Equatable {
    /// The text to insert.
    let text: String
    /// The candidates to list, if they have no longer common prefix.
    let choices: [String]

    package init(text: String, choices: [String] = []) {
        (self.text, self.choices) = (text, choices)
    }
}
