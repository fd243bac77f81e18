// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

@testable import KVStateMachine
@testable import kvcli
@testable import kvd

/// Passes the kvd and kvcli command lines in the manual's code blocks to the programs' own parsers.
@Suite final class `The manual's command lines` {
    private let root = URL(filePath: #filePath).appending(path: "../../../..").standardized
    /// Stands in for every password file and secret file.
    private let secret = FileManager.default.temporaryDirectory.appending(path: "kvd-\(UUID())")

    init() throws {
        try String(repeating: "s", count: 40).write(to: secret, atomically: false, encoding: .utf8)
    }

    deinit { try? FileManager.default.removeItem(at: secret) }

    @Test func `are all accepted`() throws {
        let pages = try FileManager.default.subpathsOfDirectory(atPath: root.path + "/docs")
            .filter { $0.hasSuffix(".md") }.map { "docs/" + $0 }
        var count = 0
        for page in pages + ["README.md"] {
            let text = try String(contentsOf: root.appending(path: page), encoding: .utf8)
            for words in commandLines(in: text) {
                count += 1
                #expect(refusal(of: words) == nil, "\(page): \(words.joined(separator: " "))")
            }
        }
        #expect(count > 80)
    }

    @Test(arguments: [
        "kvd … --no-such-option 1", "sudo kvcli member remove", "cat a | kvcli gett a",
        "kvd --data-dir d --id 1 --initial-cluster 1=10.0.0.1:7379 \\\n --cluster-secret-file s --client-address 10.0.0.1:6379",
    ])
    func `are refused if they are wrong`(line: String) throws {
        let words = try #require(commandLines(in: "```sh\n\(line)\n```\n").first)
        #expect(refusal(of: words) != nil)
    }

    private func commandLines(in page: String) -> [[String]] {
        var (lines, language): ([[String]], Substring?) = ([], nil)
        for line in page.replacing("\\\n", with: " ").split(separator: "\n") {
            let line = line.drop { $0 == " " }
            if line.hasPrefix("```") {
                language = language == nil ? line.dropFirst(3) : nil
            } else if language == "sh" || language != nil && line.hasPrefix("$ ") {
                lines += simpleCommands(in: line).map { words in
                    Array(
                        words.drop {
                            ["$", "sudo", "swift", "run"].contains($0) || $0.contains("=")
                        })
                }
            }
        }
        // Only the walkthrough has shell variables, and operating.py runs it.
        return lines.filter { words in
            ["kvd", "kvcli"].contains(words.first)
                && !words.contains { $0.contains("$1") || $0 == "$@" }
        }
    }

    /// Splits a line as a shell does, as far as the manual needs it.
    private func simpleCommands(in line: Substring) -> [[String]] {
        var (commands, word, quote): ([[String]], String?, Character?) = ([[]], nil, nil)
        for character in line + " " {
            if let open = quote {
                if character == open { quote = nil } else { word?.append(character) }
            } else if "'\"".contains(character) {
                (quote, word) = (character, word ?? "")
            } else if character == "#", word == nil {
                break
            } else if " |&;<>()".contains(character) {
                if let word = word.take() { commands[commands.count - 1].append(word) }
                if character != " " { commands.append([]) }
            } else {
                word = (word ?? "") + String(character)
            }
        }
        return commands
    }

    private func refusal(of words: [String]) -> String? {
        var arguments = zip(words, words.dropFirst()).map { previous, word in
            ["--password-file", "--cluster-secret-file"].contains(previous) ? secret.path : word
        }
        guard words[0] == "kvd" else { return kvcliRefusal(of: arguments) }
        if arguments.contains("…") {
            let usual = [
                ["--id", "1"], ["--data-dir", "d"], ["--initial-cluster", "1=127.0.0.1:7379"],
                ["--insecure"],
            ]
            arguments =
                arguments.filter { $0 != "…" }
                + usual.filter { !arguments.contains($0[0]) }.joined()
        }
        do { _ = try Invocation(arguments, environment: [:]) } catch { return error.message }
        return nil
    }

    private func kvcliRefusal(of arguments: [String]) -> String? {
        do {
            let parsed = try Arguments(parsing: arguments.map { Array($0.utf8) }, environment: [:])
            guard case .command(let words) = parsed.action else { return nil }
            return CommandID(named: words[0]) == nil ? "unknown command" : nil
        } catch {
            return error.message
        }
    }
}
