// SPDX-License-Identifier: Apache-2.0

import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import Raft

@Suite(.timeLimit(.minutes(2)))
struct ReadViewTests {
    let blocker = Blocker()

    func startSlowQuery(on member: ViewedMember, interrupts: Int = 1) -> Task<[Int], any Error> {
        Task {
            try await member.node.query { view, _ in
                view.rows(after: blocker, orInterrupts: interrupts)
            }
        }
    }

    /// Returns once the state machine's thread has seen all queries that were made before.
    func waitForEarlierQueries(on member: ViewedMember) async throws {
        _ = try await member.node.query { $0.rows }
    }

    /// Starts a query before it returns, and delivers the rows or the error.
    func enqueueQuery(on member: ViewedMember) -> AsyncThrowingStream<[Int], any Error> {
        AsyncThrowingStream { results in
            _ = member.node.startQuery(.linearizable) { view, _ in
                view.rows
            } completion: {
                results.yield(with: $0)
            }
        }
    }

    @Test func `writes and other queries go on during a slow query, which keeps its state`()
        async throws
    {
        defer { blocker.release() }
        let member = try await ViewedMember()
        let slow = startSlowQuery(on: member)
        try await blocker.waitForEntries()
        for number in 2...4 {
            _ = try await member.node.propose(number)
            #expect(try await member.node.query { view, _ in view.rows } == Array(1...number))
        }
        blocker.release()
        #expect(try await slow.outcome == [1])
        #expect(member.counts.openViews == 0)
    }

