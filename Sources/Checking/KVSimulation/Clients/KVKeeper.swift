// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user with a collection of every type that nobody else touches: it knows what must be in them.
///
/// What it can't know the outcome of it sends again under the same token, or turns to new collections.
final class KVKeeper: SimulatedUser {
    private let number: Int
    private let front: KVFront
    private var random: SplitMix64
    private var member: Int
    /// Nil without a connection.
    private var parser: ReplyParser?
    /// What it is doing, until that is answered.
    private var deed: KVDeed?
    private var token: String?
    private var began = MonotonicTime.zero
    private var isInDoubt = false
    private var isPausing = false
    private var belongings: KVBelongings

    /// Collections with long elements are made of several pieces soon.
    private static let padding = String(repeating: "x", count: 300)

    init(number: Int, front: KVFront, random: SplitMix64) {
        self.number = number
        self.front = front
        self.random = random
        member = number
        belongings = KVBelongings(name: "\(number).0")
    }

    func take(_ event: UserEvent, _ turn: inout UserTurn) {
        switch event {
        case .started: turn.rest()
        case .woken:
            if deed == nil {
                draw(&turn)
            } else if isPausing {
                begin(&turn)
            } else {
                fail(&turn)
            }
        case .connected:
            parser = ReplyParser()
            begin(&turn)
        case .refused, .disconnected: fail(&turn)
        case .received(let bytes):
            parser?.append(bytes)
            do throws(ReplyError) {
                while let reply = try parser?.next() { take(reply, &turn) }
            } catch {
                front.blame(keeper: "\(error)", instead: "a reply")
            }
        }
    }

    private func draw(_ turn: inout UserTurn) {
        guard let ticket = turn.nextCall() else { return }
        var random = ticket.random
        let padding = number % 2 == 0 ? "" : Self.padding
        let earlier = ticket.number - Int(random.next(below: 8))
        let deed = KVDeed.draw(
            &random, number: ticket.number, name: "\(ticket.number)\(padding)",
            earlier: "\(earlier)\(padding)")
        self.deed = deed
        // What was taken while a member died is lost without one.
        token = random.next(below: 2) == 0 ? "keeper\(number).\(ticket.number)" : nil
        if !deed.writes { token = nil }
        began = turn.now
        isInDoubt = false
        begin(&turn)
    }

    private func begin(_ turn: inout UserTurn) {
        guard let deed else { return }
        isPausing = false
        turn.wake(after: .seconds(4))
        guard parser != nil else { return turn.connect(to: member % turn.members) }
        let prefix = token.map { ["KV.IDEM", $0, "PX", "3600000"] } ?? []
        var bytes: [UInt8] = []
        RequestWriter.append(prefix + deed.words(belongings.name), to: &bytes)
        turn.send(bytes)
    }

    private func take(_ reply: Value, _ turn: inout UserTurn) {
        guard let deed else {
            return front.blame(keeper: "\(reply) without a request", instead: "no reply")
        }
        if case .error(let text) = reply {
            switch text.refusalCode {
            case "INDOUBT": isInDoubt = true
            case "BUSY", "CLUSTERDOWN", "LOADING", "NOSPACE", "OOM": break
            default: front.blame(keeper: "\(text) to \(deed)", instead: "the collection's contents")
            }
            return tryAgain(&turn)
        }
        let found = deed.summary(of: reply)
        let expected = belongings.carryOut(deed, told: found)
        if found != expected {
            front.blame(
                keeper: "\(found) to \(deed) from collection client \(number)", instead: expected,
                isRetry: isInDoubt)
            belongings = belongings.successor(number)
        }
        end(isAcknowledged: true, &turn)
    }

    private func fail(_ turn: inout UserTurn) {
        if parser != nil, deed?.writes == true { isInDoubt = true }
        if deed == nil { parser = nil } else { tryAgain(&turn) }
    }

    /// Turns to another member, with the same command if its outcome can still be known.
    private func tryAgain(_ turn: inout UserTurn) {
        turn.disconnect()
        parser = nil
        member += 1
        // Later, members may have forgotten the token.
        if isInDoubt, token != nil, turn.now - began < .seconds(5) {
            isPausing = true
            return turn.wake(after: .milliseconds(100))
        }
        // It may still take effect, at any time.
        if isInDoubt { belongings = belongings.successor(number) }
        end(isAcknowledged: false, &turn)
    }

    private func end(isAcknowledged: Bool, _ turn: inout UserTurn) {
        deed = nil
        turn.ended(isAcknowledged: isAcknowledged)
        turn.rest()
    }
}

extension KVFront {
    fileprivate func blame(keeper found: String, instead expected: String, isRetry: Bool = false) {
        let failure = SimulationFailure(
            property: "a collection has what its only user has put into it", found: found,
            expected: expected)
        if isRetry {
            wrongAnswerToRetry = wrongAnswerToRetry ?? failure
        } else {
            wrongAnswer = wrongAnswer ?? failure
        }
    }
}
