// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// An argument as `COMMAND DOCS` describes it. redis-cli builds its hints and its help from these.
struct CommandArgument: Sendable {
    /// The type of an argument, as `COMMAND DOCS` names it.
    enum Kind: String {
        case string, block
        case oneOf = "oneof"
        case token = "pure-token"
    }

    let name: String
    let kind: Kind
    /// The keyword that precedes the argument or, for a pure token, is the argument.
    private(set) var token: String?
    private(set) var flags: [String] = []
    /// The contents of a block, or the alternatives.
    private(set) var arguments: [CommandArgument] = []

    /// Converts a sequence of syntax parts.
    static func list(_ parts: [CommandSyntax.Part]) -> [CommandArgument] {
        var list: [CommandArgument] = []
        for (index, part) in parts.enumerated() where part != .ellipsis {
            var argument = CommandArgument(part)
            if case .choice(let alternatives, isOptional: true) = part, alternatives.count == 1,
                alternatives[0].last == .ellipsis,
                parts[..<index].reversed().starts(with: alternatives[0].dropLast().reversed())
            {
                // `field value [field value ...]` is one required argument that can be repeated.
                let count: Int = alternatives[0].count - 1
                argument = group(Array(parts[(index - count)..<index]))
                argument.flags = ["multiple"]
                let repeated: Int = min(list.count, Self.list(alternatives[0]).count)
                argument.token = list.suffix(repeated).first?.token
                list.removeLast(repeated)
            } else if let keyword = list.last, keyword.kind == .token, keyword.flags.isEmpty,
                argument.token == nil, argument.flags.isEmpty
            {
                argument.token = keyword.token
                list.removeLast()
            }
            list.append(argument)
        }
        return list
    }

    private init(_ part: CommandSyntax.Part) {
        switch part {
        case .word(let word) where word.contains("|"):
            self.init(.oneOf, word.split(separator: "|").map { Self(.word(String($0))) })
        case .word(let word):
            let isKeyword: Bool = word == word.uppercased()
            self.init(word.lowercased(), token: isKeyword ? word : nil)
        case .choice(let alternatives, let isOptional):
            let isRepeated: Bool = alternatives.last?.last == .ellipsis
            let choices: [CommandArgument] = alternatives.map(Self.group)
            self = choices.count == 1 ? choices[0] : Self(.oneOf, choices)
            if isOptional { flags.append("optional") }
            if isRepeated { flags += token == nil ? ["multiple"] : ["multiple", "multiple_token"] }
        }
    }

    private init(_ name: String, token: String?) {
        self.name = name
        self.token = token
        kind = token == nil ? .string : .token
    }

    private init(_ kind: Kind, _ arguments: [CommandArgument]) {
        name = arguments.map { $0.token?.lowercased() ?? $0.name }.joined(separator: "-")
        self.kind = kind
        self.arguments = arguments
    }

    /// One argument that stands for a sequence of parts.
    private static func group(_ parts: [CommandSyntax.Part]) -> CommandArgument {
        let arguments: [CommandArgument] = list(parts)
        return arguments.count == 1 ? arguments[0] : Self(.block, arguments)
    }
}
