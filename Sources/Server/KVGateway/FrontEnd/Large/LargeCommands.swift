// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Receives, validates and starts the commands that are streamed into a ``LargeRequest``. It owns nothing.
enum LargeCommands {
    /// Takes input for a connection's large command, and starts the command when it is complete.
    /// - Parameter mayStart: Whether the connection's limits allow another command.
    /// - Returns: The number of bytes consumed.
    @inline(never)
    static func receive(
        _ bytes: UnsafeRawBufferPointer, _ turn: LargeInput, on connection: Connection,
        mayStart: () -> Bool
    ) -> Int {
        connection.input.isStalled = !turn.isGranted
        guard turn.isGranted else { return 0 }
        let command: StreamedCommand = turn.command ?? StreamedCommand(on: connection)
        turn.stage = .streaming(command)
        let (consumed, result) = unsafe command.parser.parse(bytes, into: &command.request.storage)
        switch result {
        case .incomplete: break
        case .failure(let error):
            connection.close(after: error, announcedLength: command.parser.announcedLength)
        case .complete:
            guard mayStart(), connection.replies.isSettled, start(command, on: connection) == .done
            else {
                connection.input.isStalled = true
                break
            }
            turn.stage = .over
            connection.context.outbox.count { $0.commandsProcessed += 1 }
            connection.info.commandCount &+= 1
            connection.scheduleFlush()
        }
        return consumed
    }

    private static func start(_ command: StreamedCommand, on connection: Connection) -> Step {
        let (request, end): (LargeRequest, Int) = (command.request, command.request.storage.count)
        let verdict: Verdict = command.parser.withArguments(in: request.storage) {
            examine($0, of: command, on: connection)
        }
        if case .share(let id, let shared) = verdict {
            command.shared = shared
            if let caller = DataCommands.caller(of: id, on: connection) {
                var name: ByteWriter = ByteWriter()
                name.write(counted: caller.name)
                request.storage += name.bytes
            }
        }
        let step: Step = command.parser.withArguments(in: request.storage) { arguments in
            guard case .refuse(let id, let error) = verdict else {
                return ModalDispatcher.execute(arguments, on: connection)
            }
            defer { CallObserver.observe(id, arguments, on: connection) }
            return TransactionCommands.reject(id, error.text, on: connection)
        }
        command.shared = nil
        if !command.isTaken {
            request.storage.removeSubrange((step == .wait ? end : command.start)...)
        }
        return step
    }

    private enum Verdict {
        case share(CommandID, StreamedCommand.Shared)
        /// The usual handler takes it.
        case copy
        case refuse(CommandID, KVError)
    }

    private static func examine(
        _ outer: RequestArguments, of command: StreamedCommand, on connection: Connection
    ) -> Verdict {
        let (arguments, options): (RequestArguments, GatewayOptions) = (
            CommandCommands.unwrapped(outer), connection.context.options
        )
        let longest: Int = (0..<outer.count).reduce(0) { unsafe max($0, outer[$1].count) }
        let total: Int = command.request.storage.count - command.start
        let mayCopy: Bool =
            longest <= options.maximumArgumentBytes && total <= options.maximumRequestBytes
        let tooLarge: KVError =
            longest > KVStore.maximumValueBytes
            ? .tooLarge(limit: KVStore.maximumValueBytes) : .commandTooLarge
        let commands: CommandTable = connection.context.commands
        guard let first = unsafe commands.find(outer[0]), first.wordCounts.contains(outer.count)
        else { return .copy }
        guard let found = unsafe commands.find(arguments[0]), found.id.mayBeShared,
            found.wordCounts.contains(arguments.count), arguments.count > 1,
            outer.byteCount - arguments.byteCount <= KVStore.maximumKeyBytes,
            !found.id.isScript || hasOnlyLargeValues(script: arguments)
        else { return mayCopy ? .copy : .refuse(first.id, tooLarge) }
        let encodedBytes: Int = (1..<arguments.count).reduce(0) {
            unsafe $0 + 4 + arguments[$1].count
        }
        let callerBytes: Int =
            DataCommands.caller(of: found.id, on: connection).map { 4 + $0.name.count } ?? 0
        let isShort: Bool =
            LogCommand.headerBytes + encodedBytes + callerBytes <= options.largeValues.commandBytes
        if mayCopy, isShort || found.kind == .read, !connection.transaction.isQueuing {
            return .copy
        }
        let start: Int = command.request.storage.count - encodedBytes
        return unsafe command.request.storage.withUnsafeBytes { bytes in
            do throws(KVError) {
                let answer: CommandSpec.AnswerSize = try unsafe KVCommand.check(
                    found.id, count: arguments.count,
                    encoded: UnsafeRawBufferPointer(rebasing: bytes[start...]),
                    at: connection.context.clusterTime)
                return .share(
                    found.id,
                    StreamedCommand.Shared(argumentsStart: start, answer: .success(answer)))
            } catch {
                guard connection.transaction.isQueuing, !error.isLimit else {
                    return .refuse(found.id, error)
                }
                return .share(
                    found.id, StreamedCommand.Shared(argumentsStart: start, answer: .failure(error))
                )
            }
        }
    }