    @Test func `a member that is cut off opens a view only for a stale query`() async throws {
        let group = try MachineGroup<Durable<ViewedRows>>(members: 3, Locked(ViewedRows.Probe()))
        let nodes = try await group.startAll()
        _ = try await nodes[0].propose(1, as: CommandToken([1]))
        let leader = try #require(await nodes[0].status().leader)
        let follower = try #require(nodes.first { $0.member != leader })
        #expect(try await follower.query { view, _ in view.rows } == [1])
        group.network.isolate(follower.member)
        _ = try await nodes[Int(leader.rawValue) - 1].propose(2)
        #expect(try await follower.query(.stale) { view, _ in view.rows } == [1])
        await #expect(throws: ReadError.self) {
            try await follower.query(timeout: .milliseconds(50)) { view, _ in view.rows }
        }
        for member in 1...3 { try await group.stop(member) }
    }

    @Test func `a query waits for a free view, and is refused if too many wait`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember { $0.core.waitingReads = 2 }
        var slow: [Task<[Int], any Error>] = []
        var queued: [AsyncThrowingStream<[Int], any Error>] = []
        for count in 1...2 {
            slow.append(startSlowQuery(on: member))
            try await blocker.waitForEntries(count)
        }
        for _ in 1...2 {
            queued.append(enqueueQuery(on: member))
            try await waitForEarlierQueries(on: member)
        }
        await #expect(throws: ReadError.overloaded) {
            try await member.node.query { view, _ in view.rows }
        }
        blocker.release()
        for query in slow { #expect(try await query.outcome == [1]) }
        for query in queued { #expect(try await query.first { _ in true } == [1]) }
        #expect(member.counts.mostViews == 2)
    }

    @Test func `a query that waits for a view ends at its timeout`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        for _ in 1...2 { _ = startSlowQuery(on: member) }
        try await blocker.waitForEntries(2)
        await #expect(throws: ReadError.deadlineExceeded) {
            try await member.node.query(timeout: .milliseconds(50)) { view, _ in view.rows }
        }
    }

    @Test func `a running query ends at its timeout, and its view is closed`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        await #expect(throws: ReadError.deadlineExceeded) {
            try await member.node.query(timeout: .milliseconds(50)) { view, _ in
                view.rows(after: blocker)
            }
        }
        try await waitUntil { member.counts.openViews == 0 }
    }

    @Test func `a cancelled query is interrupted until it returns`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        let slow = startSlowQuery(on: member, interrupts: 2)
        try await blocker.waitForEntries()
        slow.cancel()
        await #expect(throws: ReadError.cancelled) { try await slow.outcome }
        try await waitUntil { member.counts.openViews == 0 }
    }

    @Test func `a stop fails a query at once, and releases the state machine after its view`()
        async throws
    {
        defer { blocker.release() }
        let member = try await ViewedMember()
        let slow = startSlowQuery(on: member, interrupts: .max)
        try await blocker.waitForEntries()
        member.node.stop()
        await #expect(throws: ReadError.stopped) { try await slow.outcome }
        #expect(member.counts.viewsAtRelease == [])
        blocker.release()
        try await member.group.stop()
        #expect(member.counts.viewsAtRelease == [0])
    }

    @Test func `a state is replaced only after its views are interrupted and closed`() async throws
    {
        defer { blocker.release() }
        let member = try await ViewedMember()
        let slow = startSlowQuery(on: member)
        try await blocker.waitForEntries()
        let lane = member.node.lane
        lane.loop.perform { lane.member.couldNotApply(RaftError(.logDamaged, "a wrong state")) }
        await #expect(throws: ReadError.unavailable) { try await slow.outcome }
        try await waitUntil { (try? await member.node.query { view, _ in view.rows }) == [1] }
        #expect(member.counts.viewsAtRelease == [0])
    }

    @Test func `a view that cannot be opened fails only its query`() async throws {
        let member = try await ViewedMember()
        member.probe.withLock { $0.failsToOpenViews = true }
        for _ in 1...3 {
            await #expect(throws: RaftError.self) {
                try await member.node.query { view, _ in view.rows }
            }
        }
        member.probe.withLock { $0.failsToOpenViews = false }
        #expect(try await member.node.query { view, _ in view.rows } == [1])
    }

    @Test func `the cluster time of queries advances while no entry is applied`() async throws {
        let member = try await ViewedMember()
        func expectAdvance(_ query: () async throws -> [Int64]) async throws {
            var last = try await query()
            try await waitUntil {
                let before = exchange(&last, with: try await query())
                return last[0] == before[0] && last[1] > before[1]
            }
        }
        @Sendable func position(_ context: ReadContext) -> [Int64] {
            [Int64(context.appliedIndex.rawValue), context.now.milliseconds]
        }
        try await expectAdvance { try await member.node.query(view: { position($1) }) }
        try await expectAdvance { try await member.node.query(withContext: { position($1) }) }
        let remote = RaftQuery("time") {
            (_: ViewedMember.Machine, _: NoQueryArgument, context: ReadContext) in position(context)
        }
        try await member.serve([remote]) { client in
            try await expectAdvance { try await client.query(remote) }
        }
    }

    @Test func `a remote client's writes and queries pass its slow query`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        let slow = RaftQuery("slow", viewOf: ViewedRows.self) { view, _ in view.rows(after: blocker)
        }
        let has = RaftQuery("has", viewOf: ViewedRows.self) { (view, row: Int, _) in
            view.rows.contains(row)
        }
        try await member.serve([slow, has]) { client in
            let answer = Task { try await client.query(slow) }
            try await blocker.waitForEntries()
            try await client.propose(2)
            try await withThrowingDiscardingTaskGroup { tasks in
                for row in 1...10 {
                    tasks.addTask {
                        let isFound = try await client.query(has, row)
                        #expect(isFound == (row <= 2))
                    }
                }
            }
            blocker.release()
            #expect(try await answer.outcome == [1])
        }
    }

    @Test func `the query of a client that has disconnected is interrupted`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        let slow = RaftQuery("slow", viewOf: ViewedRows.self) { view, _ in view.rows(after: blocker)
        }
        try await member.serve([slow]) { client in
            _ = Task { try await client.query(slow) }
            try await blocker.waitForEntries()
            client.close()
            try await waitUntil { member.counts.openViews == 0 }
        }
    }

    @Test func `a remote query that its caller cancels is interrupted`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        let slow = RaftQuery("slow", viewOf: ViewedRows.self) { view, _ in view.rows(after: blocker)
        }
        try await member.serve([slow]) { client in
            let answer = Task { try await client.query(slow) }
            try await blocker.waitForEntries()
            answer.cancel()
            try await waitUntil { member.counts.openViews == 0 }
            #expect(try await client.propose(2).output == 2)
        }
    }

    @Test func `a remote query that can throw needs no argument`() async throws {
        let member = try await ViewedMember()
        let rows = RaftQuery("rows") { (state: ViewedMember.Machine) in try state.machine.rows }
        let failing = RaftQuery("failing") { (_: ViewedMember.Machine) throws -> Int in
            throw RaftError(.inputOutput, "no such table")
        }
        try await member.serve([rows, failing]) { client in
            let found = try await client.query(rows)
            #expect(found == [1])
            let error = await #expect(throws: RaftClientError.self) {
                try await client.query(failing)
            }
            #expect(error?.code == .invalidRequest)
        }
    }
}
