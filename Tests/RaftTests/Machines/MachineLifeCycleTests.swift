// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import Raft

/// Keeps its rows outside the instance, as in a database.
private struct External: StateMachine {
    let rows: Locked<[Int]>
    init(_ rows: Locked<[Int]>) {
        self.rows = rows
        rows.withLock { $0 = [] }
    }
    init(restoring reader: inout ByteReader, _ rows: Locked<[Int]>) throws(DecodingFailure) {
        let saved: [Int] = try reader.decode()
        self.rows = rows
        rows.withLock { $0 = saved }
    }
    func apply(_ command: Int, _: ApplyContext) -> Int {
        rows.withLock { $0.append(command) }
        return command
    }
    func capture() -> [Int] { rows.withLock { $0 } }
}

private struct SkipsByIndex: StateMachine, Codable {
    var (count, last) = (0, LogIndex.zero)
    init(_: Void) {}
    mutating func apply(_: Int, _ context: ApplyContext) -> Int {
        if exchange(&last, with: context.index) < context.index { count += 1 }
        return count
    }
}

private struct Positions: StateMachine, Codable {
    init(_: Void) {}
    func apply(_: Int64, _ context: ApplyContext) -> CommandPosition { context.position }
}

@Suite(.timeLimit(.minutes(2)))
struct MachineLifeCycleTests {
    @Test func `neither shipping nor a second node creates another instance`() async throws {
        let rows = Locked<[Int]>([])
        let group = try MachineGroup<External>(rows)
        let node = try group.start()
        let index = try await node.propose(7).index
        #expect(try await node.ship(.snapshot(notAfter: .zero)).index >= index)
        let second = try group.make()
        second.watch { _, _ in }
        await #expect(throws: RaftError.self) { try await second.run() }
        #expect(rows.withLock { $0 } == [7])
    }

    @Test func `the commands of an entry have their own positions`() async throws {
        let group = try MachineGroup<Positions>(())
        let node = try group.start()
        var batch = ProposalBatch()
        for _ in 0..<3 { batch.append(Int64(0)) }
        let results = await withCheckedContinuation { done in
            node.submit(batch) { done.resume(returning: $0) }
        }
        #expect(try results.map { try $0.result.get().output.offset } == [0, 1, 2])
        try await group.stop()
    }

    @Test func `the checks find shared state and skipping by index`() {
        let shared = Conformance.failure(of: External.self, environment: Locked([]), commands: 20) {
            _ in 1
        }
        #expect(shared?.diagnosis?.fix.contains("DurableStateMachine") == true)
        let skipping = Conformance.failure(of: SkipsByIndex.self, commands: 20) { _ in 1 }
        #expect(skipping?.diagnosis?.fix.contains("ApplyContext.position") == true)
        var simulation = Simulation<SkipsByIndex>(seed: 1, members: 1)
        simulation.clients(1) { _ in .propose(1) }
        #expect(simulation.run(for: .seconds(1)).failure == skipping)
    }

    @Test(.slow) func `the file system in memory conforms`() {
        #expect(Conformance.failure(of: InMemoryFileSystem()) == nil)
    }

    @Test func `a node restarts on a file system in memory`() async throws {
        let (group, files) = (try MachineGroup<Counter>(()), InMemoryFileSystem())
        for total: Int64 in 1...3 {
            let node = try group.start(on: files)
            #expect(try await node.propose(1).output == total)
            if total == 2 { try await node.awaitSnapshot() }
            try await group.stop()
        }
    }

    @Test func `leader work waits for a promotion and ends with the primary's role`() async throws {
        let group = try MachineGroup<Counter>(())
        let node = try group.start()
        let steps = Locked<[String]>([])
        try await node.becomeStandby()
        Task {
            await node.whileLeader { _ in
                let isStandby = try await node.standbyState().isStandby
                steps.withLock { $0.append(isStandby ? "standby" : "primary") }
                for await _ in node.roles {}
                steps.withLock { $0.append("cancelled") }
            }
        }
        try await node.awaitSnapshot()
        try await node.promote()
        try await waitUntil { steps.withLock { !$0.isEmpty } }
        try await node.becomeStandby()
        try await waitUntil { steps.withLock { $0.count == 2 } }
        #expect(steps.withLock { $0 } == ["primary", "cancelled"])
        try await group.stop()
    }

    @Test func `events have log levels`() {
        #expect(NodeEvent.ready.logLevel < NodeEvent.diskFull.logLevel)
        #expect(
            NodeEvent.LogLevel.allCases.reversed().sorted() == [.debug, .info, .warning, .error])
    }
}
