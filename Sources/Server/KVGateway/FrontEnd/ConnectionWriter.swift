// SPDX-License-Identifier: Apache-2.0

/// Writes a connection's output to its socket, and then updates what depends on it. It owns nothing.
struct ConnectionWriter {
    let connections: ConnectionTable
    let parser: CommandParser
    let overflows: OverflowMonitor
    let sink: any ConnectionSink

    func serve(_ connection: Connection) {
        connection.socket.isScheduled = false
        let context = connection.context
        if let deadline = connection.socket.lingersUntil {
            return drain(connection, until: deadline)
        }
        if connection.socket.isEvicted {
            if !connection.socket.isKilled { context.outbox.count { $0.connectionsEvicted += 1 } }
            return close(connection)
        }
        if context.view.isRetiring, connection.isBetweenCommands, connection.replies.hasOutput {
            // It schedules another flush, so repeating it would never end while the socket is full.
            if !connection.isClosing { connection.beginClosing() }
            sink.expectEnd(of: connection.id)
        }
        if case .none = connection.redirection {} else { Redirection.advance(connection) }
        var backlog = connection.socket.backlog
        if connection.replies.hasOutput, !connection.socket.isFull {
            guard send(connection, &backlog) else {
                return connection.linger() ? sink.close(connection.id) : close(connection)
            }
        }
        overflows.update(connection)
        if connection.input.isStalled { parser.resume(connection) }
        if connection.isClosing, connection.replies.isEmpty, !discardsInput(of: connection) {
            return close(connection)
        }
        if connection.large != nil { connection.endLargeTurnIfDone() }
        if let overflow = connection.overflow {
            overflows.scheduleParsing(of: connection, overflow)
        }
        connection.updateUsage()
        report(backlog, of: connection)
        connection.routing?.flushed()
        let interest = interest(of: connection)
        if interest != connection.socket.interest {
            connection.socket.interest = interest
            sink.wait(for: interest, on: connection.id)
        }
    }

    /// Serves a connection without a socket, whose replies are dropped.
    private func drain(_ connection: Connection, until deadline: UInt64) {
        while connection.replies.hasOutput, unsafe connection.replies.send({ $0.count }) != nil {}
        for loan in connection.replies.takeReturnedLoans() { connection.returnLoan(loan) }
        if connection.input.isStalled { parser.resume(connection) }
        guard !connection.isClosing || !connection.replies.isSettled, !connection.socket.isEvicted,
            connection.context.now < deadline
        else { return connections.remove(connection) }
        connection.updateUsage()
        report(connection.socket.backlog, of: connection)
        connection.routing?.flushed()
    }

    /// - Returns: false if the connection is broken.
    private func send(_ connection: Connection, _ backlog: inout Backlog) -> Bool {
        let id = connection.id
        let offered = connection.replies.outputBytes
        let isLong = connection.replies.output.heldBytes > FlushQueue.keptBytes
        guard let taken = unsafe connection.replies.send({ unsafe sink.write($0, to: id) }) else {
            return false
        }
        connection.context.outbox.count { $0.outputBytes += UInt64(taken) }
        connection.socket.isFull = taken < offered
        connection.socket.sentBytes += taken
        connection.context.counters.writes.add(1)
        for loan in connection.replies.takeReturnedLoans() {
            connection.returnLoan(loan)
        }
        if let buffer = connection.replies.takeMemory() {
            if isLong { backlog.hasTakenLongReply = true }
            connection.context.flushQueue.keep(buffer)
        }
        return true
    }

    private func report(_ backlog: consuming Backlog, of connection: Connection) {
        let assured = connection.context.options.assuredBytes
        backlog.unsentBytes = connection.replies.output.ownCount
        backlog.replyBytes = connection.replies.ownBytes
        backlog.excused = connection.excused
        // A blocked connection has only read ahead. It may wait forever, so it must not stay favored.
        backlog.hasLongRequest =
            !connection.input.unread.isEmpty && !connection.isBlocked
            && connection.input.byteCount > assured + connection.context.options.maximumUnreadBytes
        if connection.routing?.hasLongRequest == true, !connection.isBlocked {
            backlog.hasLongRequest = true
        }
        guard backlog != connection.socket.backlog else { return }
        connection.socket.backlog = backlog
        connection.notify(.backlog(backlog))
    }

    private func interest(of connection: Connection) -> ConnectionInterest {
        let parses: Bool =
            connection.isClosing
            ? connection.input.refusedBytes > 0
            : connection.acceptsInput && connection.readAheadBytes == 0
        let reads: Bool =
            !connection.input.hasEnded && (parses || connection.overflow?.readsAhead == true)
        return ConnectionInterest(reads: reads, writes: connection.socket.isFull)
    }

    /// True while a closing connection takes the rest of a command that was too large.
    private func discardsInput(of connection: Connection) -> Bool {
        guard connection.input.refusedBytes > 0, !connection.input.hasEnded else { return false }
        if !connection.socket.hasEndedOutput {
            connection.socket.hasEndedOutput = sink.endOutput(of: connection.id)
        }
        return connection.socket.hasEndedOutput
    }

    private func close(_ connection: Connection) {
        connections.remove(connection)
        sink.close(connection.id)
    }
}
