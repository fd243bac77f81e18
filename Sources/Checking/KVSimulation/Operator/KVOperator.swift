// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user that sends admin requests to one member after another, one request at a time.
final class KVOperator: ConnectedUser<Never> {
    private let front: KVFront
    /// The current or latest request, and the replies to its first commands.
    private var request: AdminRequest?
    private var replies: [Value] = []
    /// The kind of the next request, if it follows from the last reply.
    private var followUp: AdminRequest.Kind?

    init(number: Int, front: KVFront, random: SplitMix64) {
        self.front = front
        super.init(number: number, random: random)
        member = 0
    }

    override func beginCall(_ turn: inout UserTurn) {
        guard var ticket = turn.nextCall() else { return }
        let kind = followUp ?? ticket.random.one(of: AdminRequest.Kind.allCases)
        request = AdminRequest(
            kind, name: "operator\(ticket.number)", members: turn.members,
            snapshot: front.admin.snapshot(of: member % turn.members + 1), &ticket.random)
        replies = []
        attemptCall(&turn)
    }

    override func sendCall(_ turn: inout UserTurn) {
        if let request { send(request.commands, &turn) }
    }

    override func receive(_ reply: Value, _ turn: inout UserTurn) {
        guard isCalling, let request else { return report("\(reply) without a request") }
        replies.append(reply)
        guard replies.count == request.commands.count else { return }
        do throws(SimulationFailure) {
            let id = member % turn.members + 1
            guard try front.admin.check(replies, to: request, from: id) else { return fail(&turn) }
        } catch {
            front.wrongAnswers.report(error)
        }
        // The next member is probably at the same index, and the snapshot that INFO names probably still exists.
        let next: AdminRequest.Kind? =
            request.kind == .hash ? .hash : request.kind == .info ? .readSnapshot : nil
        followUp = random.next(below: 2) == 0 ? next : nil
        if followUp == .hash || followUp == nil && random.next(below: 4) == 0 { leaveMember(&turn) }
        endCall(isAcknowledged: true, &turn)
    }

    override func fail(_ turn: inout UserTurn) {
        if isCalling { followUp = nil }
        super.fail(&turn)
    }

    /// Ignores the profile's pause: at that pace, transfers and snapshots would crowd out everything else.
    override func rest(_ turn: inout UserTurn) {
        guard followUp == nil else { return turn.wake(after: Interval(nanoseconds: 1)) }
        turn.wake(after: .milliseconds(1 + random.next(below: 300)))
    }

    override func report(_ found: String) {
        front.invalidReplies.reportInvalidReply("\(found), at the operator")
    }
}
