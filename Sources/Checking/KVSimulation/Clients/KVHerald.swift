// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user that publishes messages, each together with a write, and listens to those of all on the same connection.
final class KVHerald: ConnectedUser<KVHerald.Expected> {
    /// What a reply that is still to come is about.
    enum Expected {
        case nothing, subscription, outcome
        /// What was written with a message.
        case trace
        /// A `PING` after the outcome. The publisher's own message comes between the two replies.
        case barrier
    }

    private static let channel = "news"

    private let front: KVFront
    /// The message of the current or latest call.
    private var message: String = ""
    /// What it has heard last on this connection.
    private var latest: String?
    /// What it has published last, as long as it has not heard it.
    private var missed: String?
    /// Whether that was so when its last message was answered: nobody is served again who is sent away.
    private var wasDeaf = false

    init(number: Int, front: KVFront, random: SplitMix64) {
        self.front = front
        super.init(number: number, random: random)
    }

    override func connected(_ turn: inout UserTurn) {
        send([["HELLO", "3"], ["READONLY"]], for: .nothing, &turn)
        let subscriptions =
            random.next(below: 2) == 0
            ? [["SUBSCRIBE", Self.channel]]
            : [["PSUBSCRIBE", "ol*"], ["PSUBSCRIBE", "ne*"], ["PUNSUBSCRIBE", "ol*"]]
        send(subscriptions, for: .subscription, &turn)
        attemptCall(&turn)
    }

    override func beginCall(_ turn: inout UserTurn) {
        guard let ticket = turn.nextCall() else { return }
        message = "message\(number).\(ticket.number)"
        attemptCall(&turn)
    }

    override func sendCall(_ turn: inout UserTurn) {
        missed = message
        queue(
            [["MULTI"], ["SET", message, "1"], ["PUBLISH", Self.channel, message]], for: .nothing)
        send([["EXEC"]], for: .outcome, &turn)
    }

    override func receive(_ value: Value, _ turn: inout UserTurn) {
        if case .push(let parts) = value, ["message", "pmessage"].contains(parts.first?.text) {
            return hear(parts.last?.text ?? "", &turn)
        }
        switch takePurpose() {
        case nil:
            front.blame(news: "\(value) to Pub/Sub client \(number)", instead: "no such reply")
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
                return endCall(isAcknowledged: false, &turn)
            }
            send([["PING"]], for: .barrier, &turn)
        case .barrier:
            if let missed, wasDeaf { front.blame(news: "silence", instead: missed) }
            wasDeaf = missed != nil
            endCall(isAcknowledged: true, &turn)
        }
    }

    private func hear(_ heard: String, _ turn: inout UserTurn) {
        if let latest { front.hear(heard, after: latest) }
        latest = heard
        if heard == missed { missed = nil }
        // Unless it is about to be sent away: then it hears no more.
        if let missed, !isCalling {
            front.blame(
                news: "\(heard) and not \(missed), which was acknowledged",
                instead: "both, in order")
        }
        if random.next(below: 4) == 0 { send([["GET", heard]], for: .trace, &turn) }
    }

    /// Turns to another member: whether the message was published it may hear there.
    override func fail(_ turn: inout UserTurn) {
        (latest, missed, wasDeaf) = (nil, nil, false)
        super.fail(&turn)
    }

    override func report(_ found: String) {
        front.blame(news: "\(found) to Pub/Sub client \(number)", instead: "replies")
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
        wrongAnswers.report(
            "all who listen get the same messages in the same order", found: found,
            expected: expected)
    }
}
