// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The simulated `RaftNode`, through which an ``EventLoopServer`` calls one incarnation of its member.
///
/// The methods behave like those of `RaftNode`. The member takes requests after the server's next `collect()`.
package final class SimulatedNode<Machine: StateMachine & ~Copyable> {
    private struct Proposal {
        var unanswered: Int
        let completion: ([ProposalResult<Machine.Output>]) -> Void
    }

    let calls = NodeCalls()
    /// The object that owns the member's state machine and server. It sets this before the first event-loop iteration.
    weak var station: Machines<Machine>.Station?
    /// The proposed batches that wait for results, by request id. The dictionary is never iterated,
    /// so its order cannot affect a run.
    private var proposals: [UInt64: Proposal] = [:]
    private var lastToken: UInt64 = 0

    package init() {}

    /// True if none of the server's calls to this node still waits for its callback.
    package var isIdle: Bool { proposals.isEmpty && calls.isEmpty }

    /// True if the simulator has damaged this member's value files, and its log makes it the only voter.
    package var isDamagedSoleVoter: Bool {
        guard let member = calls.member, !member.trouble.damagedValues.isEmpty else { return false }
        let logs: LogChecker = member.group.checks.logs
        return (logs.ghosts[member.position].electorates.last ?? logs.electorate).sets.last == [
            member.id
        ]
    }

    /// The time on the host's wall clock, or nil before the member has started.
    package var wallTime: ClusterTime? { calls.member.map { $0.moment($0.group.now).wall } }

    package func hasRetryRecords(at time: ClusterTime) -> Bool {
        station?.applier.sessions.hasClients(at: time) ?? true
    }

    package func setClockLead(milliseconds: Int64) {
        calls.member?.replica?.setClockLead(milliseconds: milliseconds)
    }

    package func limitClockStart(to time: ClusterTime?) {
        guard let member = calls.member else { return }
        let now: Moment = member.moment(member.group.now)
        if member.standing?.role == .leader {
            member.group.checks.times.startLimited(at: member.group.now)
        }
        member.replica?.limitClockStart(to: time, at: now)
        calls.wake()
    }

    /// Makes the event loop run an iteration, as another thread would.
    package func wake() { calls.wake() }

    package func glance(_ body: (borrowing Machine) -> Void) {
        guard let station else { preconditionFailure("the node's member has not started") }
        body(station.applier.machine)
    }

    package func submit(
        _ batch: ProposalBatch, completion: @escaping ([ProposalResult<Machine.Output>]) -> Void
    ) {
        guard !batch.isEmpty else { return }
        lastToken += 1
        proposals[lastToken] = Proposal(unanswered: batch.count, completion: completion)
        calls.queued.append(.propose(lastToken, batch))
    }

    package func submit(
        _ operation: SessionOperation,
        completion: @escaping (Result<SessionID, ProposalError>) -> Void
    ) {
        lastToken += 1
        calls.operations[lastToken] = completion
        calls.queued.append(.operate(lastToken, operation))
    }

    /// Starts a read whose body is called again in later event-loop iterations until it returns true.
    /// - Parameter atOnce: Whether a read that need not wait may run before this method returns.
    package func readInParts(
        _ consistency: ReadConsistency, timeout: Interval?, atOnce: Bool,
        body: @escaping (borrowing Machine, LogIndex) -> Bool,
        failure: @escaping (ReadError) -> Void
    ) {
        lastToken += 1
        calls.readers[lastToken] = NodeCalls.Reader(
            body: { [weak station] in
                guard let station else { return true }
                return body(station.applier.machine, station.applier.index)
            }, failure: failure)
        let read = ServerRound.read(lastToken, consistency, timeout: timeout)
        if atOnce, calls.queued.isEmpty, let runInline = calls.runInline { return runInline(read) }
        calls.queued.append(read)
    }

    package func status(_ body: @escaping (NodeStatus) -> Void) {
        calls.queued.append(.admin(.status(body)))
    }

    package func takeSnapshot() { calls.queued.append(.admin(.takeSnapshot)) }

    package func advanceClock(to time: ClusterTime) {
        calls.queued.append(.admin(.advanceClock(time)))
    }

    package func scrub() { calls.queued.append(.admin(.scrub)) }

    package var standby: StandbyState { station?.applier.standby ?? StandbyState() }

    package func submit(_ step: StandbyStep, after stepCount: UInt64) {
        calls.queued.append(.admin(.step(step, after: stepCount)))
    }

    package func holdLog(_ hold: LogHold) { calls.queued.append(.admin(.hold(.advance(hold)))) }

    package func releaseLog(heldBy name: String) {
        calls.queued.append(.admin(.hold(.release(name))))
    }

    package func ship(
        _ request: ShippingRequest, completion: @escaping (ShippingWork.Answer) -> Void
    ) { calls.queued.append(.admin(.ship(request, completion))) }

    package func readSnapshot(
        at index: LogIndex, from offset: Int, count: Int, completion: @escaping ([UInt8]?) -> Void
    ) {
        calls.queued.append(
            .admin(.readSnapshot(.lend(index, from: offset, count: count), completion)))
    }

    package func transferLeadership(
        to successor: MemberID?, completion: @escaping (Result<MemberID, TransferError>) -> Void
    ) {
        calls.queued.append(.admin(.transfer(successor, completion)))
    }

    package func changeMembers(
        _ changes: [MembershipChange], after index: LogIndex?,
        completion: @escaping (Result<MembershipOutcome, MembershipError>) -> Void
    ) {
        calls.queued.append(.admin(.changeMembers(changes, after: index, completion)))
    }

    /// Delivers the result of one command to the completion handler of the proposed batch with the given request id.
    func finish(_ token: UInt64, _ result: ProposalResult<Machine.Output>) {
        guard var proposal = proposals.removeValue(forKey: token) else { return }
        proposal.unanswered -= 1
        if proposal.unanswered > 0 { proposals[token] = proposal }
        proposal.completion([result])
    }
}
