// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Validates `CONFIG` commands. It owns nothing.
enum ConfigCommands {
    /// `CONFIG GET pattern [pattern …] | SET parameter value | RESETSTAT`
    static func config(_ arguments: RequestArguments, on connection: Connection) -> Step {
        connection.info.view.noteDataCommand()
        let word = arguments.string(at: 1).lowercased()
        switch word {
        case "get" where arguments.count > 2:
            return connection.ask(.getConfig(patterns: arguments.all(from: 2)))
        case "set" where arguments.count >= 4: return set(arguments, on: connection)
        case "resetstat" where arguments.count == 2:
            return connection.ask(.setConfig(.resetStatistics))
        case "get", "set", "resetstat":
            return connection.refuse(ErrorText.wrongArity("config|" + word))
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "CONFIG"))
        }
    }

    private static func set(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let name = arguments.count == 4 ? arguments.string(at: 2).lowercased() : ""
        let parameter = ConfigParameter(rawValue: name)
        if parameter == .maximumMemory {
            guard let bytes = byteCount(arguments.string(at: 3)) else {
                return connection.refuse(ErrorText.notMemory)
            }
            return connection.ask(
                .setConfig(.maximumMemory(bytes == 0 ? nil : bytes)), then: .changeLoad)
        }
        if parameter == .evictionPolicy {
            guard let policy = EvictionPolicy(rawValue: arguments.string(at: 3).lowercased()) else {
                let names = EvictionPolicy.allCases.map(\.rawValue).joined(separator: ", ")
                return connection.refuse(
                    ErrorText.invalid(name, arguments, 3, expected: "one of \(names)"))
            }
            return connection.ask(.setConfig(.evictionPolicy(policy)), then: .changeLoad)
        }
        if parameter == .keyEvents {
            guard let events = KeyEvents(arguments.bytes(at: 3)) else {
                return connection.refuse(ErrorText.notKeyEvents)
            }
            return connection.ask(.setConfig(.keyEvents(events)))
        }
        if parameter == .aclLogLength {
            guard let length = arguments.integer(at: 3), 0...1024 ~= length else {
                return connection.refuse(
                    ErrorText.invalid(name, arguments, 3, expected: "0 to 1024"))
            }
            return connection.ask(.setConfig(.refusalLogLength(Int(length))))
        }
        // Everything else is set by flags, the environment and the config file.
        let pattern = arguments.bytes(at: 2)
        return connection.refuse(
            ConfigParameter.allCases.contains { $0.matches(pattern) }
                ? ErrorText.immutableParameter(arguments, 2)
                : ErrorText.unknownParameter(arguments, 2))
    }

    /// Parses a size such as `1000`, `100mb` or `1G`.
    private static func byteCount(_ text: String) -> Int? {
        let digits = text.prefix { $0.isASCII && $0.isNumber }
        let units = [
            "": 1, "b": 1, "k": 1000, "kb": 1 << 10, "m": 1_000_000, "mb": 1 << 20,
            "g": 1_000_000_000, "gb": 1 << 30,
        ]
        guard let number = Int(digits), let unit = units[text.dropFirst(digits.count).lowercased()]
        else { return nil }
        let (bytes, overflows) = number.multipliedReportingOverflow(by: unit)
        return overflows ? nil : bytes
    }
}
