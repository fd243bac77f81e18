// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

@testable import KVControl
@testable import KVGateway
@testable import Raft

/// The shipped gateway between clients that a test plays and a ``FakeNode``.
///
/// Nothing happens by itself. `turn()` runs the gateway until it waits for the node, `commit()` applies the oldest batch,
/// `confirm()` answers the oldest read, and `run()` does all of that until nothing is left.
@dynamicMemberLookup final class GatewayHarness {
    let node = FakeNode()
    private(set) var gateway: Gateway
    /// nil without I/O threads.
    let queues: FakeQueues?
    /// The machine version that the node reports.
    var machineVersion = KVStore.machineVersions.upperBound {
        didSet { learnStatus() }
    }
    /// Whether a few writes may wait for more, as in a server. Most tests want to decide what a batch is.
    var isPatient = false {
        didSet { backEnd.writes.delaysSmallBatches = isPatient }
    }
    private var statusChanges: [(inout NodeStatus) -> Void] = []
    private var now: UInt64 = 0
    private var lastSequence: UInt64 = 0
    private let stream = StreamID(rawValue: 1)
    private var sinks: [Sink] = []
    private var connectCount = 0

    init(ioThreads: Int = 0, _ change: (inout GatewayOptions) -> Void = { _ in }) {
        var options = GatewayOptions()
        change(&options)
        queues = ioThreads == 0 ? nil : FakeQueues(frontEnds: ioThreads)
        gateway = Gateway(options, node: node, queues: queues, now: .zero)
        attach()
        startServing()
    }

    /// The node's pending calls and settings.
    subscript<Value>(dynamicMember path: ReferenceWritableKeyPath<FakeNode, Value>) -> Value {
        get { node[keyPath: path] }
        set { node[keyPath: path] = newValue }
    }

    var backEnd: BackEnd { gateway.backEnd }

    /// Starts the member's process again, with the data that it has.
    func restart(isServing: Bool = true, _ change: (inout GatewayOptions) -> Void = { _ in }) {
        var options = GatewayOptions()
        options.password = PasswordHash(of: Array("open sesame".utf8))
        change(&options)
        gateway = Gateway(options, node: node, queues: queues, now: .zero)
        attach()
        if isServing { startServing() } else { refreshStatus() }
    }

    private func attach() {
        backEnd.writes.delaysSmallBatches = isPatient
        sinks = gateway.frontEnds.map { _ in Sink() }
        for (frontEnd, sink) in zip(gateway.frontEnds, sinks) { frontEnd.sink = sink }
    }

    func startServing() {
        // A node shows its state to its observers before it is ready.
        backEnd.applied(node.applier.machine, at: node.applier.index)
        // Without a leader, the gateway proposes no memory limit of its own accord.
        statusChanges.append { $0.leader = nil }
        backEnd.startServing()
        turn()
        statusChanges.removeLast()
        learnStatus()
    }

    private func learnStatus() {
        backEnd.member.learn(status)
        turn()
    }

    /// A connection as its client sees it.
    final class Client {
        let id: ConnectionID
        private unowned let harness: GatewayHarness
        private var seen = 0
        private let frontEnd: FrontEnd
        private let sink: Sink

        fileprivate init(_ id: ConnectionID, on number: Int, _ harness: GatewayHarness) {
            self.id = id
            frontEnd = harness.gateway.frontEnds[number]
            sink = harness.sinks[number]
            self.harness = harness
        }

        /// Sends bytes as they are.
        func send(_ text: String) { send(Array(text.utf8)) }

        func send(_ bytes: [UInt8]) {
            bytes.withUnsafeBytes { frontEnd.received(id, $0) }
        }

        /// Sends commands, each a line of words, in one piece.
        func ask(_ lines: String...) { send(lines.map { $0 + "\r\n" }.joined()) }

        /// What arrived since it was last asked for.
        var received: String { String(decoding: receivedBytes, as: UTF8.self) }

        var receivedBytes: [UInt8] {
            let all = sink.received[id] ?? []
            defer { seen = all.count }
            return Array(all[seen...])
        }

        /// What arrived since it was last asked for, with `|` for line breaks.
        var answer: String {
            received.split(separator: "\r\n", omittingEmptySubsequences: false).dropLast()
                .joined(separator: "|")
        }

        /// Sends commands and has everything done.
        func call(_ lines: String...) -> String {
            for line in lines { ask(line) }
            harness.run()
            return answer
        }

