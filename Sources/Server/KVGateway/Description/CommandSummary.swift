// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Shortens commands and hides their passwords, for the slow log and `MONITOR`.
struct CommandSummary {
    private let maximumWords: Int
    private let maximumWordBytes: Int

    /// The limits of Redis.
    static let slowLog = CommandSummary(maximumWords: 32, maximumWordBytes: 128)
    static let monitor = CommandSummary(maximumWords: 256, maximumWordBytes: 4096)

    func words(of arguments: RequestArguments) -> [[UInt8]] {
        words(count: arguments.count) { index in
            Self.isSecret(index, in: arguments)
                ? Array("(redacted)".utf8) : unsafe shortened(arguments[index])
        }
    }

    /// Summarizes a command that did not arrive in a buffer, such as one that a script has called.
    func words(of command: [[UInt8]]) -> [[UInt8]] {
        RequestArguments.with(command) { words(of: $0) }
    }

    /// Summarizes a data command from its arguments in their log format.
    /// - Parameter endsWithCaller: True if the front end has appended the user's name, as it does for scripts.
    func words(
        of name: String, encoded arguments: UnsafeRawBufferPointer, endsWithCaller: Bool
    ) -> [[UInt8]] {
        var first: [[UInt8]] = [Array(name.uppercased().utf8)]
        var count: Int = endsWithCaller ? 0 : 1
        unsafe EncodedArguments.forEach(in: arguments) { index, argument in
            if index < maximumWords { first.append(unsafe shortened(argument)) }
            count += 1
        }
        return words(count: count) { first[$0] }
    }

    /// Formats a line of `MONITOR` without its time. Only printable ASCII characters remain.
    static func monitorLine(_ words: [[UInt8]], database: UInt8, client: String) -> [UInt8] {
        var line: [UInt8] = Array("[\(database) \(client)]".utf8)
        for word in words {
            line += " \"".utf8
            for byte in word {
                if let letter = escapes[byte] {
                    line += [UInt8(ascii: "\\"), letter]
                } else if 0x20...0x7E ~= byte {
                    line.append(byte)
                } else {
                    line += ((byte < 16 ? "\\x0" : "\\x") + String(byte, radix: 16)).utf8
                }
            }
            line += "\"".utf8
        }
        return line
    }

    private static let escapes: [UInt8: UInt8] = Dictionary(
        uniqueKeysWithValues: zip([0x5C, 0x22, 0x0A, 0x0D, 0x09, 0x07, 0x08], "\\\"nrtab".utf8))

    private func words(count: Int, _ word: (Int) -> [UInt8]) -> [[UInt8]] {
        guard count > maximumWords else { return (0..<count).map(word) }
        let shown: Int = maximumWords - 1
        return (0..<shown).map(word) + [Array("... (\(count - shown) more arguments)".utf8)]
    }

    private func shortened(_ word: UnsafeRawBufferPointer) -> [UInt8] {
        let start: [UInt8] = unsafe Array(word.prefix(maximumWordBytes))
        let rest: Int = word.count - start.count
        return rest == 0 ? start : start + "... (\(rest) more bytes)".utf8
    }

    /// The subcommands of `SENTINEL` whose only argument is the name of a master.
    private static let sentinelQueries: [StaticString] = [
        "GET-MASTER-ADDR-BY-NAME", "MASTER", "REPLICAS", "SLAVES", "SENTINELS",
    ]

    /// Errs on the side of hiding, because a mistyped command may have its password anywhere.
    private static func isSecret(_ index: Int, in arguments: RequestArguments) -> Bool {
        if arguments.matches(0, "AUTH") { return index > 0 }
        guard index > 1 else { return false }
        if arguments.matches(0, "HELLO") || arguments.matches(0, "ACL") { return true }
        if arguments.matches(0, "SENTINEL") {
            return !sentinelQueries.contains { arguments.matches(1, $0) }
        }
        // These quote another command, such as MIGRATE with its AUTH option.
        if arguments.matches(0, "COMMAND") {
            return index > 2 && CommandCommands.asksForKeys(arguments)
        }
        guard arguments.matches(0, "CONFIG"), !arguments.matches(1, "GET") else { return false }
        let name: String = arguments.string(at: index - index % 2).lowercased()
        return ConfigParameter(rawValue: name) == nil && name != "requirepass"
            || index % 2 == 1 && name == "requirepass"
    }
}
