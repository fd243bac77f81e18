// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user that sends admin requests to one member after another, one request at a time.
final class KVOperator: SimulatedUser {
    private let front: KVFront
    private var random: SplitMix64
    /// Counts the members that it has turned to.
    private var member = 0
    /// nil without a connection.
    private var parser: ReplyParser?
    /// The request that is not answered yet, and the replies to its first commands.
    private var request: AdminRequest?
    private var replies: [Value] = []
    /// The kind of the next request, if it follows from the last reply.
    private var followUp: AdminRequest.Kind?

    init(front: KVFront, random: SplitMix64) {
        self.front = front
        self.random = random
    }

    func take(_ event: UserEvent, _ turn: inout UserTurn) {
        switch event {
        case .started: pause(&turn)
        case .woken: if request == nil { draw(&turn) } else { fail(&turn) }
        case .connected:
            parser = ReplyParser()
            send(&turn)
        case .refused, .disconnected: fail(&turn)
        case .received(let bytes):
            parser?.append(bytes)
            do throws(ReplyError) {
                while let reply = try parser?.next() { take(reply, &turn) }
            } catch {
                front.nonsense = front.nonsense ?? "\(error) to the operator"
            }
        }
    }

    private func draw(_ turn: inout UserTurn) {
        guard var ticket = turn.nextCall() else { return }
        let kinds = AdminRequest.Kind.allCases
        let kind = followUp ?? kinds[Int(ticket.random.next(below: UInt64(kinds.count)))]
        request = AdminRequest(
            kind, name: "operator\(ticket.number)", members: turn.members,
            snapshot: front.admin.snapshot(of: member % turn.members + 1), &ticket.random)
        send(&turn)
    }

    private func send(_ turn: inout UserTurn) {
        guard let request else { return }
        turn.wake(after: .seconds(4))
        guard parser != nil else { return turn.connect(to: member % turn.members) }
        var bytes: [UInt8] = []
        for command in request.commands { RequestWriter.append(command, to: &bytes) }
        turn.send(bytes)
    }

    private func take(_ reply: Value, _ turn: inout UserTurn) {
        guard let request else {
            front.nonsense = front.nonsense ?? "\(reply) to the operator without a request"
            return
        }
        replies.append(reply)
        guard replies.count == request.commands.count else { return }
        do throws(SimulationFailure) {
            let id = member % turn.members + 1
            guard try front.admin.check(replies, to: request, from: id) else { return fail(&turn) }
        } catch {
            front.wrongAnswer = front.wrongAnswer ?? error
        }
        end(isAcknowledged: true, &turn)
        // The next member is probably at the same index, and the snapshot that INFO names probably still exists.
        let next: AdminRequest.Kind? =
            request.kind == .hash ? .hash : request.kind == .info ? .readSnapshot : nil
        followUp = random.next(below: 2) == 0 ? next : nil
        if followUp == .hash || followUp == nil && random.next(below: 4) == 0 { leave(&turn) }
        if followUp == nil { pause(&turn) } else { turn.wake(after: Interval(nanoseconds: 1)) }
    }

    private func fail(_ turn: inout UserTurn) {
        leave(&turn)
        guard request != nil else { return }
        end(isAcknowledged: false, &turn)
        followUp = nil
        pause(&turn)
    }

    private func leave(_ turn: inout UserTurn) {
        turn.disconnect()
        parser = nil
        member += 1
    }

    private func end(isAcknowledged: Bool, _ turn: inout UserTurn) {
        request = nil
        replies = []
        turn.ended(isAcknowledged: isAcknowledged)
    }

    /// Ignores the profile's pause: at that pace, transfers and snapshots would crowd out everything else.
    private func pause(_ turn: inout UserTurn) {
        turn.wake(after: .milliseconds(1 + random.next(below: 300)))
    }
}
