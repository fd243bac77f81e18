// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// The simulator's driver of a `ServiceEngine`. A member's client address is its id.
final class SimulatedClientService<Machine: StateMachine & ~Copyable>: SimulatedServer<Machine>,
    EventLoopServer
{
    private let member = SimulatedNode<Machine>()
    private var queries: QueryScheduler<Machine>
    /// True if a batch of queries has finished since queries were last scheduled. The waiting ones may then need
    /// another event-loop iteration.
    private var hasFinishedBatch: Bool = false
    private var engine: ServiceEngine
    private var now: MonotonicTime

    init(queries: QueryTable<Machine>, random: SplitMix64, at now: MonotonicTime) {
        var nonces = random
        // In half of the cases, limit a batch of queries to one byte. Each batch then answers one query, which forces
        // the others to wait.
        self.queries = QueryScheduler(queries, batchBytes: nonces.next(below: 2) == 0 ? 1 : 1 << 20)
        let version: UInt16 = nonces.next(below: 4) == 0 ? 1 : ClientWire.version
        self.now = now
        engine = ServiceEngine(
            for: Machine.self, secret: nil, options: ClientServiceOptions(), version: version,
            clientAddress: { peer, _ in peer.id.description }, random: { nonces.next() })
        super.init()
        node = member
    }

    var nextDeadline: MonotonicTime? { hasFinishedBatch ? now : engine.deadline }
    override var isIdle: Bool { member.isIdle && !hasFinishedBatch }

    override func beginTurn(at now: MonotonicTime, clusterTime: ClusterTime, refusesGrowth: Bool) {
        self.now = now
    }

    override func ready() { engine.isReady = true }

    func observe(_ event: NodeEvent) {}

    override func connected(_ connection: Connection) { engine.connected(connection, at: now) }

    override func received(_ bytes: [UInt8], on connection: Connection) {
        engine.received(bytes, on: connection, at: now)
    }

    override func disconnected(_ connection: Connection) { engine.disconnected(connection) }

    func collect() {
        let work = engine.takeWork(at: now)
        if work.needsStatus { member.status { [weak self] in self?.engine.update($0) } }
        for (ticket, lifetime) in work.sessions {
            member.submit(.open(lifetime: lifetime)) { [weak self] in
                self?.engine.finish(ticket, ServiceReply($0))
            }
        }
        let tickets = work.tickets
        member.submit(work.batch) { [weak self] in
            self?.engine.finish(tickets, $0, of: Machine.self)
        }
        hasFinishedBatch = false
        for batch in queries.schedule(work.queries, &engine) {
            member.readInParts(batch.consistency, timeout: nil, atOnce: false) {
                [weak self] machine, index in
                let replies: [ServiceReply] = batch.run(on: machine, at: index)
                self?.finish(batch, replies)
                return true
            } failure: { [weak self] in
                self?.finish(batch, batch.failing($0))
            }
        }
    }

    private func finish(_ batch: QueryScheduler<Machine>.Batch, _ replies: [ServiceReply]) {
        queries.finish(batch, replies, &engine)
        hasFinishedBatch = true
    }

    override func flush() -> [ServerOutput] {
        engine.flush(at: now).map { action in
            switch action {
            case .send(let connection, let bytes): .send(connection, bytes)
            case .close(let connection): .close(connection)
            }
        }
    }
}
