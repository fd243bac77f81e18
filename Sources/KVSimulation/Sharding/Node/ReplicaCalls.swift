// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import Raft

/// Owns the calls that a back end has made to its ``ReplicaNode``, until they are answered.
///
/// Every callback first wakes the back end. The dictionaries are only looked up.
final class ReplicaCalls: GroupNode {
    private struct Reader {
        let body: (borrowing KVStore, LogIndex) -> Bool
        let failure: (ReadError) -> Void
    }

    private unowned let node: ReplicaNode
    private unowned let loop: ReplicaLoop
    private var queued: [() -> Void] = []
    /// The calls that wait until the member has known a leader, each with its deadline and its failure.
    private var early: [(start: () -> Void, deadline: MonotonicTime?, expire: () -> Void)] = []
    private var proposals: ProposalCallers<KVReply> = ProposalCallers()
    private var readers: [UInt64: Reader] = [:]
    /// A read that takes several iterations, and those behind it.
    private var reading: [Reader] = []
    /// The callers that wait for the end of an entry.
    private var statuses: [(NodeStatus) -> Void] = []
    private var transfers: [UInt64: (Result<MemberID, TransferError>) -> Void] = [:]
    private var memberships: [UInt64: (Result<MembershipOutcome, MembershipError>) -> Void] = [:]
    private var lastToken: UInt64 = 0

    init(_ node: ReplicaNode, _ loop: ReplicaLoop) {
        self.node = node
        self.loop = loop
    }

    var hasQueued: Bool { !queued.isEmpty || !early.isEmpty && !node.member.hasYetToServe }
    var isReading: Bool { !reading.isEmpty }
    var nextDeadline: MonotonicTime? { early.isEmpty ? nil : early.compactMap(\.deadline).min() }

    private var now: Moment { loop.scheduler.moment }

    // MARK: The back end's side

    var clusterTime: ClusterTime { node.member.replica?.glanceAtClock(at: now) ?? .zero }
    var refusesGrowth: Bool { node.member.replica?.glanceAtRoom(at: now) ?? false }

    func withStore(_ body: (borrowing KVStore) -> Void) { body(node.applier.machine) }

    func submit(_ batch: ProposalBatch, completion: @escaping ([ProposalResult<KVReply>]) -> Void) {
        propose(batch) { completion($0.results) }
    }

    func submit(
        _ operation: SessionOperation,
        completion: @escaping (Result<SessionID, ProposalError>) -> Void
    ) {
        propose(ProposalBatch(operation)) { outcomes in
            switch outcomes {
            case .applied(let commands, _, _):
                for command in commands { completion(command.outcome.session) }
            case .failed(_, let error): completion(.failure(error))
            }
        }
    }

    func read(
        _ read: NodeRead, body: @escaping (borrowing KVStore, LogIndex) -> Bool,
        failure: @escaping (ReadError) -> Void
    ) {
        let reader: Reader = Reader(body: body, failure: waking(failure))
        let deadline: MonotonicTime? = read.timeout.map { now.monotonic + $0 }
        let start: () -> Void = { [unowned self] in admit(reader, read.consistency, deadline) }
        if read.mayRunInline, !node.member.hasYetToServe, !node.member.hasActions, !hasQueued {
            return start()
        }
        guard read.consistency != .stale else { return queued.append(start) }
        whenReady(start, until: deadline) { reader.failure(.deadlineExceeded) }
    }

    func status(_ body: @escaping (NodeStatus) -> Void) {
        queued.append { [unowned self] in
            statuses.append(waking(body))
            reportStatus()
        }
    }

    func takeSnapshot() {
        queued.append { [unowned self] in node.member.replica?.wantSnapshot() }
    }

    /// Backups are not simulated, so no snapshot can be read.
    func readSnapshot(
        at index: LogIndex, from offset: Int, count: Int, completion: @escaping ([UInt8]?) -> Void
    ) {
        queued.append { [unowned self] in waking(completion)(nil) }
    }

    func transferLeadership(
        to successor: MemberID?, completion: @escaping (Result<MemberID, TransferError>) -> Void
    ) {
        queued.append { [unowned self] in
            lastToken += 1
            do throws(TransferError) {
                try node.member.transferLeadership(to: successor, for: lastToken, at: now)
                transfers[lastToken] = waking(completion)
            } catch {
                waking(completion)(.failure(error))
            }
        }
    }

