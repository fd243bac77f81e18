// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform
import Testing

@Suite(.serialized, .timeLimit(.minutes(1))) struct AppliedCommandsTests {
    private typealias Group = ServiceGroup<Counter>

    @Test func `every member delivers each executed command once, across a leader change`()
        async throws
    {
        let group = try await Group(members: 3)
        var sequences: [AppliedCommands<Counter>] = []
        for node in group.nodes { sequences.append(try await node.appliedCommands()) }
        var indexes: [LogIndex] = []
        for number in 1...6 {
            if number == 4 { _ = try? await group.nodes[0].transferLeadership() }
            for retry in 0..<2 {
                let applied = try await group.nodes[(number + retry) % 3]
                    .proposeOnce(Int64(number), token: UInt8(number))
                if retry == 0 { indexes.append(applied.index) }
            }
        }
        let session = try await group.nodes[0].openSession()
        let stamp = SessionStamp(session: session, sequence: 1, acknowledgedThrough: 0)
        for node in group.nodes { _ = try await node.propose(7, as: stamp) }
        #expect(try await group.nodes[1].propose(8).output == 36)
        for node in group.nodes { #expect(try await node.read { $0.total } == 36) }
        try await group.stopAll()

        let positions = try await sequences[0].first(.max).map(\.position)
        for sequence in sequences {
            let all = try await sequence.first(.max)
            #expect(all.map(\.command) == Array(1...8))
            #expect(all.map(\.output) == [1, 3, 6, 10, 15, 21, 28, 36])
            #expect(all.prefix(6).map(\.index) == indexes)
            #expect(all.map(\.position) == positions)
        }
    }

    @Test func `a consumer resumes inside an entry, on any member`() async throws {
        let group = try await Group(members: 3, configure: { $0.recordsCommandsFromStart = true })
        var batch = ProposalBatch()
        for command in 1...5 as ClosedRange<Int64> { batch.append(command) }
        group.nodes[0].submit(batch) { _ in }
        let head = try await group.nodes[1].appliedCommands(after: .start).first(2)
        #expect(head.map(\.position.offset) == [0, 1] && head[0].index == head[1].index)
        let tail = try await group.nodes[2].appliedCommands(after: head[1].position).first(3)
        #expect(tail.map(\.command) == [3, 4, 5] && tail.map(\.output) == [6, 10, 15])
        try await group.stopAll()
    }

    @Test func `a slow consumer does not delay the node, gets an error and resynchronizes`()
        async throws
    {
        let group = try await Group(members: 1, configure: { $0.commandHistoryBytes = 1000 })
        let node = group.nodes[0]
        let slow = try await node.appliedCommands()
        var fast = slow.makeAsyncIterator()
        for total in 1...20 as ClosedRange<Int64> {
            _ = try await node.propose(1)
            #expect(try await fast.next()?.output == total)
        }
        let error = try #require(await slow.failure)
        #expect(error.reason == .evicted && error.position == slow.position)

        let (total, commands) = try await node.readAndFollow { $0.total }
        _ = try await node.propose(5)
        #expect(try await commands.first(1).map(\.output) == [25] && total == 20)
        try await group.stopAll()
    }

    @Test func `an entry larger than the history is delivered`() async throws {
        let group = try await Group(members: 1, configure: { $0.commandHistoryBytes = 1 })
        var commands = try await group.nodes[0].appliedCommands().makeAsyncIterator()
        for total in 1...3 as ClosedRange<Int64> {
            _ = try await group.nodes[0].propose(1)
            #expect(try await commands.next()?.output == total)
        }
        try await group.stopAll()
    }

    @Test func `the state and the commands after it neither overlap nor leave a gap`() async throws
    {
        let group = try await Group(members: 1)
        let node = group.nodes[0]
        let writer = Task { while true { _ = try await node.propose(1) } }
        for _ in 0..<50 {
            let (total, commands) = try await node.readAndFollow { $0.total }
            #expect(try await commands.first(1).map(\.output) == [total + 1])
        }
        writer.cancel()
        try await group.stopAll()
    }

    @Test func `a restart resumes from the log, but not from before the snapshot`() async throws {
        let group = try await Group(members: 1)
        let before = try await group.nodes[0].propose(1).index
        #expect(await group.nodes[0].appliedCommands(after: .start).failure?.reason == .notRecorded)
        group.nodes[0].takeSnapshot()
        try await waitUntil { await group.nodes[0].status().snapshotIndex >= before }
        let commands = try await group.nodes[0].appliedCommands()
        for command in 2...4 as ClosedRange<Int64> { _ = try await group.nodes[0].propose(command) }
        let saved = try #require(try await commands.first(1).first).position
        try await group.stopAll()

        group.configure = { $0.recordsCommandsFromStart = true }
        try await group.startAll()
        let resumed = try await group.nodes[0].appliedCommands(after: saved).first(2)
        #expect(resumed.map(\.command) == [3, 4] && resumed.map(\.output) == [6, 10])
        let error = await group.nodes[0].appliedCommands(after: .start).failure
        #expect(error?.reason == .replacedBySnapshot)
        try await group.stopAll()
    }

    @Test(arguments: [false, true])
    func `recordedCommands delivers the replayed commands, and appliedCommands does not`(
        hasSnapshot: Bool
    ) async throws {
        let group = try await Group(members: 1, configure: { $0.recordsCommandsFromStart = true })
        let first = try await group.nodes[0].propose(1).index
        if hasSnapshot {
            group.nodes[0].takeSnapshot()
            try await waitUntil { await group.nodes[0].status().snapshotIndex >= first }
        }
        for command in 2...3 as ClosedRange<Int64> { _ = try await group.nodes[0].propose(command) }
        try await group.stopAll()

        try await group.startAll()
        let recorded = try await group.nodes[0].recordedCommands()
        let new = try await group.nodes[0].appliedCommands()
        _ = try await group.nodes[0].propose(4)
        try await group.stopAll()
        let expected: [Int64] = hasSnapshot ? [2, 3, 4] : [1, 2, 3, 4]
        #expect(try await recorded.first(.max).map(\.command) == expected)
        #expect((recorded.position == .start) == !hasSnapshot)
        #expect(try await new.first(.max).map(\.command) == [4])
    }

    @Test func `recordedCommands starts after unrecorded and evicted commands`() async throws {
        let group = try await Group(members: 1, configure: { $0.commandHistoryBytes = 1 })
        let node = group.nodes[0]
        _ = try await node.propose(1)
        let recorded = try await node.recordedCommands()
        _ = try await node.propose(2)
        #expect(try await recorded.first(1).map(\.command) == [2])
        _ = try await node.propose(3)
        #expect(try await node.recordedCommands().first(1).map(\.command) == [3])
        try await group.stopAll()
    }

    @Test func `cancelling the task or stopping the node ends a waiting consumer`() async throws {
        let group = try await Group(members: 1)
        let commands = try await group.nodes[0].appliedCommands()
        let (cancelled, stopped) = (
            Task { try await commands.first(2) }, Task { try await commands.first(2) }
        )
        _ = try await group.nodes[0].propose(1)
        _ = try await group.nodes[0].read { $0.total }
        cancelled.cancel()
        #expect(try await cancelled.value.count < 2)
        try await group.stopAll()
        #expect(try await stopped.value.map(\.command) == [1])
    }

    /// Pauses every command until `isOpen` is true. It cannot read back a negative output.
    private struct Gated: StateMachine, Codable {
        static let isOpen = Locked(false)
        static let hasPaused = Locked(false)
        var paused = 0
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Int { command }
        mutating func begin(_ command: Int, _: ApplyContext) -> Int? {
            paused = command
            Self.hasPaused.withLock { $0 = true }
            return nil
        }
        mutating func proceed(_ steps: Int) -> Int? { Self.isOpen.withLock { $0 } ? paused : nil }
        static func write(output: Int, to writer: inout ByteWriter) {
            if output >= 0 { writer.write(Int64(output)) }
        }
        static func readOutput(from reader: inout ByteReader) throws(DecodingFailure) -> Int {
            Int(try reader.read(Int64.self))
        }
    }

    @Test func `a paused command is delivered or reported as missing, never skipped`() async throws
    {
        let group = try await ServiceGroup<Gated>(members: 1)
        let node = group.nodes[0]
        let unrecorded = Task { try await node.propose(1) }
        try await waitUntil { Gated.hasPaused.withLock { $0 } }
        let error = try #require(await node.appliedCommands(after: .start).failure)
        Gated.isOpen.withLock { $0 = true }
        #expect(error.availableAfter == CommandPosition(endOf: try await unrecorded.value.index))

        for command in [2, -1] { _ = try await node.propose(command) }
        let next = try await node.appliedCommands(after: error.availableAfter).first(1)
        #expect(next.map(\.output) == [2])
        let failure = await node.appliedCommands(after: next[0].position).failure
        if case .undecodable = failure?.reason {} else { Issue.record("\(failure as Any)") }
        try await group.stopAll()
    }

    @Test func `a cancelled watch is not called again, and its closure is released`() async throws {
        final class Totals: Sendable { let seen = Locked<[Int64]>([]) }
        let group = try await Group(members: 1)
        let node = group.nodes[0]
        let kept = Totals()
        node.watch { counter, _ in kept.seen.withLock { $0.append(counter.total) } }
        var totals: Totals? = Totals()
        weak let released = totals
        let seen = try #require(totals).seen
        let watch = node.startWatching { [totals] counter, _ in
            totals?.seen.withLock { $0.append(counter.total) }
        }
        totals = nil
        _ = try await node.propose(1)
        watch.cancel()
        _ = try await node.propose(1)
        #expect(seen.withLock { $0.last } == 1 && kept.seen.withLock { $0.last } == 2)
        try await waitUntil { released == nil }
        try await group.stopAll()
    }

    @Test func `waitFor returns the first value, or throws when cancelled or stopped`() async throws
    {
        let group = try await Group(members: 1)
        let node = group.nodes[0]
        let waits = [2, 9, 9].map { (least: Int64) in
            Task { try await node.waitFor { $0.total >= least ? $0.total : nil } }
        }
        for _ in 0..<2 { _ = try await node.propose(1) }
        #expect(try await waits[0].value == 2)
        waits[1].cancel()
        await #expect(throws: ReadError.cancelled) { try await waits[1].value }
        try await group.stopAll()
        await #expect(throws: ReadError.stopped) { try await waits[2].value }
        await #expect(throws: ReadError.stopped) { try await node.waitFor { $0.total } }
    }
}
