// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// Runs a `ServiceEngine` on its own thread, between real sockets and a `RaftNode`.
///
/// `start`, `markReady` and `stop` are thread-safe. Everything else belongs to the loop.
final class ServiceDriver<Machine: StateMachine & ~Copyable>: TurnTaker, @unchecked Sendable {
    /// A reply from the node's thread. There is at most one for each request in flight.
    private enum Completion: Sendable {
        case commands([ServiceWork.Ticket], Outcomes<Machine.Output>)
        case reply(ServiceWork.Ticket, ServiceReply)
        case answers(QueryScheduler<Machine>.Batch, [ServiceReply])
        case viewAnswer(serial: UInt64, ServiceReply)
        case status(NodeStatus)
    }

    /// A copy of the engine's metrics for other threads.
    let metrics: Locked<ClientServiceMetrics> = Locked(ClientServiceMetrics())
    private let node: RaftNode<Machine>
    private let loop: EventLoop
    private let listener: ServiceListener
    private let tls: TLSCredentials?
    private let demand: CertificateDemand
    private var queries: QueryScheduler<Machine>
    private var progress: ProgressReporter = ProgressReporter()
    private let completions = Mailbox<Completion>()
    private let crashNotice: CrashNotice
    private var taken: [Completion] = []
    private var engine: ServiceEngine
    private var sockets: [Int: BufferedSocket] = [:]
    private var lastConnection = 0
    private var hasAbandonedQueries: Bool = false

    init(
        _ node: RaftNode<Machine>, _ listener: ServiceListener, secret: ClientSecret?,
        tls: TLSCredentials?,
        queries: QueryTable<Machine>, options: ClientServiceOptions,
        authorize: @escaping (ClientIdentity, ClientRequest<Machine.Command>) -> Bool
    ) throws(RaftError) {
        do throws(SystemError) { loop = try EventLoop(name: "raft-service") } catch {
            throw RaftError(.transport, "cannot create an event loop: \(error)")
        }
        self.node = node
        crashNotice = CrashNotice(for: loop)
        self.listener = listener
        self.tls = tls
        self.queries = QueryScheduler(queries)
        demand = options.requiresClientCertificate ? .required : .none
        let port = listener.address.port
        engine = ServiceEngine(
            for: Machine.self, secret: secret, options: options,
            outputEstimate: CommandPacer.cautiousEstimate, authorize: authorize,
            clientAddress: { options.address(of: $0, own: $1, port: port) },
            random: { SystemRandom.uint64() })
    }

    func start() {
        listener.open(on: loop, tls: tls, demand: demand) { [self] in
            accept($0, from: $1)
        } refused: { [self] address, error in
            engine.refusedTLS(from: address.description, SocketFailure(error).reason, at: now)
        }
        loop.add(self, phase: .process)
        loop.start()
    }

    func markReady() { loop.perform { self.engine.isReady = true } }