    /// False if the text or a key of a script is large. The front end copies and hashes those.
    private static func hasOnlyLargeValues(script arguments: RequestArguments) -> Bool {
        let keyCount: Int = Int(min(arguments.unsigned(at: 2) ?? 0, UInt64(arguments.count - 3)))
        return (1..<3 + keyCount).allSatisfy {
            unsafe arguments[$0].count <= KVStore.maximumValueBytes
        }
    }

    /// Sends the streamed command, if those are its arguments.
    /// - Returns: nil if the arguments have to be copied.
    @inline(never)
    static func send(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection,
        as identity: CommandIdentity
    ) -> Step? {
        guard let (streamed, shared, command) = take(id, on: connection) else { return nil }
        streamed.request.start = shared.argumentsStart - LogCommand.headerBytes
        CallObserver.summarize(id, arguments, on: connection)
        _ = connection.send(
            large: streamed.request, command, LogDetails(identity, reads: [], insertedBytes: 0),
            id.kind == .read ? .logRead : .write)
        return .done
    }

    /// Makes the streamed command the next one of the connection's transaction, if its bytes can stay where they are.
    /// - Returns: False if the arguments have to be copied.
    /// - Throws: If the arguments are invalid.
    static func queue(_ id: CommandID, on connection: Connection) throws(KVError) -> Bool {
        if case .failure(let error) = connection.large?.command?.shared?.answer { throw error }
        guard let (streamed, shared, command) = take(id, on: connection) else { return false }
        let byteCount: Int = streamed.request.storage.count - shared.argumentsStart
        var header: ByteWriter = ByteWriter()
        header.write(UInt32(LogCommand.headerBytes + byteCount))
        header.write(command.id.logged)
        streamed.request.overwrite(header.bytes, at: streamed.start)
        connection.transaction.appendLarge(
            command.id, argumentBytes: byteCount, answerElements: command.answerElements)
        return true
    }

    private static func take(_ id: CommandID, on connection: Connection) -> (
        StreamedCommand, StreamedCommand.Shared, LogCommand
    )? {
        // The front end also sends commands of its own while it starts a client's, such as `SCRIPT LOAD`.
        guard id.mayBeShared, let streamed = connection.large?.command,
            let shared = streamed.shared, case .success(let answer) = shared.answer
        else { return nil }
        var id: CommandID = id
        id.hasCaller = DataCommands.caller(of: id, on: connection) != nil
        streamed.isTaken = true
        let command: LogCommand = LogCommand(
            id, answer, readConsistency: nil, makesDataGrow: id.makesDataGrow)
        return (streamed, shared, command)
    }
}

extension CommandID {
    /// False for the commands that are copied on their way, and so cannot be large.
    var mayBeShared: Bool {
        (kind == .read || kind == .write) && (isScript || spec.keys != .none)
            && !spec.flags.contains(.blocking) && !spec.usesIndexes && spec.subcommands.isEmpty
            && !RadiusStore.applies(to: self)
    }
}
