// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user that owns one connection, and makes the calls of a ``CallSource`` on it one after the other.
final class WorkloadUser: SimulatedUser {
    private enum State {
        case resting
        /// Waits for the connection and its `CLIENT ID`. It has tried this many members.
        case connecting(attempts: Int)
        /// Has sent this many of the call's commands.
        case calling(ClientCall, sent: Int)
    }

    private let number: Int
    private let workloads: any CallSource
    private var random: SplitMix64
    private var state = State.resting
    private var member: Int
    /// nil without a connection.
    private var parser: ReplyParser?
    private var clientID: UInt64 = 0
    private var monitor: WaitMonitor?
    private var database: UInt8 = 0
    /// True while the reply to a `SELECT` is outstanding.
    private var isSelecting = false
    private var replies: [Value] = []

    init(number: Int, workloads: any CallSource, random: SplitMix64) {
        self.number = number
        self.workloads = workloads
        self.random = random
        member = number
    }

    func take(_ event: UserEvent, _ turn: inout UserTurn) {
        switch event {
        case .started: rest(&turn)
        case .woken: wake(&turn)
        case .connected:
            parser = ReplyParser()
            monitor = workloads.monitor(ofMemberAt: member)
            send([["CLIENT", "ID"]], &turn)
        case .refused, .disconnected: fail(&turn)
        case .received(let bytes):
            parser?.append(bytes)
            do throws(ReplyError) {
                while let reply = try parser?.next() { take(reply, &turn) }
            } catch {
                report("\(error)")
            }
        }
    }

    private func wake(_ turn: inout UserTurn) {
        switch state {
        case .resting:
            guard let ticket = turn.nextCall() else { return }
            random = ticket.random
            let next =
                workloads.member(for: number, after: member, at: turn.now, &random) % turn.members
            if next == member, parser != nil { return begin(&turn) }
            member = next
            connect(attempts: 1, &turn)
        case .calling(let call, let sent) where sent < call.commands.count:
            proceed(call, sent: sent, &turn)
        case .connecting, .calling: fail(&turn)
        }
    }

    private func connect(attempts: Int, _ turn: inout UserTurn) {
        state = .connecting(attempts: attempts)
        parser = nil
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

    private func send(_ commands: [[String]], _ turn: inout UserTurn) {
        var bytes: [UInt8] = []
        for command in commands { RequestWriter.append(command, to: &bytes) }
        turn.send(bytes)
    }

    private func take(_ reply: Value, _ turn: inout UserTurn) {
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
            turn.ended(isAcknowledged: true)
            rest(&turn)
        }
    }

    private func fail(_ turn: inout UserTurn) {
        switch state {
        case .resting: parser = nil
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
        turn.disconnect()
        parser = nil
        member = (member + 1) % turn.members
        turn.ended(isAcknowledged: false)
        rest(&turn)
    }

    private func rest(_ turn: inout UserTurn) {
        state = .resting
        turn.wake(after: workloads.pause(for: number, at: turn.now, &random))
    }

    private func report(_ found: String) {
        workloads.violations.report(
            "answers are those of a store", found: "\(found), at workload client \(number)",
            expected: "a valid reply to the command")
    }
}
