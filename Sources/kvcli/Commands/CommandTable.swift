// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import SwiftRaftLineEditor

/// The commands that can be typed, and what each takes.
struct CommandTable: LineSyntax {
    let entries: [CommandForm]

    /// kvd's commands and those of the interactive prompt.
    static let all = CommandTable(adding: Help.prompt)

    /// The commands that a shell can complete.
    static let shell = CommandTable(adding: Help.shell)

    /// - Parameter own: The usage lines of kvcli's own commands, whose names are in lower case.
    private init(adding own: [String]) {
        entries =
            CommandSpec.all.filter(\.isListed).flatMap(\.forms)
            + own.map { CommandForm($0) { $0 == $0.lowercased() } }
    }

    /// The words of the last command in a text; nil within quotes.
    private static func words(of text: String) -> [String]? {
        InlineArguments.split(Array((EnteredText(text).commands.last ?? "").utf8))?.map(\.text)
    }

    /// What may follow a text, to be shown behind it.
    func hint(for text: String) -> String {
        guard let words = Self.words(of: text), let first = words.first else { return "" }
        let found = entries.filter { $0.name[0].lowercased() == first.lowercased() }
        let space = text.last.map(\.isWhitespace) ?? false ? "" : " "
        var hints: [String] = []
        for entry in found {
            let name = entry.name.map { $0.lowercased() }
            let typed = words.prefix(name.count).map { $0.lowercased() }
            guard typed.count < name.count || typed == name else { continue }
            if typed == name {
                let rest = entry.syntax.rest(after: words.dropFirst(name.count))
                return rest.map { $0.description.isEmpty ? "" : space + $0.description } ?? ""
            }
            if typed == Array(name.prefix(typed.count)) { hints.append(entry.name[typed.count]) }
        }
        return hints.isEmpty ? "" : space + hints.joined(separator: "|")
    }

    /// How the last word of a text may go on; nil if it is none of a command's name.
    func completion(of text: String) -> Completion? {
        guard var words = Self.words(of: text) else { return nil }
        let last = text.last.map(\.isWhitespace) ?? true ? "" : words.removeLast()
        let typed = words.map { $0.lowercased() }
        var choices: [String] = []
        for entry in entries where entry.name.count > typed.count {
            let name = entry.name.map { $0.lowercased() }
            guard Array(name.prefix(typed.count)) == typed,
                name[typed.count].hasPrefix(last.lowercased()),
                !choices.contains(entry.name[typed.count])
            else { continue }
            choices.append(entry.name[typed.count])
        }
        guard let first = choices.first else { return nil }
        let common = choices.dropFirst().reduce(first.lowercased()) { common, choice in
            String(zip(common, choice.lowercased()).prefix { $0 == $1 }.map(\.0))
        }
        // Who types small letters is answered in small letters.
        let isSmall = (last.isEmpty ? words.first ?? "" : last).contains { $0.isLowercase }
        let more = common.dropFirst(last.count)
        let added = isSmall || first == first.lowercased() ? String(more) : more.uppercased()
        if choices.count == 1 { return Completion(text: added + " ") }
        return Completion(text: added, choices: added.isEmpty ? choices.sorted() : [])
    }

    func list(_ choices: [String], width: Int) -> String { Table.columns(choices, width: width) }

    func openQuote(in text: String) -> Character? { EnteredText(text).openQuote }

    func isSecret(_ line: String) -> Bool {
        // A line with unbalanced quotes is split at white space.
        let words =
            InlineArguments.split(Array(line.utf8))?.map(\.text)
            ?? line.split(whereSeparator: \.isWhitespace).map(String.init)
        let names = words.map { $0.uppercased() }
        return switch names.first {
        case "AUTH", "ACL": true
        case "HELLO", "MIGRATE": names.contains { $0 == "AUTH" || $0 == "AUTH2" }
        case "CONFIG", "SENTINEL": names.contains { $0.contains("PASS") || $0.hasSuffix("AUTH") }
        default: false
        }
    }

    /// What is to be said of a command; nil if there is none of that name.
    func help(for words: [String]) -> String? {
        if let group = words.first, group.first == "@" {
            let names = CommandSpec.all.filter { "@" + $0.group.rawValue == group && $0.isListed }
                .map { "\($0.name)".uppercased() }
            return names.isEmpty ? nil : Table.columns(names, width: 80)
        }
        let wanted = words.map { $0.uppercased() }
        let found = entries.filter { entry in
            zip(entry.name, wanted).allSatisfy { $0.uppercased() == $1 }
        }
        guard !found.isEmpty else { return nil }
        var text = found.map { entry in
            "  " + entry.usage.wrapped(to: 74).joined(separator: "\n      ") + "\n"
        }.joined()
        if let spec = wanted.first.flatMap({ CommandID(named: Array($0.utf8)) })?.spec {
            let lines =
                "\(spec.summary)".wrapped(to: 78)
                + "since \(spec.since), group \(spec.group.rawValue), \(spec.complexity)"
                .wrapped(to: 78)
            text += "\n" + lines.map { "  \($0)\n" }.joined()
        }
        return text
    }
}
