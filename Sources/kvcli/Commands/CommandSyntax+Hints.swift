// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

extension CommandSyntax {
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
                return rest + alternative.dropFirst().filter { $0 != .ellipsis }
            }
            return nil
        }
    }

    private static func isRepeated(_ part: Part) -> Bool {
        guard case .choice(let alternatives, _) = part else { return false }
        return alternatives.contains { $0.last == .ellipsis }
    }
}
