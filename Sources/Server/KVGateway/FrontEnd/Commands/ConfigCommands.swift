// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Validates `CONFIG` commands. It owns nothing.
enum ConfigCommands {
    /// Why a value is invalid, in the words of Redis.
    struct InvalidValue: Error {
        let reason: String
    }

    /// `CONFIG GET pattern [pattern …] | SET parameter value [parameter value …] | RESETSTAT`
    static func config(_ arguments: RequestArguments, on connection: Connection) -> Step {
        connection.info.view.noteDataCommand()
        let word = arguments.keyword(at: 1)
        switch word {
        case "get" where arguments.count > 2:
            let patterns: [[UInt8]] = arguments.all(from: 2)
            return AdminRequest.readsLoggedConfig(patterns)
                ? connection.ask(.getConfig(patterns: patterns))
                : connection.batch(.getConfig(patterns: patterns), arguments)
        case "set" where arguments.count == 4 && arguments.matches(2, "REQUIREPASS"):
            return ACLCommands.setDefaultPassword(arguments.bytes(at: 3), on: connection)
        case "set" where arguments.count >= 4: return set(arguments, on: connection)
        case "resetstat" where arguments.count == 2:
            return send([.resetStatistics], arguments, on: connection)
        case "get", "set", "resetstat":
            return connection.refuse(ErrorText.wrongArity("config|" + word))
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "CONFIG"))
        }
    }

    /// Either all pairs take effect, or none.
    private static func set(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard arguments.count % 2 == 0 else { return connection.refuse(.syntax) }
        var seen: [ConfigParameter] = []
        var changes: [ConfigChange] = []
        for index in stride(from: 2, to: arguments.count, by: 2) {
            let name: String = arguments.keyword(at: index)
            if name == "requirepass" {
                return connection.refuse(
                    ErrorText.configFailed(name, "set it in a command of its own"))
            }
            guard let parameter = ConfigParameter(rawValue: name) else {
                return connection.refuse(ErrorText.unknownParameter(arguments, index))
            }
            // `CONFIG` runs when it is queued, so `DISCARD` could not take a replicated change back.
            if connection.transaction.isQueuing, [.scriptSteps, .scriptMemory].contains(parameter) {
                return connection.refuse(ErrorText.notInTransaction)
            }
            do throws(InvalidValue) {
                if seen.contains(parameter) { throw InvalidValue(reason: "duplicate parameter") }
                guard unsafe arguments[index + 1].count <= 1024 else {
                    throw InvalidValue(reason: "argument must have at most 1024 bytes")
                }
                seen.append(parameter)
                changes.append(try change(of: parameter, to: arguments.string(at: index + 1)))
            } catch {
                return connection.refuse(ErrorText.configFailed(name, error.reason))
            }
        }
        return send(changes, arguments, on: connection)
    }

    /// The changes apply to the connection's later commands, and not to its earlier ones.
    private static func send(
        _ changes: [ConfigChange], _ arguments: RequestArguments, on connection: Connection
    ) -> Step {
        if changes.allSatisfy(\.concernsOnlyBackEnd) {
            return connection.batch(.setConfig(changes), arguments)
        }
        guard connection.replies.isSettled else { return .wait }
        return connection.ask(.setConfig(changes), then: .changeLoad)
    }

    static func change(of parameter: ConfigParameter, to text: String) throws(InvalidValue)
        -> ConfigChange
    {
        switch parameter {
        case .maximumMemory:
            guard let bytes = byteCount(text) else {
                throw InvalidValue(reason: "argument must be a memory value")
            }
            return .maximumMemory(bytes == 0 ? nil : bytes)
        case .scriptSteps:
            let steps: Int = text == "0" ? 0 : try integer(text, in: ScriptSettings.stepRange)
            return .scriptLimits(steps: steps, memory: nil)
        case .scriptMemory:
            guard let bytes = byteCount(text) else {
                throw InvalidValue(reason: "argument must be a memory value")
            }
            if bytes != 0 { _ = try integer(String(bytes), in: ScriptSettings.memoryRange) }
            return .scriptLimits(steps: nil, memory: bytes)
        case .maximumValue:
            guard let bytes = byteCount(text) else {
                throw InvalidValue(reason: "argument must be a memory value")
            }
            let largest: Int = KVStore.maximumValueBytes(in: StoreFeature.largeValues.version)
            return .maximumValueBytes(try integer(String(bytes), in: (1 << 20)...largest))
        case .evictionPolicy:
            guard let policy = EvictionPolicy(rawValue: text.lowercased()) else {
                let names: String = EvictionPolicy.allCases.map(\.rawValue).joined(separator: ", ")
                throw InvalidValue(reason: "argument(s) must be one of the following: \(names)")
            }
            return .evictionPolicy(policy)
        case .evictionSamples: return .unused(parameter, try integer(text, in: 1...64))
        case .evictionTenacity: return .unused(parameter, try integer(text, in: 0...100))
        case .lfuLogFactor, .lfuDecayTime:
            return .unused(parameter, try integer(text, in: 0...Int(Int32.max)))
        case .keyEvents:
            guard let events = KeyEvents(Array(text.utf8)) else {
                throw InvalidValue(
                    reason: "Invalid event class character. Use 'Ag$lshzxeKEtdnoca'.")
            }
            return .keyEvents(events)
        case .aclLogLength: return .refusalLogLength(try integer(text, in: 0...1024))
        case .timeout: return .idleSeconds(UInt64(try integer(text, in: 0...Int(Int32.max))))
        case .slowThreshold, .commandLogThreshold:
            return .slowMicroseconds(Int64(try integer(text, in: -1...Int.max)))
        case .slowLogLength, .commandLogLength:
            return .slowLogLength(try integer(text, in: 0...10_000))
        case .latencyThreshold:
            return .latencyMilliseconds(UInt64(try integer(text, in: 0...Int.max)))
        case .latencyTracking:
            guard ["yes", "no"].contains(text.lowercased()) else {
                throw InvalidValue(reason: "argument must be 'yes' or 'no'")
            }
            return .tracksLatency(text.lowercased() == "yes")
        case .percentiles: return .percentiles(try percentiles(text))
        // These are fixed, or are set by flags, the environment and the config file.
        case .appendOnly, .appendSync, .save, .databases, .maximumClients, .clientMemory, .port,
            .clusterEnabled, .ioThreads, .replicaReadOnly, .slaveReadOnly,
            .largeRequestBytes, .largeReplyBytes, .hashEntries, .hashValueBytes, .sortedSetEntries,
            .sortedSetValueBytes, .integerSetEntries, .residentMemory, .valueCache, .clientScope:
            return .keep(parameter, value: text.lowercased())
        }
    }

    private static func integer(_ text: String, in range: ClosedRange<Int>) throws(InvalidValue)
        -> Int
    {
        guard let number = Int(text) else {
            throw InvalidValue(reason: "argument couldn't be parsed into an integer")
        }
        guard range.contains(number) else {
            throw InvalidValue(
                reason:
                    "argument must be between \(range.lowerBound) and \(range.upperBound) inclusive"
            )
        }
        return number
    }

    private static func percentiles(_ text: String) throws(InvalidValue) -> [Double] {
        let name: String = ConfigParameter.percentiles.rawValue
        let words: [Substring] = text.split(separator: " ")
        let numbers: [Double] = words.compactMap { Double($0) }
        guard numbers.count == words.count, numbers.count <= 32 else {
            throw InvalidValue(reason: "Invalid \(name) parameters")
        }
        guard numbers.allSatisfy({ $0 >= 0 && $0 <= 100 }) else {
            throw InvalidValue(reason: "\(name) parameters should sit between [0.0,100.0]")
        }
        return numbers
    }

    /// Parses a size such as `1000`, `100mb` or `1G`.
    private static func byteCount(_ text: String) -> Int? {
        let digits = text.prefix { $0.isASCII && $0.isNumber }
        let units = [
            "": 1, "b": 1, "k": 1000, "kb": 1 << 10, "m": 1_000_000, "mb": 1 << 20,
            "g": 1_000_000_000, "gb": 1 << 30, "ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30,
        ]
        guard let number = Int(digits), let unit = units[text.dropFirst(digits.count).lowercased()]
        else { return nil }
        let (bytes, overflows) = number.multipliedReportingOverflow(by: unit)
        return overflows ? nil : bytes
    }
}
