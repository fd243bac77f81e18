// SPDX-License-Identifier: Apache-2.0

import KVClient
import Linearizability
import RESP
import Raft
import RaftSimulation

/// A user of the client that ships: makes one call after the other, or several at once, and tells the history
/// what the client told it.
///
/// What is sent to whom, under which stamp, and when it is sent again is the client's business
/// (``ClientCore``). The user believes every word of it: a call that is said to have had no effect counts as
/// such, so the judge of histories finds out if that is not true.
final class KVClientUser: SimulatedUser {
    private struct Open {
        let operation: OperationID
        let call: KVCall
        /// Its second execution, if it has a token: see ``KVFront/repeats``.
        let twin: OperationID?
        /// How many setbacks the client had had before.
        let setbacks: Int
    }

    private static let errors: AcceptedErrors = .common.adding(refused: ["NOSESSION"])

    private let number: Int
    private let profile: ClientProfile
    private let front: KVFront
    private let options: KVClient.Options
    private var random: SplitMix64
    private var core: ClientCore?
    /// Listens in on what the client is told.
    private var ear = ReplyParser()
    /// By the client's number; looked up only.
    private var open: [UInt64: Open] = [:]
    private var lastCall: UInt64 = 0
    private var isResting = false
    private var restarts: SplitMix64
    /// How many clients it has had before the present one.
    private var lives = 0
    /// How often it had reason to send something again.
    private var setbacks = 0

    init(number: Int, _ profile: ClientProfile, front: KVFront, random: SplitMix64) {
        self.number = number
        self.profile = profile
        self.front = front
        self.random = random
        restarts = random.split("restarts")
        var options = Self.drawOptions(&self.random)
        var freshness = random.split("freshness")
        if profile.readStale, freshness.next(below: 2) == 0 { options.consistency = .stale }
        self.options = options
    }

    private static func drawOptions(_ random: inout SplitMix64) -> KVClient.Options {
        var options = KVClient.Options()
        // They were named, and have no addresses here.
        options.findsMembers = false
        options.writeProtection = random.one(of: [.session, .session, .token, .none])
        // A simulated user has one connection at a time.
        options.connections = 1
        // Every call has to have ended some time after the world is at peace.
        options.timeout = .milliseconds(random.one(of: [500, 5000, 15_000, 15_000]))
        options.patience = .milliseconds(random.one(of: [200, 1000, 4000, 4000]))
        options.window = random.one(of: [2, 512])
        options.sessionLifetime = .seconds(random.one(of: [1, 5, 60]))
        if random.next(below: 4) == 0 { options.retries.rounds = 1 }
        return options
    }

    func take(_ event: UserEvent, _ turn: inout UserTurn) {
        let now = turn.now.nanoseconds
        var core = core ?? makeCore(members: turn.members)
        self.core = nil
        switch event {
        case .started: break
        case .connected:
            ear = ReplyParser()
            setbacks += 1
            core.connected(0, at: now)
        case .refused: core.lost(0, .refused(reason: "refused"), at: now)
        case .disconnected: core.lost(0, .lost(reason: "closed"), at: now)
        case .received(let bytes):
            listen(to: bytes)
            core.received(bytes, on: 0, at: now)
        case .woken:
            core.advance(to: now)
            if isResting {
                isResting = false
                begin(&core, &turn)
                if open.isEmpty {
                    // Out of calls: the user has gone home.
                    self.core = core
                    return
                }
            } else if let id = open.keys.min(), random.next(below: 32) == 0 {
                core.cancel(id, at: now)
            }
            if profile.restartOneIn > 0, restarts.next(below: profile.restartOneIn) == 0 {
                core.close(at: now)
            }
        }
        let hasClosed = perform(&core, &turn)
        self.core = hasClosed ? nil : core
        if !open.isEmpty {
            let next = core.nextDeadline
            turn.wake(after: Interval(nanoseconds: next - min(next, now)))
        } else if !isResting {
            isResting = true
            turn.rest()
        }
    }

