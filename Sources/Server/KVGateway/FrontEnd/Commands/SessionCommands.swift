// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Handles the commands that make a retried write take effect exactly once. It owns nothing.
enum SessionCommands {
    /// `KV.ONCE session number [ACK number] [BLOCK] command [argument …]`
    ///
    /// With `BLOCK`, a blocking command waits for an element and is then proposed once. Its reply is nil if another client
    /// was faster. A retry omits `BLOCK`, to get the first reply at once.
    static func once(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        guard let session = arguments.unsigned(at: 1), let sequence = arguments.unsigned(at: 2),
            session > 0, sequence > 0
        else { return connection.refuse(.notAnInteger) }
        var stamp = SessionStamp(
            session: SessionID(session), sequence: sequence, acknowledgedThrough: 0)
        var start = 3
        if arguments.matches(3, "ACK") {
            guard arguments.count > 5 else { return connection.refuse(.wrongArity(id)) }
            guard let acknowledged = arguments.unsigned(at: 4) else {
                return connection.refuse(.notAnInteger)
            }
            stamp.acknowledgedThrough = acknowledged
            start = 5
        }
        guard arguments.count > start + 1, arguments.matches(start, "BLOCK") else {
            return run(arguments.suffix(from: start), as: .numbered(stamp), in: id, on: connection)
        }
        return run(arguments.suffix(from: start + 1), as: .blocking(stamp), in: id, on: connection)
    }

    /// `KV.IDEM token [PX milliseconds] command [argument …]`
    static func idem(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        let name = arguments.bytes(at: 1)
        guard CommandToken.lengths.contains(name.count) else {
            return connection.refuse(ErrorText.tokenLength(name.count))
        }
        guard arguments.matches(2, "PX") else {
            return run(
                arguments.suffix(from: 2), as: .named(CommandToken(name)), in: id, on: connection)
        }
        guard arguments.count > 4 else { return connection.refuse(.wrongArity(id)) }
        guard let window = arguments.integer(at: 3) else { return connection.refuse(.notAnInteger) }
        guard let window = UInt32(exactly: window),
            CommandToken.validWindowMilliseconds.contains(window)
        else {
            return connection.refuse(.invalidExpire(id))
        }
        let token = CommandToken(name, windowMilliseconds: window)
        return run(arguments.suffix(from: 4), as: .named(token), in: id, on: connection)
    }

    /// `KV.SESSION NEW [TTL seconds] | KEEPALIVE session | CLOSE session`
    static func session(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        if arguments.matches(1, "NEW") { return open(id, arguments, on: connection) }
        let isKeptAlive = arguments.matches(1, "KEEPALIVE")
        guard isKeptAlive || arguments.matches(1, "CLOSE") else {
            return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "KV.SESSION"))
        }
        guard arguments.count == 3 else {
            let name = isKeptAlive ? "kv.session|keepalive" : "kv.session|close"
            return connection.refuse(ErrorText.wrongArity(name))
        }
        guard let number = arguments.unsigned(at: 2), number > 0 else {
            return connection.refuse(.notAnInteger)
        }
        // The session's writes are on their way to other groups.
        guard isKeptAlive || connection.routing?.isIdle != false else { return .wait }
        if !isKeptAlive { connection.routing?.hasDirectoryCommand = true }
        let session = SessionID(number)
        return connection.send(
            .session(isKeptAlive ? .keepAlive(session) : .close(session)), .write)
    }

    private static func open(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection
    ) -> Step {
        var lifetime = SessionOperation.defaultLifetime
        if arguments.count > 2 {
            guard arguments.count == 4 else {
                return connection.refuse(ErrorText.wrongArity("kv.session|new"))
            }
            guard arguments.matches(2, "TTL") else { return connection.refuse(.syntax) }
            guard let seconds = arguments.integer(at: 3) else {
                return connection.refuse(.notAnInteger)
            }
            guard 1...86_400 ~= seconds else { return connection.refuse(.invalidExpire(id)) }
            lifetime = .seconds(UInt64(seconds))
        }
        if let routing = connection.routing {
            lifetime = Interval(
                nanoseconds: lifetime.nanoseconds + routing.sessionAllowance.nanoseconds)
        }
        return connection.send(.session(.open(lifetime: lifetime)), .write)
    }

    /// Starts the command inside `KV.ONCE` or `KV.IDEM`, which must be a write. A retried read should see the current state.
    private static func run(
        _ arguments: RequestArguments, as identity: CommandIdentity, in container: CommandID,
        on connection: Connection
    ) -> Step {
        guard let command = unsafe connection.context.commands.find(arguments[0]) else {
            return connection.refuse(ErrorText.unknownCommand(arguments))
        }
        switch command.kind {
        case .write where connection.transaction.isQueuing:
            return connection.refuse(ErrorText.notInTransaction)
        case .write, .transaction: break
        case .read: return connection.refuse(ErrorText.isRead(command.id, in: container))
        case .gateway:
            return connection.refuse(ErrorText.cannotBeCarried(command.id, by: container))
        }
        if case .named = identity, !connection.tokens.hasToken(at: connection.context.now) {
            return connection.refuse(ErrorText.tokenShare)
        }
        let step = Dispatcher.execute(arguments, on: connection, as: identity)
        connection.info.lastCommand = container
        if case .named = identity, case .done = step { connection.tokens.useToken() }
        return step
    }
}
