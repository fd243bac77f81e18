// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftNumerics
import Testing

@testable import KVStateMachine

/// Three data groups at one time, and a coordinator for them. The keys `b`, `c` and `a` are in groups 1, 2 and 3.
final class TransactionBench {
    var now: Int64 = 2_000_000
    var owners = SlotOwners(1)
    /// How far each group's clock is ahead of ``now``.
    private var offsets: [Int64] = [0, 0, 0]
    /// False to coordinate as before machine version 16.
    var hasRemoteCalls = true
    /// The number of `decide` steps so far.
    var decisionCount = 0
    private var groups: [GroupBench] = []
    private var lastID: UInt64 = 0

    init(_ disturbance: GroupBench.Disturbance = .restore, isCold: Bool = false) throws {
        for (number, slots) in zip(
            GroupNumber(1)..., [0...5460, 5461...10922, 10923...16383] as [SlotRange])
        {
            let group = GroupBench(follower: isCold ? StoreBench(on: ValueDisk()) : StoreBench())
            let handover = Handover(
                source: .directory, slots: slots, time: 0, revision: 0, logIndex: 1)
            let steps: [MoveStep] = [
                .initialize(group: number, secret: 0), .copy(id: 2, chunk: 0),
                .verify(id: 2, chunks: 1, digest: 0), .own(id: 2, handover),
            ]
            for step in steps { try group.require(KVCommand(step)) }
            group.disturbance = disturbance
            groups.append(group)
            owners.assign(slots, to: number, epoch: 2)
        }
    }

    /// A group, whose next entry has the time ``now``.
    subscript(number: GroupNumber) -> GroupBench {
        groups[Int(number) - 1].leader.now = now + offsets[Int(number) - 1] - GroupBench.interval
        return groups[Int(number) - 1]
    }

    subscript(key: String) -> GroupBench { self[owners[key.slot].group] }

    /// Moves the clocks of the groups ahead, and logs that as their leaders do.
    func setClocks(ahead offsets: [Int64]) throws {
        self.offsets = offsets
        for (number, offset) in zip(GroupNumber(1)..., offsets) {
            try self[number].require(ClockSetting(lead: offset, offset: offset).command)
        }
    }

    var loggedBytes: Int { groups.flatMap(\.log).reduce(0) { $0 + $1.byteCount } }

    var hasOpenTransactions: Bool {
        groups.contains { $0.leader.store.transactions?.hasOpenTransactions == true }
    }

    func check() { for group in groups { group.check() } }

    /// Runs a command for one key in its group.
    @discardableResult
    func one(_ line: String, _ arguments: [UInt8]...) throws -> KVReply {
        let words = line.words + arguments
        return try self[owners[KeySlot.of(words[1])].group].run(KVCommand(words))
    }

    func attempt(
        _ command: KVCommand, as identity: RetryIdentity = .none,
        _ hints: TransactionPlan.Hints = .init()
    ) throws -> Attempt {
        lastID += 100
        var hints = hints
        (hints.hasRemoteCalls, hints.isRecorded) = (hasRemoteCalls, identity.isSome)
        return Attempt(
            bench: self, plan: try TransactionPlan(command, owners, hints), owners: owners,
            id: TransactionID(time: lastID, nonce: hasRemoteCalls ? lastID : 0), identity: identity)
    }

    /// Takes all steps of a command, and repeats attempts that need more.
    @discardableResult
    func run(_ command: KVCommand, as identity: RetryIdentity = .none) throws -> KVReply {
        var hints = TransactionPlan.Hints()
        if let choice = KeyChoice(command), !choice.isRead { hints.survey = try survey(choice) }
        for _ in 0..<20 {
            var attempt = try attempt(command, as: identity, hints)
            var reply = try attempt.prepare() ?? attempt.combineReads() ?? attempt.decide()
            while attempt.beginRound(after: reply) {
                reply = try attempt.prepare() ?? attempt.decide()
            }
            if case .decided = StepOutcome(reply) { return try attempt.complete() }
            for index in attempt.plan.parts.indices { try attempt.abort(index) }
            switch StepOutcome(reply) {
            case .ended(let reply): return reply
            case .needsKey(let key): hints.undeclaredKeys.append(key)
            case .needsValue(let key): hints.wholeKeys.append(key)
            default: return reply
            }
        }
        throw KVError("too many attempts")
    }

