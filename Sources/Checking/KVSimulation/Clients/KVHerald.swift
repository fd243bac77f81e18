// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user that publishes messages, each together with a write, and listens to those of all on the same connection.
final class KVHerald: SimulatedUser {
    /// What a reply that is still to come is about.
    private enum Expected: Equatable {
        case nothing, subscription, outcome
        /// What was written with a message.
        case trace
        /// A `PING` after the outcome. The publisher's own message comes between the two replies.
        case barrier
    }

    private static let channel = "news"

    private let number: Int
    private let front: KVFront
    private var random: SplitMix64
    private var member: Int
    /// Nil without a connection.
    private var parser: ReplyParser?
    private var expected: [Expected] = []
    /// What it is about to publish, until that is answered.
    private var message: String?
    /// What it has heard last on this connection.
    private var latest: String?
    /// What it has published last, as long as it has not heard it.
    private var missed: String?
    /// Whether that was so when its last message was answered: nobody is served again who is sent away.
    private var wasDeaf = false

    init(number: Int, front: KVFront, random: SplitMix64) {
        self.number = number
        self.front = front
        self.random = random
        member = number
    }

    func take(_ event: UserEvent, _ turn: inout UserTurn) {
        switch event {
        case .started: turn.rest()
        case .woken:
            if message == nil { publish(&turn) } else { fail(&turn) }
        case .connected:
            parser = ReplyParser()
            say([["HELLO", "3"], ["READONLY"]], [.nothing, .nothing], &turn)
            let subscriptions =
                random.next(below: 2) == 0
                ? [["SUBSCRIBE", Self.channel]]
                : [["PSUBSCRIBE", "ol*"], ["PSUBSCRIBE", "ne*"], ["PUNSUBSCRIBE", "ol*"]]
            say(subscriptions, subscriptions.map { _ in .subscription }, &turn)
            begin(&turn)
        case .refused, .disconnected: fail(&turn)
        case .received(let bytes):
            parser?.append(bytes)
            do throws(ReplyError) {
                while let value = try parser?.next() { take(value, &turn) }
            } catch {
                front.blame(news: "\(error) to Pub/Sub client \(number)", instead: "replies")
            }
        }
    }

    private func publish(_ turn: inout UserTurn) {
        guard let ticket = turn.nextCall() else { return }
        message = "message\(number).\(ticket.number)"
        begin(&turn)
    }

    private func begin(_ turn: inout UserTurn) {
        guard let message else { return }
        turn.wake(after: .seconds(4))
        guard parser != nil else { return turn.connect(to: member % turn.members) }
        missed = message
        say(
            [["MULTI"], ["SET", message, "1"], ["PUBLISH", Self.channel, message], ["EXEC"]],
            [.nothing, .nothing, .nothing, .outcome], &turn)
    }

    private func say(_ commands: [[String]], _ replies: [Expected], _ turn: inout UserTurn) {
        var bytes: [UInt8] = []
        for command in commands { RequestWriter.append(command, to: &bytes) }
        expected += replies
        turn.send(bytes)
    }

    private func take(_ value: Value, _ turn: inout UserTurn) {
        if case .push(let parts) = value, ["message", "pmessage"].contains(parts.first?.text) {
            return hear(parts.last?.text ?? "", &turn)
        }
        guard !expected.isEmpty else {
            return front.blame(
                news: "\(value) to Pub/Sub client \(number)", instead: "no such reply")
        }
        switch expected.removeFirst() {
        case .nothing: break
        case .subscription: if case .error = value { fail(&turn) }
        case .trace:
            if value == .null {
                front.blame(
                    news: "a message was delivered before an earlier write was visible",
                    instead: "the write is visible wherever the message is delivered")
            }
        case .outcome:
            guard case .array = value else {
                missed = nil
                return end(isAcknowledged: false, &turn)
            }
            say([["PING"]], [.barrier], &turn)
        case .barrier:
            if let missed, wasDeaf { front.blame(news: "silence", instead: missed) }
            wasDeaf = missed != nil
            end(isAcknowledged: true, &turn)
        }
    }

    private func hear(_ heard: String, _ turn: inout UserTurn) {
        if let latest { front.hear(heard, after: latest) }
        latest = heard
        if heard == missed { missed = nil }
        // Unless it is about to be sent away: then it hears no more.
        if let missed, message == nil {
            front.blame(
                news: "\(heard) and not \(missed), which was acknowledged",
                instead: "both, in order")
        }
        if random.next(below: 4) == 0 { say([["GET", heard]], [.trace], &turn) }
    }

    /// Turns to another member: whether the message was published it may hear there.
    private func fail(_ turn: inout UserTurn) {
        turn.disconnect()
        parser = nil
        latest = nil
        missed = nil
        wasDeaf = false
        expected.removeAll()
        member += 1
        if message != nil { end(isAcknowledged: false, &turn) }
    }

    private func end(isAcknowledged: Bool, _ turn: inout UserTurn) {
        message = nil
        turn.ended(isAcknowledged: isAcknowledged)
        turn.rest()
    }
}

/// The order of all messages, as far as somebody has heard two of them one after the other.
struct KVNews {
    // Looked up only.
    fileprivate var next: [String: String] = [:]
    fileprivate var previous: [String: String] = [:]
}

extension KVFront {
    /// Checks what came after a message: nobody must hear something else there, or the same elsewhere.
    fileprivate func hear(_ message: String, after earlier: String) {
        let next = news.next.updateValue(message, forKey: earlier) ?? message
        let previous = news.previous.updateValue(earlier, forKey: message) ?? earlier
        if next != message {
            blame(
                news: "\(message) after \(earlier)",
                instead: "\(next), as other subscribers received")
        } else if previous != earlier {
            blame(news: "\(message) after \(earlier)", instead: "it after \(previous), as before")
        }
    }

    fileprivate func blame(news found: String, instead expected: String) {
        wrongAnswer =
            wrongAnswer
            ?? SimulationFailure(
                property: "all who listen get the same messages in the same order", found: found,
                expected: expected)
    }
}
