// SPDX-License-Identifier: Apache-2.0

@testable import Raft
@testable import RaftTransport

/// A state machine with a recursive command, which its state and its output both wrap.
struct TreeMachine: StateMachine, Codable, Sendable {
    indirect enum Tree: Codable, Sendable {
        case leaf(Int)
        case wrap(Tree)
        case list([Tree])
    }

    var latest: Tree?

    init(_: Void) {}

    mutating func apply(_ command: consuming Tree, _: ApplyContext) -> Tree {
        let output = Tree.wrap(command)
        latest = output
        return output
    }
}

/// A client service with one connection, whose requests a ``TreeMachine`` executes at once.
final class TreeService {
    private(set) var isClosed = false
    private var engine = ServiceEngine(
        for: TreeMachine.self, secret: nil, options: ClientServiceOptions(),
        clientAddress: { peer, _ in peer.address }, random: { 1 })
    private var queries = QueryScheduler(
        QueryTable(
            RaftQuery<TreeMachine, TreeMachine.Tree, [TreeMachine.Tree?]>("pair") {
                [$0.latest, $1]
            }))
    private var applier = Applier<TreeMachine>(())
    private var sequence: UInt64 = 1
    private var session = SessionID(0)

    private static let status = NodeStatus(
        member: .highest, cluster: ClusterID(high: 0, low: 1), role: .leader, isLearner: false,
        term: Term(1), leader: .highest, commitIndex: .zero, appliedIndex: .zero, stateHash: nil,
        lastIndex: .zero, snapshotIndex: .zero, isTakingSnapshot: false, logBytes: 0, voters: [],
        learners: [], clusterTime: .zero, wallClockOffsetMilliseconds: nil, clockAlarm: nil,
        machineVersion: nil
    )

    init() {
        engine.isReady = true
        engine.connected(1, at: .zero)
    }

    /// Sends an encoded command in a new session, and returns whether it was executed.
    func propose(_ command: [UInt8]) throws -> Bool {
        try openSession(.seconds(60))
        var record = ByteWriter([ClientWire.Request.command.rawValue])
        for number: UInt64 in [1, session.rawValue, 1, 0] { record.write(number) }
        record.write(counted: command)
        try send(records: record.bytes)
        return applier.machine.latest != nil
    }

    /// Authenticates and sends one frame. Then the state must survive a snapshot.
    func send(records: [UInt8]) throws {
        let hello = ClientWire.hello { 7 }
        var stream = SealedStream(
            key: ClientSecret.absent, hellos: hello + (try exchange(hello)), isClient: true)
        for frame in [[ClientWire.Request.authenticate.rawValue], records] {
            stream.records.write(raw: frame)
            for piece in stream.takeOutput().inPieces { try exchange(piece) }
        }
        var writer = ByteWriter()
        TreeMachine.write(applier.machine.capture(), to: &writer)
        var reader = ByteReader(writer.bytes)
        _ = try TreeMachine(restoring: &reader, ())
    }

    /// Takes bytes from the socket, and returns the service's response.
    @discardableResult
    func exchange(_ bytes: [UInt8]) throws -> [UInt8] {
        engine.received(bytes, on: 1, at: .zero)
        try perform(engine.takeWork(at: .zero))
        var response: [UInt8] = []
        for action in engine.flush(at: .zero) {
            if case .send(_, let bytes) = action { response += bytes }
            if case .close = action { isClosed = true }
        }
        return response
    }

    private func perform(_ work: ServiceWork) throws {
        if work.needsStatus { engine.update(Self.status) }
        for (ticket, lifetime) in work.sessions {
            engine.finish(ticket, ServiceReply(try openSession(lifetime)))
        }
        if !work.batch.isEmpty {
            let first = sequence
            let results = try apply(work.batch).map {
                ProposalResult(
                    ordinal: Int($0.sequence - first), result: $0.outcome.result(at: applier.index))
            }
            engine.finish(work.tickets, results, of: TreeMachine.self)
        }
        for batch in queries.schedule(work.queries, &engine) {
            queries.finish(batch, batch.run(on: applier.machine, at: applier.index), &engine)
        }
    }

    @discardableResult
    private func openSession(_ lifetime: Interval) throws -> Result<SessionID, ProposalError> {
        let result = try apply(ProposalBatch(.open(lifetime: lifetime)))[0].outcome.session
        if case .success(let id) = result { session = id }
        return result
    }

    private func apply(_ batch: ProposalBatch) throws -> [AppliedCommand<TreeMachine.Tree>] {
        let stream = StreamID(rawValue: 1)
        let entry = LogEntry(
            kind: .commands, group: .first, term: Term(1), index: applier.index.next,
            time: ClusterTime(milliseconds: 1_000_000), commandCount: UInt32(batch.count),
            commands: batch.stamped(stream: stream, first: sequence).map { $0.bytes[...] })
        sequence += UInt64(batch.count)
        var applied = try applier.apply(entry, awaiting: stream)
        while applied == nil { applied = try applier.proceed() }
        return applied?.outputs ?? []
    }
}
