// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
package import Raft

/// Owns a set of client connections: it parses and authorizes their commands, and writes their replies in order.
///
/// It sends what needs the store or the node to the back end as ``RequestBatch``es. It does no I/O and is confined to
/// one thread. Apart from ``ProcessServices/currentTime``, which only statistics and the lengths of slices depend on, it reads no clock.
package final class FrontEnd {
    /// The port that a connection came in on.
    package enum Kind {
        case client, sentinel
        /// For clients that know nothing of slots. In an unsharded cluster it is the same as `client`.
        case proxy
        /// Every HTTP request shows its password, and behind a proxy many users share a connection. So the connection ends
        /// as soon as that password is no longer valid, whereas a Redis client stays logged in.
        case http
    }

    /// The sockets. Set it before the first connection.
    package var sink: (any ConnectionSink)?

    package let number: Int
    package let context: FrontEndContext
    package let connections: ConnectionTable
    private let parser: CommandParser
    private let overflows: OverflowMonitor
    private var slowClients = SlowClientMonitor()
    private var idleTimeout = IdleTimeout()
    private var arrived: [ReplyBatch] = []

    package init(
        number: Int, _ options: GatewayOptions, view: MemberView, counter: ConnectionCounter,
        _ pool: OverflowPool, now: MonotonicTime
    ) {
        self.number = number
        context = FrontEndContext(number: number, options, view: view)
        connections = ConnectionTable(counter: counter)
        parser = CommandParser()
        overflows = OverflowMonitor(pool, frontEnd: number)
        context.connections = connections
        counter.register(context.counters)
        beginIteration(now: now)
    }

    /// The links; nil unless the cluster is sharded.
    @inline(__always)
    private var links: (any FrontEndLinks)? { context.view.isSharded ? context.links : nil }

    /// Sets the time. Call it in every iteration before anything else.
    package func beginIteration(now: MonotonicTime) {
        context.now = now.nanoseconds / 1_000_000
        context.meter.beginIteration(now: now)
    }

    /// Admits a connection.
    /// - Parameter address: The client's address as `HOST:PORT`.
    package func connect(
        address: String, socket: SocketDescription = SocketDescription(), kind: Kind = .client
    ) throws(ConnectionRefusal) -> ConnectionID {
        guard !context.view.isRetiring else { throw .shuttingDown }
        guard let connection = connections.add(address, in: context) else {
            context.outbox.count { $0.connectionsRejected += 1 }
            throw .tooManyClients
        }
        context.outbox.count { $0.connectionsReceived += 1 }
        connection.info.socket = socket
        connection.info.view.isOnSentinelPort = kind == .sentinel
        connection.info.view.isOnClientPort = kind == .client
        connection.login.endsWithPassword = kind == .http
        if let links {
            connection.info.view.isClusterClient = kind == .client
            connection.routing = links.makeRouting(for: connection, kind)
        }
        return connection.id
    }

    /// Starts the commands in bytes that a client has sent. Bytes that cannot be used yet are copied.
    package func received(_ id: ConnectionID, _ bytes: UnsafeRawBufferPointer) {
        guard let connection = connections[id] else { return }
        guard !connection.isClosing else { return connection.discard(byteCount: bytes.count) }
        context.outbox.count { $0.inputBytes += UInt64(bytes.count) }
        connection.info.lastActiveAt = context.now
        connection.socket.receivedBytes += bytes.count
        connection.socket.readCount &+= 1
        context.counters.reads.add(1)
        if let overflow = connection.overflow,
            overflow.inputBytes > 0 || overflow.readsAhead && !connection.acceptsInput
        {
            unsafe overflow.append(bytes)
            return connection.scheduleFlush()
        }
        unsafe parser.parse(bytes, of: connection)
    }

    /// The client will send nothing more. Its complete commands are answered before the connection is closed.
    package func inputEnded(_ id: ConnectionID) {
        guard let connection = connections[id] else { return }
        abandonQueries(of: id)
        connection.input.hasEnded = true
        connection.closeIfInputIsExhausted()
        connection.scheduleFlush()
    }

    /// Limits the time of a connection's queries, because its client has closed its side and has probably left.
    package func abandonQueries(of id: ConnectionID) {
        guard let connection = connections[id], !connection.input.isAbandoned,
            !connection.replies.isSettled || connection.input.isStalled
        else { return }
        connection.input.isAbandoned = true
        connection.notify(.inputEnded)
    }

    /// Forgets a broken connection without telling the sink. Its writes may still take effect.
    package func disconnected(_ id: ConnectionID) {
        if let connection = connections[id], !connection.linger() { connections.remove(connection) }
    }

    /// The connection's socket takes output again.
    package func writable(_ id: ConnectionID) {
        guard let connection = connections[id] else { return }
        connection.socket.isFull = false
        connection.scheduleFlush()
    }

    /// Exchanges batches with the back end and writes replies. An I/O thread calls it at the end of every iteration.
    package func run(through queues: some BatchQueues) {
        // The back end can work on these while this thread writes to sockets.
        if context.outbox.isUrgent, let batch = takeRequests() { queues.send(batch) }
        sendToGroups()
        takeReplies(from: queues)
        flush()
        if let batch = takeRequests() { queues.send(batch) }
    }

    /// Processes the batches that have arrived.
    ///
    /// An I/O thread also calls this between reading a socket and ``received(_:_:)``. The command is then checked against
    /// every change of users that another client of this member had seen when the command was sent.
    package func takeReplies(from queues: some BatchQueues) {
        queues.takeReplies(for: number, into: &arrived)
        guard !arrived.isEmpty else { return }
        for batch in arrived { receive(batch) }
        arrived.removeAll(keepingCapacity: true)
    }

    /// True if the next iteration must follow without sleeping.
    package var hasWork: Bool {
        context.flushQueue.hasWork || context.outbox.isUrgent || overflows.hasWork
            || links?.hasWork == true
    }

    /// The latest time for the next iteration; nil if only I/O can cause work.
    package var nextDeadline: MonotonicTime? {
        let next: UInt64 = min(
            context.heldInvalidations.nextCheck ?? .max, links?.nextCheck ?? .max,
            overflows.nextCheck,
            context.load.hasWaitingClients ? slowClients.nextCheck : .max,
            context.view.observation.idleSeconds > 0 ? idleTimeout.nextCheck : .max)
        return next == .max ? nil : MonotonicTime(nanoseconds: next * 1_000_000)
    }

    /// True if this front end has learned that the member accepts data commands.
    package var isServing: Bool { context.view.isServing }

    /// The longest value that clients may send.
    package var maximumValueBytes: Int { context.view.maximumValueBytes }

    /// True if every command has been answered and every reply sent.
    package var isIdle: Bool {
        connections.all.allSatisfy {
            $0.replies.isEmpty && !$0.input.isStalled && $0.readAheadBytes == 0
        }
    }

    /// Sends the urgent requests for the groups of a sharded cluster.
    package func sendToGroups() { links?.send(isFlushed: false) }

    package func takeRequests() -> RequestBatch? {
        guard let batch = context.outbox.takeBatch() else { return nil }
        context.meter.complete(batch)
        return batch
    }

    package func reuse(_ batch: RequestBatch) { context.outbox.reuse(batch) }

    package func receive(_ batch: ReplyBatch) {
        context.receive(headerOf: batch)
        let router = ReplyRouter(connections: connections, context: context, meter: context.meter)
        router.meter.beginReplies(at: context.options.process.services.currentTime?())
        unsafe batch.payload.withUnsafeBytes { payload in
            var next = 0
            for entry in batch.entries {
                switch entry {
                case .reply(let id, let number, let reply):
                    unsafe router.deliver(reply, payload, number: number, to: id)
                case .message:
                    unsafe router.deliver(batch.messages[next], payload)
                    next += 1
                }
            }
        }
        router.meter.endRun()
        // A connection can append to a buffer that it has adopted only if it has the sole reference.
        if !batch.messages.isEmpty { batch.messages.removeAll(keepingCapacity: true) }
    }

    /// Sends the replies that are ready, resumes stalled connections, and closes those that have ended.
    package func flush() {
        guard let sink else { return }
        links?.receive()
        if context.load.hasWaitingClients {
            slowClients.evictStalled(connections, context)
        }
        if context.view.observation.idleSeconds > 0 { idleTimeout.closeIdle(connections, context) }
        if let due = context.heldInvalidations.nextCheck, due <= context.now {
            flushOverdueCaches()
        }
        overflows.run(connections, parser, at: context.now)
        let writer = ConnectionWriter(
            connections: connections, parser: parser, overflows: overflows, sink: sink)
        while let slot = context.flushQueue.next() {
            if let connection = connections[slot: slot] { writer.serve(connection) }
        }
        if !context.redirecting.isEmpty { forwardRedirects() }
        context.outbox.acknowledge()
        links?.send(isFlushed: true)
    }

    private func flushOverdueCaches() {
        for connection in context.heldInvalidations.check(at: context.now, connections) {
            connection.modes.tracking?.flushAhead(on: connection)
        }
    }

    /// Releases redirected invalidations, after the replies that precede them have been written.
    private func forwardRedirects() {
        context.redirecting = context.redirecting.filter { id in
            guard let connection = connections[id] else { return false }
            return connection.modes.tracking?.forwardRedirects(of: connection) ?? false
        }
    }
}
