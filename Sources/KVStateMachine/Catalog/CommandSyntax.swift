// SPDX-License-Identifier: Apache-2.0

/// The arguments of a command in the notation of the Redis manual: `key value [NX | XX] [EX seconds | KEEPTTL]`.
///
/// Upper-case words are keywords, and other words are placeholders. `<a | b>` requires one of the alternatives, and so
/// does `a|b` for single words. `[a | b]` allows one or none. A group that ends in `...` can be repeated.
package struct CommandSyntax: Sendable {
    package enum Part: Equatable, Sendable {
        case word(String)
        case choice([[Part]], isOptional: Bool)

        /// Marks the enclosing group as repeatable.
        package static let ellipsis = Part.word("...")
    }

    package let parts: [Part]

    package init(_ parts: [Part]) { self.parts = parts }

    package init(_ text: String) {
        var words: [Substring] = []
        for word in text.split(separator: " ") {
            let start = word.drop { "[<".contains($0) }
            let end = start.lastIndex { !"]>".contains($0) }.map { start.index(after: $0) }
            words += word[..<start.startIndex].map { Substring(String($0)) }
            if let end { words.append(start[..<end]) }
            words += start[(end ?? start.startIndex)...].map { Substring(String($0)) }
        }
        var rest = words[...]
        parts = Self.alternatives(&rest)[0]
    }

    private static func alternatives(_ words: inout ArraySlice<Substring>) -> [[Part]] {
        var all: [[Part]] = [[]]
        while let word = words.popFirst() {
            switch word {
            case "[", "<":
                let inner = alternatives(&words)
                all[all.count - 1].append(.choice(inner, isOptional: word == "["))
            case "]", ">": return all
            case "|": all.append([])
            default: all[all.count - 1].append(.word(String(word)))
            }
        }
        return all
    }
}

extension CommandSyntax: CustomStringConvertible {
    /// The text that the syntax was parsed from.
    package var description: String { Self.text(parts) }

    private static func text(_ parts: [Part]) -> String {
        parts.map { part in
            switch part {
            case .word(let name): name
            case .choice(let alternatives, let isOptional):
                (isOptional ? "[" : "<") + alternatives.map(text).joined(separator: " | ")
                    + (isOptional ? "]" : ">")
            }
        }.joined(separator: " ")
    }
}

/// One way to call a command: its name, with a subcommand if it has one, and the arguments that follow.
package struct CommandForm: Sendable {
    package let name: [String]
    package let syntax: CommandSyntax

    /// Parses a usage line.
    /// - Parameter isName: Whether a leading word belongs to the name.
    package init(_ line: String, isName: (String) -> Bool) {
        let words: [String] = line.split(separator: " ").map(String.init)
        name = Array(
            words.prefix { word in
                isName(word) && word.allSatisfy { $0.isLetter || ".-_".contains($0) }
            })
        syntax = CommandSyntax(words.dropFirst(name.count).joined(separator: " "))
    }

    /// The name and the syntax on one line.
    package var usage: String {
        (name + (syntax.parts.isEmpty ? [] : [syntax.description])).joined(separator: " ")
    }
}

extension CommandSpec {
    /// True for a container command, such as `CONFIG`.
    package var hasSubcommands: Bool {
        syntax.description.contains("\n") || !subcommands.isEmpty
    }

    /// The ways to call the command, with names in upper case. Each access parses the entry's syntax.
    package var forms: [CommandForm] {
        let command: String = name.description.uppercased()
        let lines: [Substring] = syntax.description.split(
            separator: "\n", omittingEmptySubsequences: false)
        let hasSubcommands: Bool = self.hasSubcommands
        return lines.map { line in
            CommandForm("\(command) \(line)") {
                hasSubcommands ? $0 == $0.uppercased() : $0 == command
            }
        }
    }
}