    func changeMembers(
        _ changes: [MembershipChange],
        completion: @escaping (Result<MembershipOutcome, MembershipError>) -> Void
    ) {
        queued.append { [unowned self] in
            lastToken += 1
            do throws(MembershipError) {
                try node.member.changeMembers(changes, after: nil, for: lastToken, at: now)
                memberships[lastToken] = waking(completion)
            } catch {
                waking(completion)(.failure(error))
            }
        }
    }

    // MARK: The node's side

    /// Hands the queued calls to the member.
    func start() {
        guard !queued.isEmpty || !early.isEmpty else { return }
        let (kept, due) = (early, queued)
        (early, queued) = ([], [])
        for call in kept {
            if !node.member.hasYetToServe {
                call.start()
            } else if let deadline = call.deadline, deadline <= now.monotonic {
                call.expire()
            } else {
                early.append(call)
            }
        }
        for call in due { call() }
    }

    func finish(_ output: ReplicaOutput) {
        for (sequences, reason) in output.rejected { proposals.fail(sequences, .rejected(reason)) }
        for sequences in output.unknown { proposals.fail(sequences, .outcomeUnknown) }
        for (token, result) in output.transfers { transfers.removeValue(forKey: token)?(result) }
        for (token, result) in output.memberships {
            memberships.removeValue(forKey: token)?(result)
        }
        for token in output.readable {
            if let reader = readers.removeValue(forKey: token) { answer(reader) }
        }
        for (token, reason) in output.unreadable {
            readers.removeValue(forKey: token)?.failure(reason)
        }
    }

    func applied(_ outputs: [AppliedCommand<KVReply>], at index: LogIndex) {
        proposals.finish(outputs, at: index)
        reportStatus()
    }

    /// - Returns: True if a read still needs the state unchanged.
    func continueReading() -> Bool {
        guard isReading else { return false }
        while let reader = reading.first {
            guard run(reader) else { return true }
            reading.removeFirst()
        }
        node.member.replica?.releaseHeldReads()
        return false
    }

    func abandonReading(_ error: ReadError) {
        while isReading { reading.removeFirst().failure(error) }
    }

    private func propose(
        _ batch: ProposalBatch, _ completion: @escaping (Outcomes<KVReply>) -> Void
    ) {
        guard !batch.isEmpty else { return }
        nonisolated(unsafe) let completion: (Outcomes<KVReply>) -> Void = waking(completion)
        whenReady({ [unowned self] in
            switch node.member.propose(batch, deadline: nil, at: now) {
            case .success(let sequences): proposals.add(sequences) { completion($0) }
            case .failure(let rejection):
                completion(.failed(0..<batch.count, .rejected(rejection.reason)))
            }
        })
    }

    private func whenReady(
        _ start: @escaping () -> Void, until deadline: MonotonicTime? = nil,
        expire: @escaping () -> Void = {}
    ) {
        queued.append { [unowned self] in
            if node.member.hasYetToServe {
                early.append((start, deadline, expire))
            } else {
                start()
            }
        }
    }

    private func admit(_ reader: Reader, _ consistency: ReadConsistency, _ deadline: MonotonicTime?)
    {
        if let refusal = node.member.readRefusal { return reader.failure(refusal) }
        lastToken += 1
        switch node.member.replica?.read(lastToken, consistency, deadline: deadline, at: now) {
        case .readable: answer(reader)
        case .waits: readers[lastToken] = reader
        case .overloaded, nil: reader.failure(.overloaded)
        }
    }

    private func answer(_ reader: Reader) {
        if !isReading, run(reader) { return }
        reading.append(reader)
        node.member.replica?.holdReads()
    }

    private func run(_ reader: Reader) -> Bool {
        loop.joinIteration()
        return reader.body(node.applier.machine, node.applier.index)
    }

    private func reportStatus() {
        guard !statuses.isEmpty, !node.applier.isHalfway else { return }
        let (bodies, status) = (statuses, node.status)
        statuses = []
        for body in bodies { body(status) }
    }

    private func waking<Value>(_ callback: @escaping (Value) -> Void) -> (Value) -> Void {
        { [unowned loop] value in
            loop.joinIteration()
            callback(value)
        }
    }
}
