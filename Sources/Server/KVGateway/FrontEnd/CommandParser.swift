// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Owns the RESP parser that a front end's connections share, and starts their commands as far as their limits allow.
final class CommandParser {
    /// The parser for input that starts at the beginning of a command.
    private var shared: RequestParser = RequestParser()
    private let blank: RequestParser = RequestParser()

    /// The limits before a client has authenticated, as in Redis.
    private static let unauthenticatedLimits = RequestLimits(
        maximumArguments: 10, maximumBulkBytes: 16 << 10, maximumInlineBytes: 16 << 10,
        maximumRequestBytes: 64 << 10)
    private static let unauthenticatedOutputBytes = 4096

    /// Takes new input of a connection.
    func parse(_ bytes: UnsafeRawBufferPointer, of connection: Connection) {
        if connection.input.unread.isEmpty {
            let consumed = unsafe startCommands(in: bytes, of: connection)
            if consumed < bytes.count, !connection.isClosing {
                unsafe connection.input.unread.append(
                    UnsafeRawBufferPointer(rebasing: bytes[consumed...]))
            }
        } else {
            unsafe connection.input.unread.append(bytes)
            if !connection.input.isStalled { parseUnread(connection) }
        }
        if connection.input.isStalled {
            connection.scheduleFlush()
        } else if !connection.input.unread.isEmpty {
            requestMemory(for: connection)
        }
    }

    /// Starts the commands of a stalled connection that need wait no longer.
    func resume(_ connection: Connection) {
        let before = connection.input.unread.count
        parseUnread(connection)
        connection.closeIfInputIsExhausted()
        // Only after progress: otherwise the flush would never end.
        if connection.input.unread.count != before { connection.scheduleFlush() }
        if !connection.input.isStalled { requestMemory(for: connection) }
    }

    private func parseUnread(_ connection: Connection) {
        var unread = UnreadBytes()
        swap(&unread, &connection.input.unread)
        unsafe unread.consume { unsafe startCommands(in: $0, of: connection) }
        if !connection.isClosing { connection.input.unread = unread }
    }

    /// Starts commands until one is incomplete or has to wait, and returns the number of bytes consumed.
    private func startCommands(in bytes: UnsafeRawBufferPointer, of connection: Connection) -> Int {
        var offset = 0
        if let turn = connection.large, turn.isReceiving {
            offset = unsafe LargeCommands.receive(bytes, turn, on: connection) {
                acceptsCommand(connection)
            }
            if turn.isReceiving { return offset }
        }
        // Moved, not copied: a second reference would copy the parser's arrays.
        let own = connection.input.parser.take()
        var isPartial = own != nil
        var parser = own ?? takeShared()
        var commandCount: UInt64 = 0
        let limits: RequestLimits = connection.context.requestLimits
        let isPaused = connection.context.view.pause != nil
        connection.input.isStalled = false
        while offset < bytes.count, !connection.isClosing {
            guard acceptsCommand(connection) else {
                connection.input.isStalled = true
                break
            }
            parser.limits =
                connection.login.isAuthenticated ? limits : Self.unauthenticatedLimits
            let rest = unsafe UnsafeRawBufferPointer(rebasing: bytes[offset...])
            let result = unsafe parser.parse(rest)
            isPartial = result == .incomplete
            if case .command(_, let consumed) = result {
                let step = unsafe parser.withArguments(in: rest) {
                    connection.modes.isPlain && !isPaused
                        ? Dispatcher.execute($0, on: connection)
                        : ModalDispatcher.execute($0, on: connection)
                }
                guard case .done = step else {
                    connection.input.isStalled = true
                    break
                }
                commandCount += 1
                offset += consumed
            } else if case .empty(let consumed) = result {
                offset += consumed
            } else {
                if case .failure(let error) = result { handle(error, of: &parser, on: connection) }
                break
            }
        }
        if commandCount > 0 {
            connection.context.outbox.count { $0.commandsProcessed += commandCount }
            connection.info.commandCount &+= commandCount
            connection.info.pipelineCount &+= 1
            connection.context.counters.pipelines.add(1)
        }
        if isPartial { connection.input.parser = parser } else { shared = parser }
        return offset
    }

    @inline(never)
    private func handle(
        _ error: RequestError, of parser: inout RequestParser, on connection: Connection
    ) {
        defer { parser.reset() }
        guard error == .tooBigRequest, connection.login.isAuthenticated,
            connection.context.view.supportsLargeValues
        else { return connection.close(after: error, announcedLength: parser.announcedLength) }
        connection.announceLargeCommand()
    }

    private func takeShared() -> RequestParser {
        var taken = blank
        swap(&taken, &shared)
        return taken
    }

    @inline(__always)
    private func acceptsCommand(_ connection: Connection) -> Bool {
        let context = connection.context
        let outputLimit =
            connection.login.isAuthenticated
            ? context.options.maximumOutputBytes : Self.unauthenticatedOutputBytes
        guard !connection.input.awaitsReply, !connection.input.isPaused,
            connection.replies.owedCount < context.options.maximumPipeline,
            connection.replies.pendingBytes < outputLimit
                || connection.replies.pendingBytes - connection.excused.total < outputLimit
        else { return false }
        let queued = connection.input.queued.count(in: context.outbox.sequence)
        if queued < context.options.maximumUnreadBytes { return true }
        context.outbox.awaitAcknowledgement(
            for: connection.id.index, mark: &connection.input.waitMark)
        return false
    }

    /// Asks the back end for memory if a long command has arrived in part. The rest waits in the socket meanwhile.
    private func requestMemory(for connection: Connection) {
        guard connection.input.parser != nil, connection.input.wantedCapacity == 0 else { return }
        let count = connection.input.byteCount
        guard count > connection.context.options.assuredBytes else { return }
        // The next read may include the start of another command.
        let needed = count + connection.context.options.maximumUnreadBytes
        let held = connection.input.unread.heldBytes
        guard needed > held else { return }
        // Doubling, because a command with many arguments does not announce its length.
        let wanted = max(needed, min(2 * held, connection.context.options.maximumRequestBytes))
        connection.input.wantedCapacity = wanted
        connection.updateUsage()
        connection.notify(.wantsMemory(wanted - held))
        connection.scheduleFlush()
    }
}