    /// Sends the replies that are ready, closes all sockets, and waits for the thread to end.
    func stop() async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            loop.whenStopped { continuation.resume() }
            loop.perform { [self] in
                takeCompletions()
                flush()
                listener.close()
                for id in sockets.keys.sorted() { close(id) }
                queries.views.cancel { _ in true }
                publishMetrics()
                loop.remove(self)
                loop.stop()
            }
        }
    }

    private var now: MonotonicTime { MonotonicTime(nanoseconds: loop.now) }

    func turn(now _: UInt64) -> Turn {
        // Check whether a query has crashed the node before taking the node's replies. This iteration then sends all
        // answers from before the crash, before it fails the remaining queries.
        let culprit: Int? = crashNotice.culprit
        for id in engine.backlog.connections {
            engine.unsent(sockets[id]?.unsentBytes ?? 0, on: id, at: now)
        }
        takeCompletions()
        // Flush first, so that the new answers count as unsent bytes when further requests are scheduled.
        flush()
        submit(engine.takeWork(at: now))
        if let culprit {
            queries.abandon(afterCrashOf: culprit, isBlamed: !hasAbandonedQueries, &engine)
        } else {
            progress.report(queries, to: &engine, at: now)
        }
        flush()
        if culprit != nil { crashNotice.markDelivered() }
        hasAbandonedQueries = culprit != nil
        queries.views.cancel { !engine.isOpen($0.connection) }
        let report: MonotonicTime? = hasAbandonedQueries ? nil : progress.deadline
        let deadline: MonotonicTime? = engine.deadline.map { min($0, report ?? $0) } ?? report
        return Turn(deadline: deadline?.nanoseconds)
    }

    private func accept(_ socket: Socket, from address: SocketAddress) {
        let client: ClientIdentity = ClientIdentity(
            address: address.description, certificateName: socket.peerCommonName)
        lastConnection += 1
        let id = lastConnection
        sockets[id] = try? BufferedSocket(
            socket, on: loop, readPauseBytes: ResponseBacklog.pauseBytes
        ) {
            [self] event in
            switch event {
            case .success(let bytes): engine.received(bytes, on: id, at: now)
            case .failure: close(id)
            }
        }
        if sockets[id] != nil { engine.connected(id, from: client, at: now) }
    }

    private func close(_ id: Int) {
        sockets.removeValue(forKey: id)?.close()
        engine.disconnected(id)
    }

    private func submit(_ work: ServiceWork) {
        if work.needsStatus { node.status { self.post(.status($0)) } }
        for (ticket, lifetime) in work.sessions {
            node.submit(.open(lifetime: lifetime)) { self.post(.reply(ticket, ServiceReply($0))) }
        }
        if !work.batch.isEmpty {
            let tickets = work.tickets
            node.submit(checked: work.batch) { self.post(.commands(tickets, $0)) }
        }
        for request in work.cancelled {
            progress.forget(request)
            queries.views.cancel { $0.request == request }
        }
        for batch in queries.schedule(work.queries, &engine) {
            node.read(batch.consistency) {
                [self, running = progress.machineQuery] machine, context in
                let end: UInt64 = SystemClock.coarseNanoseconds() + 20_000_000
                let replies: [ServiceReply] = batch.run(
                    on: machine, at: context.appliedIndex, now: node.queryContext(context).now
                ) {
                    SystemClock.coarseNanoseconds() < end
                } watching: { number, ticket, query in
                    running.run(ticket) { crashNotice.watching(number, query) }
                }
                post(.answers(batch, node.isReadSound ? replies : batch.failing(.unavailable)))
            } failure: {
                self.post(.answers(batch, batch.failing($0)))
            }
        }
        queries.views.start(engine) { query, serial in
            query.read.start(
                node, query.consistency,
                { [self] body in
                    query.hasBegun.withLock { $0 = true }
                    return crashNotice.watching(query.number, body)
                }, { [self] in post(.viewAnswer(serial: serial, $0)) })
        }
    }

    private func post(_ completion: Completion) {
        if completions.append(completion) { loop.wake() }
    }

    private func takeCompletions() {
        completions.swap(into: &taken)
        for completion in taken {
            switch completion {
            case .commands(let tickets, let outcomes):
                engine.finish(tickets, outcomes.results, of: Machine.self)
            case .reply(let ticket, let reply): engine.finish(ticket, reply)
            case .answers(let batch, let replies):
                if !hasAbandonedQueries { queries.finish(batch, replies, &engine) }
            case .viewAnswer(let serial, let reply): queries.views.finish(serial, reply, &engine)
            case .status(let status): engine.update(status)
            }
        }
        taken.removeAll(keepingCapacity: true)
    }

    private func publishMetrics() {
        let latest: ClientServiceMetrics = engine.metrics
        metrics.withLock { $0 = latest }
    }

    private func flush() {
        let actions: [ServiceEngine.Action] = engine.flush(at: now)
        publishMetrics()
        for action in actions {
            switch action {
            case .send(let id, let bytes):
                guard let socket = sockets[id] else { continue }
                socket.send(bytes)
                engine.unsent(socket.unsentBytes, on: id, at: now)
                if !engine.isOpen(id) { close(id) }
            case .close(let id): close(id)
            }
        }
    }
}
