// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user that owns one connection, and makes the calls of a ``CallSource`` on it one after the other.
final class WorkloadUser: ConnectedUser<Never> {
    private enum State {
        case resting
        /// Waits for the connection and its `CLIENT ID`. It has tried this many members.
        case connecting(attempts: Int)
        /// Has sent this many of the call's commands.
        case calling(ClientCall, sent: Int)
    }

    private let workloads: any CallSource
    private var state = State.resting
    private var clientID: UInt64 = 0
    private var monitor: WaitMonitor?
    private var database: UInt8 = 0
    /// True while the reply to a `SELECT` is outstanding.
    private var isSelecting = false
    private var replies: [Value] = []

    init(number: Int, workloads: any CallSource, random: SplitMix64) {
        self.workloads = workloads
        super.init(number: number, random: random)
    }

    override func connected(_ turn: inout UserTurn) {
        monitor = workloads.monitor(ofMemberAt: member)
        send([["CLIENT", "ID"]], &turn)
    }

    override func wake(_ turn: inout UserTurn) {
        switch state {
        case .resting:
            guard let ticket = turn.nextCall() else { return }
            random = ticket.random
            let next =
                workloads.member(for: number, after: member, at: turn.now, &random) % turn.members
            if next == member, isConnected { return begin(&turn) }
            member = next
            connect(attempts: 1, &turn)
        case .calling(let call, let sent) where sent < call.commands.count:
            proceed(call, sent: sent, &turn)
        case .connecting, .calling: fail(&turn)
        }
    }

    private func connect(attempts: Int, _ turn: inout UserTurn) {
        state = .connecting(attempts: attempts)
        forgetConnection()
        database = 0
        isSelecting = false
        turn.connect(to: member)
        turn.wake(after: .milliseconds(300))
    }

    private func begin(_ turn: inout UserTurn) {
        let context = CallContext(user: number, clientID: clientID, monitor: monitor, now: turn.now)
        start(workloads.call(context, &random), &turn)
    }

    private func start(_ call: ClientCall, _ turn: inout UserTurn) {
        replies = []
        if call.database != database {
            (database, isSelecting) = (call.database, true)
            send([["SELECT", "\(database)"]], &turn)
        }
        proceed(call, sent: 0, &turn)
    }

    private func proceed(_ call: ClientCall, sent: Int, _ turn: inout UserTurn) {
        let end = call.gap == nil ? call.commands.count : sent + 1
        send(Array(call.commands[sent..<end]), &turn)
        state = .calling(call, sent: end)
        turn.wake(after: end < call.commands.count ? call.gap ?? call.timeout : call.timeout)
    }

    override func receive(_ reply: Value, _ turn: inout UserTurn) {
        switch state {
        case .resting: report("\(reply) without a request")
        case .connecting:
            guard let id = reply.integer else { return fail(&turn) }
            clientID = UInt64(id)
            begin(&turn)
        case .calling where isSelecting:
            isSelecting = false
            if reply != .simpleString("OK") { report("\(reply) to SELECT") }
        case .calling(let call, _):
            replies.append(reply)
            guard replies.count == call.commands.count else { return }
            let result = CallResult(replies: replies, isComplete: true, now: turn.now)
            let next = call.finish(result)
            guard case .reply = result.outcome else { return giveUp(&turn) }
            if let next { return start(next, &turn) }
            endCall(isAcknowledged: true, &turn)
        }
    }

    override func fail(_ turn: inout UserTurn) {
        switch state {
        case .resting: forgetConnection()
        case .connecting(let attempts):
            guard attempts < min(3, turn.members) else { return giveUp(&turn) }
            member = (member + 1) % turn.members
            connect(attempts: attempts + 1, &turn)
        case .calling(let call, _):
            _ = call.finish(CallResult(replies: replies, isComplete: false, now: turn.now))
            giveUp(&turn)
        }
    }

    private func giveUp(_ turn: inout UserTurn) {
        leaveMember(&turn)
        member %= turn.members
        endCall(isAcknowledged: false, &turn)
    }

    override func rest(_ turn: inout UserTurn) {
        state = .resting
        turn.wake(after: workloads.pause(for: number, at: turn.now, &random))
    }

    override func report(_ found: String) {
        workloads.violations.reportInvalidReply("\(found), at workload client \(number)")
    }
}
