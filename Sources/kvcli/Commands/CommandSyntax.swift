// SPDX-License-Identifier: Apache-2.0

/// What follows a command's name, as Redis' manual writes it: `key value [NX | XX] [EX seconds | KEEPTTL]`.
///
/// Words in capitals stand for themselves, others for what is to be given. One of several is taken of `<a | b>`, one or
/// none of `[a | b]`; what ends in `...` may come again.
struct CommandSyntax {
    indirect enum Part {
        case word(String)
        case choice([[Part]], isOptional: Bool)
    }

    let parts: [Part]

    private init(_ parts: [Part]) { self.parts = parts }

    init(_ text: String) {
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

    /// How many words there are at least.
    var leastCount: Int { Self.leastCount(parts) }

    private static func leastCount(_ parts: [Part]) -> Int {
        parts.reduce(0) { sum, part in
            switch part {
            case .word("..."), .choice(_, isOptional: true): sum
            case .word: sum + 1
            case .choice(let alternatives, isOptional: false):
                sum + (alternatives.map(leastCount).min() ?? 0)
            }
        }
    }

    /// What may follow the arguments; nil if they are none that fit.
    func rest(after arguments: some Sequence<String>) -> CommandSyntax? {
        var parts = parts
        for argument in arguments {
            guard let next = Self.rest(of: parts, after: argument) else { return nil }
            parts = next
        }
        return CommandSyntax(parts)
    }

    private static func rest(of parts: [Part], after word: String) -> [Part]? {
        // What is needed next ends the options that can stand here.
        let needed = parts.firstIndex { part in
            if case .choice(_, isOptional: true) = part { false } else { true }
        }
        for isKeyword in [true, false] {
            if let needed, let rest = take(word, from: parts[needed], isKeyword) {
                return rest + parts[(needed + 1)...]
            }
            for place in 0..<(needed ?? parts.count) {
                guard let rest = take(word, from: parts[place], isKeyword) else { continue }
                var left = parts
                if !isRepeated(parts[place]) { left.remove(at: place) }
                return rest + left
            }
        }
        return nil
    }

    /// What is left of a part that begins with the word.
    private static func take(_ word: String, from part: Part, _ isKeyword: Bool) -> [Part]? {
        switch part {
        case .word(let name):
            let isNameKeyword = name == name.uppercased()
            guard isNameKeyword == isKeyword else { return nil }
            let isMeant = name.split(separator: "|").contains { $0 == word.uppercased() }
            return !isKeyword || isMeant ? [] : nil
        case .choice(let alternatives, _):
            for alternative in alternatives {
                guard let first = alternative.first, let rest = take(word, from: first, isKeyword)
                else { continue }
                return rest + alternative.dropFirst().filter { !isDots($0) }
            }
            return nil
        }
    }

    private static func isRepeated(_ part: Part) -> Bool {
        guard case .choice(let alternatives, _) = part else { return false }
        return alternatives.contains { $0.last.map(isDots) ?? false }
    }

    private static func isDots(_ part: Part) -> Bool {
        if case .word("...") = part { true } else { false }
    }
}

extension CommandSyntax: CustomStringConvertible {
    /// As it was written.
    var description: String { Self.text(parts) }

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
