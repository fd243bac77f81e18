// SPDX-License-Identifier: Apache-2.0

/// What was entered at a prompt: commands, one a line, where a line that ends within quotes goes on.
struct EnteredText {
    private(set) var commands: [String] = []
    /// The quote that is still open at the end.
    private(set) var openQuote: Character?

    init(_ text: String) {
        var command = ""
        var previous: Character?
        for character in text {
            if character.isNewline, openQuote == nil {
                commands.append(command)
                command = ""
                continue
            }
            command.append(character)
            // Between apostrophes a backslash says something of them alone: there it never stands for itself.
            let isEscaped = previous == "\\" && openQuote != nil
            if character == openQuote, !isEscaped {
                openQuote = nil
            } else if openQuote == nil, character == "\"" || character == "'" {
                openQuote = character
            }
            previous = isEscaped && openQuote == "\"" ? nil : character
        }
        commands.append(command)
    }
}
