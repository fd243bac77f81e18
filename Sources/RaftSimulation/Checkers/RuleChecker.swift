// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Passes one member's messages and disk jobs to the checkers of individual protocol rules.
///
/// Breaking such a rule loses data only together with further faults. The checkers report the violation itself.
final class RuleChecker {
    var snapshots: SnapshotChecker
    private var elections: ElectionChecker
    private var reads: ReadIndexChecker
    private let id: MemberID
    private let options: CoreOptions
    private let docket: Docket
    /// The log index of the snapshot or initial state from which the member last began to serve.
    private(set) var originIndex = LogIndex.zero
    /// The incarnation in which the member was last asked to shut down.
    private var stoppedLife: Int?
    /// The last heartbeat that this member has received, until it is known to have accepted it.
    ///
    /// A follower may drop the heartbeats of a throttled leader. A heartbeat obliges it to refuse other candidates only
    /// if it restarts its election timer or replies.
    private var unansweredHeartbeat:
        (leader: MemberID, term: Term, time: MonotonicTime, promises: Bool)?

    init(_ id: MemberID, options: CoreOptions, docket: Docket) {
        (self.id, self.options, self.docket) = (id, options, docket)
        snapshots = SnapshotChecker(id, docket: docket)
        elections = ElectionChecker(id, options: options, at: .zero, docket: docket)
        reads = ReadIndexChecker(id, docket: docket)
    }

    func began(_ member: SimulatedMember, at origin: Origin, _ now: MonotonicTime) {
        originIndex = origin.last.index
        snapshots.beganServing()
        unansweredHeartbeat = nil
        elections = ElectionChecker(id, options: options, at: now, docket: docket)
        if let core = member.replica?.core, core.term > .zero, core.configuration.voters != [id] {
            elections.promised(at: now)
        }
        reads = ReadIndexChecker(id, docket: docket)
        guard stoppedLife == member.life else { return }
        docket.note(
            "a member that was asked to shut down does not serve again",
            found: "\(id) serves from entry \(originIndex)", expected: "the process exits")
    }

    func askedToStop(_ member: SimulatedMember) { stoppedLife = member.life }

    func disconnected(from peer: MemberID) {
        unansweredHeartbeat = nil
        elections.disconnected(from: peer)
    }

    /// Hands a frame to the member, and checks how the member reacts.
    func deliver(_ frame: Frame, to member: SimulatedMember, at moment: Moment) {
        func deliver() { member.process.take(.received(frame), at: moment) }
        func voter() -> ElectionChecker.Voter? { (member.replica?.glance()).map { .init($0) } }
        func observe(_ check: (ElectionChecker.Voter, ElectionChecker.Voter) -> Void) {
            let before = voter()
            deliver()
            if let before, let after = voter() { check(before, after) }
        }
        guard Self.isChecked(frame), member.isParticipating, !member.lies.contains(frame.bytes),
            let (_, message) = try? WireMessage.decode(frame.bytes)
        else { return deliver() }
        let (peer, now) = (frame.peer, moment.monotonic)
        if case .message(.heartbeat(let heartbeat)) = message {
            let timer: MonotonicTime? = member.replica?.core.deadline
            deliver()
            guard member.standing?.term == heartbeat.term else { return }
            unansweredHeartbeat = (peer, heartbeat.term, now, member.process.usesLeases)
            if member.replica?.core.deadline != timer { acceptHeartbeat() }
        } else if case .message(.heartbeatReply(let reply)) = message {
            reads.received(reply, from: peer)
            deliver()
        } else if case .message(.readIndexRequest(let request)) = message {
            reads.received(
                request, from: peer, configuredAt: member.replica?.glance().configuredAt ?? .zero,
                hasLease: member.replica?.currentLease(at: moment) != nil)
            deliver()
        } else if case .promise(.voteRequest(let request)) = message {
            observe { elections.received(request, from: peer, before: $0, after: $1, at: now) }
        } else if case .message(.preVoteRequest(let request)) = message {
            observe { elections.received(request, from: peer, before: $0, after: $1, at: now) }
        } else if case .message(.timeoutNow(let order)) = message {
            observe { elections.received(order, from: peer, before: $0, after: $1) }
        } else {
            deliver()
        }
    }

    private func acceptHeartbeat() {
        guard let (leader, term, time, promises) = unansweredHeartbeat.take() else { return }
        elections.acceptedHeartbeat(from: leader, in: term, at: time)
        if promises { elections.promised(at: time) }
    }

    /// Whether a frame is a control message that the election or read index checker may need, and so is worth decoding.
    private static func isChecked(_ frame: Frame) -> Bool {
        guard frame.channel == .control, frame.head.count > 1,
            let kind = WireMessage.Kind(rawValue: frame.head[1])
        else { return false }
        return kind != .appendAccepted && kind != .commitNotice && kind != .forwardAdmitted
            && kind != .readIndexReply && kind != .syncNotice
    }

    func sent(
        _ message: Message, to peer: MemberID, by member: SimulatedMember,
        _ logs: inout LogChecker, at now: MonotonicTime
    ) {
        switch message {
        case .heartbeat(let heartbeat): reads.sent(heartbeat, at: now)
        case .readIndexReply(let reply):
            guard let electorate = logs.ghosts[member.position].electorates.last else { return }
            let term = logs.ghosts[member.position].memory.mark(at: reply.index)?.term
            reads.sent(reply, to: peer, indexTerm: term, electorate: electorate)
        case .preVoteReply(let reply): if reply.isGranted { elections.grantedPreVote(to: peer) }
        case .preVoteRequest:
            if let core = member.replica?.core { elections.startedPreVote(core, at: now) }
        case .heartbeatReply(let reply):
            if reply.round > 0, unansweredHeartbeat?.term == reply.term { acceptHeartbeat() }
        case .voteRefused, .appendRejected, .commitNotice, .syncNotice, .readIndexRequest,
            .transferRequest, .timeoutNow:
            break
        }
    }

    func holdsLease(until end: MonotonicTime, among voters: Configuration) {
        reads.checkLease(until: end, among: voters, options)
    }

    func finishedOutput() { elections.finishedOutput() }

    /// Checks what must hold after every event-loop iteration.
    func finishedIteration(
        of member: SimulatedMember, _ glance: Replica.Glance, at now: MonotonicTime
    ) {
        guard member.isParticipating else { return }
        if let end = member.replica?.leasePromiseEnd() {
            elections.checkPromise(endingAt: end, at: now)
        }
        if snapshots.hasRequest, member.replica?.isTakingSnapshot == false {
            snapshots.checkRequest(newest: member.replica?.snapshotIndex ?? .zero)
        }
        guard glance.window.first > glance.durableIndex.next else { return }
        docket.note(
            "an entry stays in memory until it is on disk",
            found: "\(id) has evicted the entries before \(glance.window.first)",
            expected: "the entries after \(glance.durableIndex) are in memory")
    }
}
