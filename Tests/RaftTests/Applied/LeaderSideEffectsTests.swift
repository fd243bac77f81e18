// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

/// The recipe of the article "Side effects on the leader".
@Suite(.serialized, .timeLimit(.minutes(1))) struct LeaderSideEffectsTests {
    private struct Shop: StateMachine, Codable {
        enum Command: Codable {
            case order(String)
            case sent(Int)
        }
        struct Email: Codable { var id: Int, text: String }
        var outbox: [Email] = []
        var lastID = 0
        init(_: Void) {}
        mutating func apply(_ command: Command, _: ApplyContext) -> Int {
            switch command {
            case .order(let item):
                lastID += 1
                outbox.append(Email(id: lastID, text: item))
            case .sent(let id): outbox.removeAll { $0.id == id }
            }
            return lastID
        }
    }

    private struct Unreachable: Error {}

    /// An idempotent receiver that fences by term, and the faults that a test injects into it.
    private struct Receiver {
        var attempts: [(id: Int, member: MemberID, term: Term)] = []
        var delivered: [String] = []
        var keys: Set<Int> = []
        var highestTerm = Term.zero
        /// While true, a sender gets no reply and waits until it is cancelled.
        var withholdsReplies = false
        var failuresLeft = 0
        var reportedErrors = 0
        var cancellations = 0

        /// Returns whether the sender gets a reply.
        mutating func receive(_ email: Shop.Email, _ member: MemberID, _ term: Term) throws -> Bool
        {
            attempts.append((email.id, member, term))
            failuresLeft -= 1
            guard failuresLeft < 0, term >= highestTerm else { throw Unreachable() }
            highestTerm = term
            if keys.insert(email.id).inserted { delivered.append(email.text) }
            return !withholdsReplies
        }
    }

    private let receiver = Locked(Receiver())
    private var seen: Receiver { receiver.withLock { $0 } }

    private func startShop(members: UInt64) async throws -> ServiceGroup<Shop> {
        try await ServiceGroup<Shop>(
            members: members,
            service: { [receiver] node in
                await node.whileLeader(
                    retryDelay: .milliseconds(1),
                    onError: { error in
                        if error is Unreachable { receiver.withLock { $0.reportedErrors += 1 } }
                    }
                ) { term in
                    defer { if Task.isCancelled { receiver.withLock { $0.cancellations += 1 } } }
                    while true {
                        let email = try await node.waitFor { $0.outbox.first }
                        if try !receiver.withLock({ try $0.receive(email, node.member, term) }) {
                            try await waitForCancellation()
                        }
                        _ = try await node.propose(.sent(email.id))
                    }
                }
            })
    }

    /// Has an order delivered while its sender never learns of that.
    private func orderWithoutReply(_ node: RaftNode<Shop>) async throws {
        receiver.withLock { $0.withholdsReplies = true }
        try await node.proposeOnce(.order("tea"), token: 1)
        try await waitUntil { seen.delivered == ["tea"] }
        receiver.withLock { $0.withholdsReplies = false }
    }

    private func drain(_ node: RaftNode<Shop>, through id: Int) async throws {
        _ = try await node.waitFor { $0.lastID == id && $0.outbox.isEmpty ? true : nil }
    }

    @Test func `a new leader repeats the effect that an isolated leader did not acknowledge`()
        async throws
    {
        let group = try await startShop(members: 3)
        try await orderWithoutReply(group.nodes[0])
        let first = try #require(seen.attempts.last)
        let cancellations = seen.cancellations
        group.network.isolate(first.member)
        let other = try #require(group.nodes.first { $0.member != first.member })
        try await drain(other, through: 1)
        try await other.proposeOnce(.order("milk"), token: 2)
        try await drain(other, through: 2)
        try await waitUntil { seen.cancellations > cancellations }

        #expect(seen.delivered == ["tea", "milk"])
        #expect(seen.attempts.contains { $0.id == 1 && $0.term > first.term })
        #expect(seen.attempts.allSatisfy { $0.term != first.term || $0.member == first.member })
        group.network.heal()
        try await group.stopAll()
    }

    @Test func `a restart repeats unacknowledged effects, and replay repeats no others`()
        async throws
    {
        let group = try await startShop(members: 1)
        try await orderWithoutReply(group.nodes[0])
        for (id, item) in [(2, "milk"), (3, "rice")] {
            try await group.stopAll()
            try await group.startAll()
            _ = try await group.nodes[0].propose(.order(item))
            try await drain(group.nodes[0], through: id)
        }
        #expect(seen.attempts.map(\.id) == [1, 1, 2, 3])
        #expect(seen.delivered == ["tea", "milk", "rice"])
        try await group.stopAll()
    }

    @Test func `every effect is delivered in order while leaders stop and restart`() async throws {
        let group = try await startShop(members: 3)
        for id in 1...4 {
            try await group.nodes[id % 3].proposeOnce(.order("\(id)"), token: UInt8(id))
            try await waitUntil { seen.keys.contains(id) }
            let leader = Int(try #require(seen.attempts.last).member.rawValue) - 1
            try await group.stop(leader)
            try await group.start(leader)
        }
        try await drain(group.nodes[0], through: 4)
        #expect(seen.delivered == ["1", "2", "3", "4"])
        #expect(Set(seen.attempts.map(\.term)).count > 1)
        try await group.stopAll()
    }

    @Test func `a failed effect is reported and retried in the same term`() async throws {
        receiver.withLock { $0.failuresLeft = 2 }
        let group = try await startShop(members: 1)
        _ = try await group.nodes[0].propose(.order("tea"))
        try await drain(group.nodes[0], through: 1)
        #expect(seen.reportedErrors == 2 && seen.delivered == ["tea"])
        #expect(seen.attempts.count == 3 && Set(seen.attempts.map(\.term)).count == 1)
        try await group.stopAll()
    }

    @Test func `cancelling whileLeader cancels the work and waits for it`() async throws {
        let group = try await ServiceGroup<Counter>(members: 1)
        let (node, steps) = (group.nodes[0], Locked<[String]>([]))
        let task = Task {
            await node.whileLeader { _ in
                steps.withLock { $0.append("started") }
                defer { steps.withLock { $0.append("ended") } }
                try await waitForCancellation()
            }
        }
        try await waitUntil { steps.withLock { !$0.isEmpty } }
        task.cancel()
        await task.value
        #expect(steps.withLock { $0 } == ["started", "ended"])
        try await group.stopAll()
    }
}

/// Suspends until the task is cancelled, and then throws.
private func waitForCancellation() async throws {
    let (stream, continuation) = AsyncStream<Void>.makeStream()
    for await _ in stream {}
    continuation.finish()
    throw CancellationError()
}
