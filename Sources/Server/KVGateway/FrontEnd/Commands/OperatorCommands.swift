// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Validates the ``OperatorCommand``s. It owns nothing.
enum OperatorCommands {
    static func run(
        _ command: OperatorCommand, _ id: CommandID, _ arguments: RequestArguments,
        on connection: Connection
    ) -> Step {
        if let error = subcommandError(id, arguments) { return connection.refuse(error) }
        switch command {
        case .slowLog: return slowLog(arguments, on: connection)
        case .commandLog: return commandLog(arguments, on: connection)
        case .latency: return latency(arguments, on: connection)
        case .monitor: return monitor(connection)
        case .save: return askInOrder(.save, then: .changeLoad, on: connection)
        case .backgroundSave:
            guard arguments.count == 1 || arguments.count == 2 && arguments.matches(1, "SCHEDULE")
            else { return connection.refuse(.syntax) }
            return askInOrder(.saveInBackground(reply: "Background saving started"), on: connection)
        case .rewriteLog:
            let reply: String = "Background append only file rewriting started"
            return askInOrder(.saveInBackground(reply: reply), on: connection)
        case .lastSave: return connection.batch(.operations(.lastSave), arguments)
        case .wait: return wait(arguments, needsOwnDisk: nil, on: connection)
        case .waitForDisks:
            guard let local = arguments.integer(at: 1) else {
                return connection.refuse(.notAnInteger)
            }
            guard 0...1 ~= local else {
                return connection.refuse("ERR value is out of range, value must between 0 and 1")
            }
            return wait(arguments, needsOwnDisk: local == 1, on: connection)
        case .module:
            let modules: ModuleList = ModuleList(supports: connection.context.view.supports)
            return connection.answer { modules.write(with: $0, to: &$1) }
        case .lolwut: return lolwut(arguments, on: connection)
        }
    }

    /// Ends `MONITOR`, if the connection runs it.
    static func stopMonitoring(_ connection: Connection) {
        guard connection.calls.isMonitor else { return }
        connection.calls.isMonitor = false
        connection.notify(.stoppedMonitoring)
    }

    static func mayMonitor(_ user: User) -> Bool {
        guard let id = CommandID(named: Array("monitor".utf8)) else { return false }
        return user.refusal(of: id, [Array("monitor".utf8)]) == nil
    }

    /// The error for an unknown subcommand, or for one with a wrong number of arguments.
    private static func subcommandError(_ id: CommandID, _ arguments: RequestArguments) -> [UInt8]?
    {
        guard ContainerCommands.isContainer(id) else { return nil }
        let call: CallID = CallObserver.identify(id, arguments)
        guard let arity = call.subcommandArity else {
            return ErrorText.unknownSubcommand(arguments, of: id.name.uppercased())
        }
        let isAccepted: Bool = arity < 0 ? arguments.count >= -arity : arguments.count == arity
        return isAccepted ? nil : Array(ErrorText.wrongArity(call.name).utf8)
    }

    /// Sends a request about the slow log or the latency spikes, which include the connection's earlier commands.
    private static func batch(
        _ request: OperatorRequest, _ arguments: RequestArguments, on connection: Connection
    ) -> Step {
        // With such a low threshold, batched commands count as slow too. The front end logs them when they are answered.
        let logsAll: Bool = 0..<1000 ~= connection.context.meter.slowMicroseconds
        guard !logsAll || connection.replies.isSettled else { return .wait }
        return connection.batch(.operations(request), arguments)
    }

    /// Sends a request once the connection's earlier commands have finished.
    private static func askInOrder(
        _ request: OperatorRequest, then effect: AwaitedReply.Effect? = nil,
        on connection: Connection
    ) -> Step {
        connection.replies.isSettled ? connection.ask(.operations(request), then: effect) : .wait
    }

    /// `SLOWLOG GET [count] | LEN | RESET`
    private static func slowLog(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard arguments.count <= 3 else {
            return connection.refuse(
                "ERR unknown subcommand or wrong number of arguments for '\(arguments.string(at: 1))'."
                    + " Try SLOWLOG HELP.")
        }
        guard let request = slowLogRequest(arguments) else { return connection.refuse(badCount) }
        return batch(request, arguments, on: connection)
    }