        var isClosed: Bool { sink.closed.contains(id) }
        var endsWithAnswer: Bool { sink.ending.contains(id) }
        var interest: ConnectionInterest? { sink.interest[id] }

        /// How many bytes the client takes before it stops; nil: any number.
        func take(_ count: Int?) {
            sink.room[id] = count
            // As an event loop does: nobody is told what nobody waits for.
            if interest?.writes == true { frontEnd.writable(id) }
        }

        /// Takes all that there is, so many times over.
        func takeAll(_ count: Int) {
            for _ in 0..<count {
                take(nil)
                harness.run()
            }
        }

        func hangUp() { frontEnd.disconnected(id) }
        func endInput() { frontEnd.inputEnded(id) }
    }

    /// Opens a connection. Successive connections go to the front ends in rotation.
    func connect(_ address: String = "127.0.0.1:50000", kind: FrontEnd.Kind = .client) -> Client {
        guard let client = tryToConnect(address, kind: kind) else {
            preconditionFailure("the gateway took no connection")
        }
        return client
    }

    /// Whether the gateway admits another connection.
    func takesOneMore() -> Bool { tryToConnect("127.0.0.1:50001", kind: .client) != nil }

    private func tryToConnect(_ address: String, kind: FrontEnd.Kind) -> Client? {
        let number = connectCount % gateway.frontEnds.count
        connectCount += 1
        return (try? gateway.frontEnds[number].connect(address: address, kind: kind)).map {
            Client($0, on: number, self)
        }
    }

    var statistics: GatewayStatistics { backEnd.statistics }
    var heldBytes: Int { backEnd.heldBytes }
    var inFlightBytes: Int { backEnd.inFlightBytes }
    var collectedBytes: Int { backEnd.collectedBytes }
    var connectionCount: Int { backEnd.connectionCount }
    var isIdle: Bool { backEnd.isIdle && gateway.frontEnds.allSatisfy(\.isIdle) }

    /// Runs event-loop iterations until all threads would sleep.
    /// - Parameter observe: Called after the I/O threads have run, before the back end receives their messages.
    func turn(observe: () -> Void = {}) {
        let time = MonotonicTime(nanoseconds: now)
        for _ in 0..<10_000 {
            runIOThreads(at: time)
            gateway.collect(now: time)
            answerStatusRequests()
            gateway.flush()
            runIOThreads(at: time)
            observe()
            let hasWork =
                gateway.hasWork || gateway.frontEnds.contains(where: \.hasWork)
                || queues?.wakesSomebody == true || !node.statusRequests.isEmpty
            if !hasWork { return }
        }
        preconditionFailure("the gateway never sleeps")
    }

    private func runIOThreads(at time: MonotonicTime) {
        guard let queues else { return }
        for frontEnd in gateway.frontEnds {
            frontEnd.beginIteration(now: time)
            frontEnd.run(through: queues)
        }
    }

    /// Does everything until nothing is left to do.
    func run() {
        repeat {
            turn()
            while !node.operations.isEmpty { operate() }
            while !node.writes.isEmpty { commit() }
            while !node.reads.isEmpty { confirm() }
            turn()
        } while !node.writes.isEmpty || !node.reads.isEmpty || !node.operations.isEmpty
    }

    func advance(milliseconds: Int64) {
        now += UInt64(milliseconds) * 1_000_000
        node.wall += milliseconds
    }

    /// Lets time pass as a loop does that wakes when it is asked to.
    func pass(seconds: Int) {
        for _ in 0..<seconds {
            advance(milliseconds: 1000)
            run()
        }
    }

    /// Lets the oldest batch take effect; `only` reports the outcome of just some of its commands.
    func commit(only ordinals: [Int]? = nil) {
        let write = node.writes.removeFirst()
        let first = lastSequence + 1
        let results = apply(write.batch).map { output in
            ProposalResult(
                ordinal: Int(output.sequence - first),
                result: output.outcome.result(at: node.applier.index))
        }
        write.finish(
            ordinals.map { wanted in results.filter { wanted.contains($0.ordinal) } } ?? results)
    }

    /// Lets the oldest operation on a session take effect.
    func operate() {
        let call = node.operations.removeFirst()
        call.finish(apply(ProposalBatch(call.operation))[0].outcome.session)
    }

    /// Lets time pass in the log too.
    func tick(milliseconds: Int64) {
        advance(milliseconds: milliseconds)
        _ = apply(ProposalBatch())
    }

