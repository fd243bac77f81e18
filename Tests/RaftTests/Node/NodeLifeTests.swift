// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import Testing

/// What running a node is like for a program that does nothing else.
@Suite(.serialized, .timeLimit(.minutes(1))) struct NodeLifeTests {
    struct Sum: StateMachine, Codable {
        var total = 0
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Int {
            total += command
            return total
        }
    }

    private let directory: TemporaryDirectory
    private let network = InMemoryNetwork()

    init() throws { directory = try TemporaryDirectory() }

    private func with<Success: Sendable>(
        _ body: @escaping @Sendable (RaftNode<Sum>) async throws -> Success
    ) async throws -> Success {
        try await RaftNode<Sum>.with(
            NodeConfiguration(member: 1, of: ["here"]), transport: network.makeTransport(),
            fileSystem: POSIXFileSystem(directory: directory.path), body)
    }

    @Test func `a node runs for as long as it is used, and its state stays`() async throws {
        #expect(try await with { try await $0.propose(41).output } == 41)
        #expect(try await with { try await $0.propose(1).output } == 42)
        #expect(try await with { try await $0.read { $0.total } } == 42)
    }

    @Test func `who uses a node is told why it could not start`() async throws {
        try await with { _ in
            let failure = await #expect(throws: RaftError.self) {
                try await with { _ in Issue.record("there is no node to use") }
            }
            #expect(failure?.code == .directoryLocked)
        }
    }

    @Test func `who uses a node is cancelled when it ends`() async throws {
        await #expect(throws: CancellationError.self) {
            try await with { node in
                node.stop()
                for await _ in AsyncStream<Never>.makeStream().stream {}
                try Task.checkCancellation()
            }
        }
    }

    @Test func `roles are told as they are and as they change, until the node ends`() async throws {
        let roles = try await with { node in
            let first = await node.roles.first { $0.role == .leader }
            #expect(first?.leader == node.member)
            return node.roles
        }
        var count = 0
        for await state in roles {
            count += 1
            #expect(state.term > .zero)
        }
        #expect(count > 0)
    }

    @Test func `a node tells how long things take as plain values`() async throws {
        try await with { node in
            for number in 1...10 { _ = try await node.propose(number) }
            let status = await node.status()
            #expect(status.proposalTimes.count > 0 && status.logWriteTimes.count > 0)
            #expect(status.waitingBytes == 0)
        }
    }

    @Test func `times are those of the standard library`() {
        let time = ClusterTime(milliseconds: 1000)
        #expect(time + .seconds(2) == ClusterTime(milliseconds: 3000))
        #expect(time + .seconds(2) - time == .seconds(2))
        #expect(time + .milliseconds(-1500) == ClusterTime(milliseconds: -500))
        #expect(time + .seconds(Int64.max) == ClusterTime(milliseconds: .max))
        #expect(time + .seconds(Int64.max) * 2 == ClusterTime(milliseconds: .max))
        #expect(Interval(Duration.seconds(Int64.max) * 2) == Interval(nanoseconds: .max))
        #expect(Interval(.milliseconds(1500)) == .milliseconds(1500))
        #expect(Interval(.seconds(-1)) == .seconds(0))
    }
}