    /// Another member comes first for each user.
    private func makeCore(members: Int) -> ClientCore {
        ClientCore(
            endpoints: (0..<members).map { "member \(member($0, of: members))" }, options: options,
            tokenPrefix: Array((lives == 0 ? "user \(number)" : "user \(number)/\(lives)").utf8),
            seed: random.next())
    }

    private func member(_ endpoint: Int, of members: Int) -> Int { (number + endpoint) % members }

    private func begin(_ core: inout ClientCore, _ turn: inout UserTurn) {
        let count = 1 + Int(random.next(below: max(1, profile.pipeline)))
        while open.count < count, let ticket = turn.nextCall() {
            let call = front.draw(
                ticket.random, ticket.number, name: "v\(number).\(ticket.number);",
                onlyReads: false, profile)
            let now = turn.now.nanoseconds
            lastCall += 1
            let hasToken =
                options.writeProtection == .token && CommandEffect(of: call.arguments) == .write
            open[lastCall] = Open(
                operation: front.history.call(client: number, call.request, at: now), call: call,
                twin: hasToken ? front.history.call(client: number, call.request, at: now) : nil,
                setbacks: setbacks)
            core.submit(lastCall, call.arguments, at: now)
        }
    }

    /// - Returns: Whether the client has ended.
    private func perform(_ core: inout ClientCore, _ turn: inout UserTurn) -> Bool {
        var hasClosed = false
        for action in core.takeActions() {
            switch action {
            case .connect(_, let endpoint):
                turn.connect(to: member(endpoint, of: turn.members))
            case .close: turn.disconnect()
            case .finish(let id, let result): end(id, result, &turn)
            case .closed:
                hasClosed = true
                lives += 1
            }
        }
        if let bytes = core.takeOutput() { turn.send(bytes) }
        return hasClosed
    }

    private func end(
        _ id: UInt64, _ result: Result<Value, ClientError>, _ turn: inout UserTurn
    ) {
        guard let call = open.removeValue(forKey: id) else { return }
        if let twin = call.twin {
            if call.setbacks == setbacks {
                front.history.certainlyNotExecuted(twin)
            } else {
                front.repeats.append(twin)
            }
        }
        let answer: KeyValueAnswer?
        switch result {
        case .success(let value): answer = KeyValueAnswer(value)
        case .failure(.server(let message)): answer = KeyValueAnswer(.error(message))
        case .failure: answer = nil
        }
        if let answer, options.consistency == .stale,
            CommandEffect(of: call.call.arguments) == .read
        {
            // On which connection the client asked is its own business.
            front.history.return(
                call.operation, answer, notBefore: nil, at: turn.now.nanoseconds)
        } else if let answer {
            front.history.return(call.operation, answer, at: turn.now.nanoseconds)
        } else if case .failure(let error) = result, !isNonsense(error) {
            if error.mayHaveTakenEffect {
                front.history.returnUnknown(call.operation)
            } else {
                front.history.certainlyNotExecuted(call.operation)
            }
        } else {
            let words = call.call.arguments.map { String(decoding: $0, as: UTF8.self) }
            front.invalidReplies.reportInvalidReply(
                "\(result) to \(words.joined(separator: " ")) of client user \(number)")
            front.history.returnUnknown(call.operation)
        }
        turn.ended(isAcknowledged: answer != nil)
    }

    /// Clusters have reasons for some errors; for all others the client has given one.
    private func listen(to bytes: [UInt8]) {
        ear.append(bytes)
        while let reply = try? ear.next() {
            guard case .error(let text) = reply, KeyValueAnswer(reply) == nil else { continue }
            guard Self.errors.rejects(reply) else {
                setbacks += 1
                continue
            }
            front.wrongAnswers.report(
                "a client gives no server reason to complain",
                found: "\(text), to client user \(number)",
                expected: "errors that are the cluster's own")
        }
    }

    /// Whether no cluster may have given reason for such an error.
    private func isNonsense(_ error: ClientError) -> Bool {
        switch error {
        case .server(let message): !message.hasSuffix("not executed")
        case .protocolError: true
        case .cannotConnect, .outcomeUnknown, .notExecuted, .replyGone, .timeout, .connectionLost,
            .cancelled:
            false
        }
    }
}
