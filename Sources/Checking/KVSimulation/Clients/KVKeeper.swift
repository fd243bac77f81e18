// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user with a collection of every type that nobody else touches: it knows what must be in them.
///
/// What it can't know the outcome of it sends again under the same token, or turns to new collections.
final class KVKeeper: RetryingUser<Never> {
    private let front: KVFront
    /// The command of the current or latest call.
    private var deed: KVDeed?
    private var belongings: KVBelongings

    /// Collections with long elements are made of several pieces soon.
    private static let padding = String(repeating: "x", count: 300)

    init(number: Int, front: KVFront, random: SplitMix64) {
        self.front = front
        belongings = KVBelongings(name: "\(number).0")
        super.init(number: number, random: random)
    }

    override var isWriting: Bool { isConnected && deed?.writes == true }

    override func beginCall(_ turn: inout UserTurn) {
        guard let ticket = turn.nextCall() else { return }
        var random = ticket.random
        let padding = number % 2 == 0 ? "" : Self.padding
        let earlier = ticket.number - Int(random.next(below: 8))
        let deed = KVDeed.draw(
            &random, number: ticket.number, name: "\(ticket.number)\(padding)",
            earlier: "\(earlier)\(padding)")
        self.deed = deed
        // What was taken while a member died is lost without one.
        let hasToken: Bool = random.isOne(in: 2) && deed.writes
        startCall(token: hasToken ? "keeper\(number).\(ticket.number)" : nil, &turn)
    }

    override func sendCall(_ turn: inout UserTurn) {
        if let deed { send([tokenPrefix + deed.words(belongings.name)], &turn) }
    }

    override func receive(_ reply: Value, _ turn: inout UserTurn) {
        guard isCalling, let deed else {
            return blame("\(reply) without a request", instead: "no reply")
        }
        if case .error(let text) = reply {
            if AcceptedErrors.common.rejects(reply) {
                blame("\(text) to \(deed)", instead: "the collection's contents")
            }
            return retry(
                mayHaveTakenEffect: AcceptedErrors.common.outcome(of: reply) == .unknown, &turn)
        }
        let found = deed.summary(of: reply)
        let expected = belongings.carryOut(deed, told: found)
        if found != expected {
            blame(
                "\(found) to \(deed) from collection client \(number)", instead: expected,
                isRetry: isInDoubt)
            belongings = belongings.successor(number)
        }
        endCall(isAcknowledged: true, &turn)
    }

    override func recordUnknownOutcome() { belongings = belongings.successor(number) }

    override func report(_ found: String) { blame(found, instead: "a reply") }

    private func blame(_ found: String, instead expected: String, isRetry: Bool = false) {
        (isRetry ? front.wrongAnswersToRetries : front.wrongAnswers).report(
            "a collection has what its only user has put into it", found: found, expected: expected)
    }
}