    /// `COMMANDLOG GET count type | LEN type | RESET type`. The logs of large requests and replies are always off.
    private static func commandLog(_ arguments: RequestArguments, on connection: Connection) -> Step
    {
        guard let request = slowLogRequest(arguments) else { return connection.refuse(badCount) }
        let type: Int = arguments.count - 1
        if arguments.matches(type, "SLOW") { return batch(request, arguments, on: connection) }
        guard arguments.matches(type, "LARGE-REQUEST") || arguments.matches(type, "LARGE-REPLY")
        else {
            return connection.refuse(
                "ERR type should be one of the following: slow, large-request, large-reply")
        }
        if arguments.matches(1, "GET") { return connection.answer { $0.beginArray(0, to: &$1) } }
        if arguments.matches(1, "LEN") { return connection.answer { $0.integer(0, to: &$1) } }
        return connection.answerOK()
    }

    private static var badCount: String { "ERR count should be greater than or equal to -1" }

    /// Returns nil if the count is invalid.
    private static func slowLogRequest(_ arguments: RequestArguments) -> OperatorRequest? {
        if arguments.matches(1, "LEN") { return .slowLogLength }
        if arguments.matches(1, "RESET") { return .resetSlowLog }
        guard let count = arguments.count > 2 ? arguments.integer(at: 2) : 10, count >= -1 else {
            return nil
        }
        return .slowCommands(count: count == -1 ? .max : Int(count))
    }

    /// `LATENCY LATEST | HISTORY event | GRAPH event | RESET [event …] | HISTOGRAM [command …] | DOCTOR`
    private static func latency(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let names: [String] = (2..<arguments.count).map { arguments.keyword(at: $0) }
        let events: [LatencyEvent] = names.compactMap { LatencyEvent(rawValue: $0) }
        let request: OperatorRequest
        switch arguments.keyword(at: 1) {
        case "latest": request = .latestLatencies
        case "doctor": request = .latencyAdvice
        case "reset": request = .resetLatencies(names.isEmpty ? LatencyEvent.allCases : events)
        case "histogram":
            let calls: [CallID]? = names.isEmpty ? nil : names.compactMap(CallID.named)
            return askInOrder(.histograms(calls), on: connection)
        case "history":
            guard let event = events.first else {
                return connection.answer { $0.beginArray(0, to: &$1) }
            }
            request = .latencyHistory(event)
        case _:
            guard let event = events.first else {
                return connection.refuse(
                    "ERR No samples available for event '\(arguments.string(at: 2).prefix(128))'")
            }
            request = .latencyGraph(event)
        }
        return batch(request, arguments, on: connection)
    }

    private static func monitor(_ connection: Connection) -> Step {
        let step: Step = askInOrder(.monitor, then: .changeLoad, on: connection)
        if case .done = step { connection.calls.isMonitor = true }
        return step
    }

    /// - Parameter arguments: They end with the number of other members and the timeout.
    private static func wait(
        _ arguments: RequestArguments, needsOwnDisk: Bool?, on connection: Connection
    ) -> Step {
        let first: Int = arguments.count - 2
        if needsOwnDisk != nil, arguments.unsigned(at: first) == nil {
            return connection.refuse("ERR value is out of range, must be positive")
        }
        guard let count = arguments.integer(at: first) else {
            return connection.refuse(.notAnInteger)
        }
        guard let timeout = arguments.integer(at: first + 1) else {
            return connection.refuse("ERR timeout is not an integer or out of range")
        }
        guard timeout >= 0 else { return connection.refuse("ERR timeout is negative") }
        // As in Redis, the command does not wait inside a transaction.
        let milliseconds: UInt64? =
            connection.transaction.isQueuing ? 0 : timeout == 0 ? nil : UInt64(timeout)
        let request = DurabilityRequest(
            needsOwnDisk: needsOwnDisk, otherMembers: count, milliseconds: milliseconds)
        connection.calls.current |= CallStamp.untimed
        if count <= 0, needsOwnDisk != true, connection.routing == nil {
            return connection.inquire(.durability(request), arguments)
        }
        return askInOrder(.wait(request), then: .blocking(byteCount: 0), on: connection)
    }

    private static func lolwut(_ arguments: RequestArguments, on connection: Connection) -> Step {
        if arguments.count > 2, arguments.matches(1, "VERSION"), arguments.integer(at: 2) == nil {
            return connection.refuse(.notAnInteger)
        }
        let context: FrontEndContext = connection.context
        let text: String = """
                  |\\
                  |_\\
              ____|____
            ~(_)(_)(_)(_)~~

            kvd \(context.options.process.version), compatible with Redis ver. \(context.view.redisVersion)

            """
        return connection.answer { $0.verbatim(text, to: &$1) }
    }
}
