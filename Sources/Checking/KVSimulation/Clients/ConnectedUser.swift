// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A simulated client with one RESP connection, on which it makes one call at a time.
///
/// This class connects, encodes commands, parses replies, and turns timeouts and lost connections into ``fail(_:)``.
/// A subclass draws the calls and checks the replies. It can label each command with a `Purpose`.
class ConnectedUser<Purpose>: SimulatedUser {
    let number: Int
    var random: SplitMix64
    /// The member to connect to, modulo the number of members.
    var member: Int
    /// True from the start of a call until ``endCall(isAcknowledged:_:)``.
    var isCalling: Bool = false
    /// The purposes of the commands that have no reply yet, oldest first.
    private(set) var awaited: [Purpose] = []
    /// nil without a connection.
    private var parser: ReplyParser?
    /// The commands that the next ``flush(_:)`` sends.
    private var output: [UInt8] = []

    init(number: Int, random: SplitMix64) {
        self.number = number
        self.random = random
        member = number
    }

    final func take(_ event: UserEvent, _ turn: inout UserTurn) {
        switch event {
        case .started: rest(&turn)
        case .woken: wake(&turn)
        case .connected:
            parser = ReplyParser()
            connected(&turn)
        case .refused, .disconnected: fail(&turn)
        case .received(let bytes):
            parser?.append(bytes)
            do throws(ReplyError) {
                while let value = try parser?.next() { receive(value, &turn) }
            } catch {
                report("\(error)")
            }
        }
    }

    // MARK: Methods to override

    /// Sets the timer for the pause before the next call.
    func rest(_ turn: inout UserTurn) { turn.rest() }

    /// Handles the timer, which ends either a pause or the wait for a reply.
    func wake(_ turn: inout UserTurn) {
        if isCalling { fail(&turn) } else { beginCall(&turn) }
    }

    /// Draws the next call, if the run has one left.
    func beginCall(_ turn: inout UserTurn) {}

    /// Sends the first commands on a new connection.
    func connected(_ turn: inout UserTurn) { attemptCall(&turn) }

    /// Sends the commands of the current call on the open connection.
    func sendCall(_ turn: inout UserTurn) {}

    /// Handles a reply or a push message.
    func receive(_ value: Value, _ turn: inout UserTurn) {}

    /// Handles a timeout, or a connection that was refused or lost.
    func fail(_ turn: inout UserTurn) {
        leaveMember(&turn)
        if isCalling { endCall(isAcknowledged: false, &turn) }
    }

    /// Reports something that no server may send.
    func report(_ found: String) {}

    // MARK: Calls

    /// Starts the timeout of the current call, and sends the call or first connects.
    final func attemptCall(_ turn: inout UserTurn) {
        isCalling = true
        turn.wake(after: .seconds(4))
        if isConnected { sendCall(&turn) } else { turn.connect(to: member % turn.members) }
    }

    final func endCall(isAcknowledged: Bool, _ turn: inout UserTurn) {
        isCalling = false
        turn.ended(isAcknowledged: isAcknowledged)
        rest(&turn)
    }

    // MARK: The connection

    final var isConnected: Bool { parser != nil }

    /// Adds commands to the output. With a purpose, they also count as ``awaited``.
    final func queue(_ commands: [[String]], for purpose: Purpose? = nil) {
        for command in commands {
            RequestWriter.append(command, to: &output)
            if let purpose { awaited.append(purpose) }
        }
    }

    /// Sends the queued commands in one write.
    final func flush(_ turn: inout UserTurn) { turn.send(exchange(&output, with: [])) }

    /// Sends the queued commands and the given ones in one write.
    final func send(_ commands: [[String]], for purpose: Purpose? = nil, _ turn: inout UserTurn) {
        queue(commands, for: purpose)
        flush(&turn)
    }

    /// Removes and returns the purpose of the reply that has just arrived; nil if no reply is awaited.
    final func takePurpose() -> Purpose? { awaited.isEmpty ? nil : awaited.removeFirst() }

    /// Discards the state of a connection that has ended or is being replaced.
    final func forgetConnection() { (parser, awaited) = (nil, []) }

    /// Closes the connection, and chooses the next member.
    final func leaveMember(_ turn: inout UserTurn) {
        turn.disconnect()
        forgetConnection()
        member += 1
    }
}
