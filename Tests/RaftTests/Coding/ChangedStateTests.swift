// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

/// Member 3 runs a program whose state lacks a property that the others have.
@Suite(.timeLimit(.minutes(1))) struct ChangedStateTests {
    struct Old: StateMachine, Codable {
        var unused = 0
        init(_: Void) {}
        func apply(_: Int, _ context: ApplyContext) -> ClusterTime { context.now }
    }

    struct Declared: StateMachine, Codable {
        static let machineVersions: ClosedRange<MachineVersion> = 1...2
        init(_: Void) {}
        func apply(_: Int, _ context: ApplyContext) -> ClusterTime { context.now }
    }

    struct Undeclared: StateMachine, Codable {
        init(_: Void) {}
        func apply(_: Int, _ context: ApplyContext) -> ClusterTime { context.now }
    }

    /// Proposes commands until `isDone`, and returns the reported divergences.
    private func run<New: StateMachine>(
        _: New.Type, until isDone: (_ comparisons: Int, [String]) -> Bool
    ) async throws -> [String] where New.Environment == Void {
        let (network, directory) = (InMemoryNetwork(), try TemporaryDirectory())
        let reports = Locked<[String]>([])
        func node<Machine: StateMachine>(_ number: Int, _: Machine.Type) throws -> RaftNode<Machine>
        where Machine.Environment == Void {
            var configuration = NodeConfiguration(member: number, of: ["a", "b", "c"])
            configuration.segmentBytes = 256 << 10
            configuration.options.stateCheckInterval = .milliseconds(1)
            return try RaftNode(
                configuration, transport: network.makeTransport(),
                fileSystem: POSIXFileSystem(directory: "\(directory.path)/\(number)")
            ) { event in
                if case .statesDiffer = event { reports.withLock { $0.append(event.message) } }
            }
        }
        let (old, new) = (try [node(1, Old.self), node(2, Old.self)], try node(3, New.self))
        try await withThrowingTaskGroup { tasks in
            for node in old { tasks.addTask { try await node.run() } }
            tasks.addTask { try await new.run() }
            // Encoded states are compared once in 30 intervals.
            var periods: Set<Int64> = []
            try await waitUntil {
                if let time = try? await old[0].propose(0).output {
                    periods.insert(time.milliseconds / 30)
                }
                return isDone(periods.count, reports.withLock { $0 })
            }
            tasks.cancelAll()
            try await tasks.waitForAll()
        }
        return withExtendedLifetime(directory) { reports.withLock { $0 } }
    }

    @Test func `with a new machine version, no member reports a divergence`() async throws {
        #expect(try await run(Declared.self) { comparisons, _ in comparisons > 20 } == [])
    }

    @Test func `without one, the reports name the cause and the rebuilds end`() async throws {
        let reports = try await run(Undeclared.self) {
            $1.count { $0.contains("did not help") } >= 3
        }
        #expect(reports.count { $0.contains("rebuilding it") } == 2)
        #expect(reports.allSatisfy { $0.contains("property of the state") })
    }
}