    func survey(_ choice: KeyChoice) throws -> [KVReply] {
        let plan = try TransactionPlan(choice.survey(), owners)
        for part in plan.parts { self[part.group].leader.pass(GroupBench.interval) }
        return plan.layout.merge(plan.parts.map { self[$0.group].leader.store.answer($0.commands) })
            .elements
    }

    struct Attempt {
        let bench: TransactionBench
        var plan: TransactionPlan
        let owners: SlotOwners
        var id: TransactionID
        let identity: RetryIdentity
        var participants: [TransactionStep.Participant] = []
        var commits: [TransactionStep.Commit] = []
        var ownReply = KVReply.null

        @discardableResult
        func send(_ step: TransactionStep, to index: Int) throws -> KVReply {
            let part = plan.parts[index]
            return try bench[part.group].apply(
                KVCommand(step).routed(SlotRoute(slot: part.slot, epoch: owners[part.slot].epoch)))
        }

        /// - Returns: The first refusal.
        @discardableResult
        mutating func prepare() throws -> KVReply? {
            for index in plan.parts.indices.dropFirst() {
                let reply = try send(plan.prepare(index, id, waits: false), to: index)
                guard case .prepared(let participant) = StepOutcome(reply) else { return reply }
                participants.append(participant)
            }
            return nil
        }

        @discardableResult
        mutating func decide() throws -> KVReply {
            bench.decisionCount += 1
            let reply = try send(plan.decide(id, waits: false, participants, as: identity), to: 0)
            if case .decided(let found, let own) = StepOutcome(reply) {
                (commits, ownReply) = (found, own)
            }
            return reply
        }

        @discardableResult
        func commit() throws -> [KVReply?] {
            try commits.map { commit in
                let reply = try bench[bench.owners[commit.slot].group].apply(
                    KVCommand(TransactionStep.commit(commit)))
                guard case .committed(let reply) = StepOutcome(reply) else {
                    throw KVError("not committed: \(reply)")
                }
                return reply
            }
        }

        /// - Returns: False unless the home has asked for another round.
        mutating func beginRound(after reply: KVReply) -> Bool {
            guard case .needsRound(let round) = StepOutcome(reply) else { return false }
            plan.begin(round)
            (id, participants) = (id.next, [])
            return true
        }

        /// - Returns: The refusal, if there is one.
        mutating func combineReads() throws -> KVReply? {
            var reads = plan.combinedReads
            if !reads.isEmpty { try send(plan.prepare(0, id, waits: false), to: 0) }
            while !reads.isEmpty {
                switch reads.take(
                    reads.requests.map {
                        bench[plan.parts[$0.part].group].leader.store.answer($0.command)
                    })
                {
                case .needsRequests: continue
                case .outdated: return .redirect
                case .refused(let error): return .error(error)
                case .done(let replies):
                    plan.layout.combined = replies
                    return nil
                }
            }
            return nil
        }

        /// Commits and finishes.
        @discardableResult
        func complete() throws -> KVReply {
            let replies = try commit()
            try bench[plan.parts[0].group].require(
                KVCommand(TransactionStep.finishing(id, replies)))
            return plan.layout.merge([ownReply] + replies.compactMap(\.self))
        }

        @discardableResult
        func abort(_ index: Int) throws -> KVReply {
            try bench[plan.parts[index].group].apply(
                KVCommand(TransactionStep.abort(id, slot: plan.parts[index].slot)))
        }
    }
}

extension KVCommand {
    static func line(_ line: String) throws -> KVCommand { try KVCommand(line.words) }

    static func multi(_ lines: String..., watching watched: [(String, UInt64)] = []) throws
        -> KVCommand
    {
        var transaction = Transaction()
        for (key, revision) in watched {
            key.bytes.withUnsafeBytes { transaction.watch($0, in: 0, revision: revision) }
        }
        for command in try lines.map(line) { transaction.append(command.id, command.encoded) }
        return KVCommand(transaction)
    }

    static func script(_ text: String, keys: String) throws -> KVCommand {
        try KVCommand(["EVAL".bytes, text.bytes, "\(keys.words.count)".bytes] + keys.words)
    }
}
