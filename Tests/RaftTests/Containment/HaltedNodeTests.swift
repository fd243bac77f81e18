// SPDX-License-Identifier: Apache-2.0

import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import Raft

@Suite(.timeLimit(.minutes(2))) struct `Containment: a halted node` {
    private struct Sum: StateMachine, Codable {
        var total = 0
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Int {
            total += command
            return total
        }
    }

    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func run<Value: Sendable>(
        _ body: @escaping @Sendable (RaftNode<Sum>) async throws -> Value
    ) async throws -> Value {
        try await RaftNode<Sum>.with(
            NodeConfiguration(member: 1, of: ["a"]), transport: InMemoryNetwork().makeTransport(),
            fileSystem: POSIXFileSystem(directory: directory.path), body)
    }

    /// Writes what the signal handler leaves after a trap in the replay of an entry.
    private func recordTrap(at index: LogIndex) throws {
        let words = [RunEnd.Kind.trapped.rawValue, index.rawValue, 0, 100, index.rawValue - 1]
        var writer = ByteWriter()
        for word in words + [~words.reduce(0, +)] { writer.write(word) }
        let files = POSIXFileSystem(directory: directory.path)
        let file = try files.open(CrashFile.path, .update)
        defer { files.close(file) }
        try files.write(file, at: 0, writer.bytes)
    }

    @Test func `it serves its status and stale reads, and goes on after a skip`() async throws {
        let index = try await run { node in
            _ = try await node.propose(1)
            let index = try await node.propose(10).index
            _ = try await node.propose(100)
            return index
        }
        try recordTrap(at: index)
        try await run { _ in }
        try recordTrap(at: index)
        try await run { node in
            let service = try ClientService(node, listen: "127.0.0.1:0", secret: nil)
            async let _ = service.run()
            #expect(try await RaftClient<Sum>([service.address]).status().haltedAt == index)
            #expect(try await node.read(.stale) { $0.total } == 1)
            await #expect(throws: SkipError.notHalted) {
                try await node.skipCommand(at: CommandPosition(index: index, offset: 1))
            }
            try await node.skipCommand(at: CommandPosition(index: index, offset: 0))
            #expect(try await node.read { $0.total } == 101)
            await #expect(throws: ProposalError.rejected(.malformed)) { try await node.propose(10) }
        }
        #expect(try await run { try await $0.read { $0.total } } == 101)
    }
}