    /// Lets a command take effect that a client of another member has sent.
    func commitElsewhere(_ line: String) throws { commitElsewhere(try KVCommand(line.words)) }

    func commitElsewhere(_ command: KVCommand) {
        var batch = ProposalBatch()
        batch.append(command)
        _ = apply(batch, from: StreamID(rawValue: 1 << 47))
    }

    private func apply(
        _ batch: ProposalBatch, from stream: StreamID = StreamID(rawValue: 1)
    ) -> [AppliedCommand<KVReply>] {
        let first = lastSequence + 1
        let count = UInt32(batch.count)
        lastSequence += UInt64(count)
        let entry = LogEntry(
            kind: .commands, group: .first, term: Term(1), index: node.applier.index.next,
            time: node.clusterTime, commandCount: count,
            commands: batch.stamped(stream: stream, first: first).map { $0.bytes[...] })
        do throws(RaftError) {
            var applied = try node.applier.apply(entry, awaiting: self.stream)
            while applied == nil { applied = try node.applier.proceed() }
            backEnd.applied(node.applier.machine, at: node.applier.index)
            return applied?.outputs ?? []
        } catch {
            preconditionFailure("\(error)")
        }
    }

    /// Ends the oldest batch without an outcome.
    func fail(_ error: ProposalError) {
        let write = node.writes.removeFirst()
        write.finish(
            (0..<write.batch.count).map { ProposalResult(ordinal: $0, result: .failure(error)) })
    }

    /// Answers a read, the oldest by default, and returns the number of slices that it took.
    @discardableResult
    func confirm(_ number: Int = 0) -> Int {
        let read = node.reads.remove(at: number)
        var slices = 1
        while !read.answer(node.applier.machine, node.applier.index) { slices += 1 }
        return slices
    }

    /// Answers reads until none is left, and returns the number of iterations that they took.
    func confirmAll() -> Int {
        var count: Int = 0
        while !node.reads.isEmpty {
            count += confirm()
            turn()
        }
        return count
    }

    func fail(_ error: ReadError) { node.reads.removeFirst().fail(error) }

    /// Ends the oldest search for a leader.
    func findLeader(_ leader: MemberID?) {
        let probe = node.probes.removeFirst()
        guard let leader else { return probe.fail(.unavailable) }
        _ = probe.answer(node.applier.machine, node.applier.index)
        var status = status
        status.leader = leader
        node.statusRequests.removeLast()(status)
    }

    /// Changes what the node reports from now on.
    func changeStatus(_ change: @escaping (inout NodeStatus) -> Void) {
        statusChanges.append(change)
        refreshStatus()
    }

    func refreshStatus() {
        backEnd.refreshStatus()
        turn()
    }

    private func answerStatusRequests() {
        while !node.statusRequests.isEmpty { node.statusRequests.removeFirst()(status) }
    }

    var status: NodeStatus {
        guard let member = MemberID(1) else { preconditionFailure("1 is no member") }
        let index = node.applier.index
        var status = NodeStatus(
            member: member, cluster: nil, role: .leader, isLearner: false, term: Term(1),
            leader: member, commitIndex: index, appliedIndex: index,
            stateHash: node.applier.stateHash, lastIndex: index, snapshotIndex: .zero,
            isTakingSnapshot: false, logBytes: 0, voters: [], learners: [],
            clusterTime: node.applier.now, wallClockOffsetMilliseconds: nil, clockAlarm: nil,
            machineVersion: machineVersion, machineVersions: KVStore.machineVersions)
        for change in statusChanges { change(&status) }
        return status
    }
}

/// Sockets that keep what they are given.
private final class Sink: ConnectionSink {
    var received: [ConnectionID: [UInt8]] = [:]
    var closed: Set<ConnectionID> = []
    /// Those that were announced to end with what is written next.
    var ending: Set<ConnectionID> = []
    var interest: [ConnectionID: ConnectionInterest] = [:]
    var room: [ConnectionID: Int] = [:]

    func write(_ bytes: UnsafeRawBufferPointer, to connection: ConnectionID) -> Int? {
        let count = min(bytes.count, room[connection] ?? bytes.count)
        received[connection, default: []] += bytes.prefix(count)
        if let left = room[connection] { room[connection] = left - count }
        return count
    }

    func expectEnd(of connection: ConnectionID) { ending.insert(connection) }

    func wait(for interest: ConnectionInterest, on connection: ConnectionID) {
        self.interest[connection] = interest
    }

    func close(_ connection: ConnectionID) { closed.insert(connection) }
}
