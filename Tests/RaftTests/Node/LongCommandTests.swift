// SPDX-License-Identifier: Apache-2.0

import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import Raft

/// A machine that has not finished a command before a test says so; half of what it adds shows at once.
private struct Ponderer: StateMachine {
    final class Pace: Sendable {
        let mayFinish = Locked(false)
        /// An element for every slice.
        let slices = AsyncStream<Void>.makeStream()
    }

    private let pace: Pace
    var total: Int64 = 0
    private var missing: Int64 = 0

    init(_ pace: Pace) { self.pace = pace }
    init(restoring reader: inout ByteReader, _ pace: Pace) throws(DecodingFailure) {
        self.pace = pace
        total = try reader.read()
    }

    mutating func apply(_ command: Int64, _: ApplyContext) -> Int64 {
        total += command
        return total
    }

    mutating func begin(_ command: Int64, _ context: ApplyContext) -> Int64? {
        guard command > 1 else { return apply(command, context) }
        total += command / 2
        missing = command - command / 2
        return nil
    }

    mutating func proceed(_: Int) -> Int64? {
        pace.slices.continuation.yield()
        guard pace.mayFinish.withLock({ $0 }) else { return nil }
        total += missing
        return total
    }

    static func write(_ capture: Ponderer, to writer: inout ByteWriter) {
        writer.write(capture.total)
    }

    var stateHash: UInt64? { UInt64(bitPattern: total) }
}

/// Commands that a machine carries out in slices.
@Suite(.timeLimit(.minutes(1))) struct `Long commands` {
    @Test func `what looks at the state waits for the end of a command, and the member goes on`()
        async throws
    {
        let directory = try TemporaryDirectory()
        let peer = Peer(id: try #require(MemberID(1)), address: "only")
        let pace = Ponderer.Pace()
        let ready = AsyncStream<Void>.makeStream()
        let node = try RaftNode<Ponderer>(
            NodeConfiguration(member: peer.id, initialMembers: [peer]), environment: pace,
            transport: InMemoryNetwork().makeTransport(),
            fileSystem: POSIXFileSystem(directory: directory.path)
        ) { event in
            if case .ready = event { ready.continuation.finish() }
        }
        async let life: Void = node.run()
        for await _ in ready.stream {}
        #expect(try await node.propose(1).output == 1)

        async let command = node.propose(10)
        var slices = pace.slices.stream.makeAsyncIterator()
        await slices.next()
        async let next = node.propose(1)
        async let fresh = node.read { $0.total }
        async let stale = node.read(.stale) { $0.total }
        async let status = node.status()
        // The loop still turns: it takes a call in, and takes it back.
        let impatient = Task { try await node.read { $0.total } }
        impatient.cancel()
        await #expect(throws: ReadError.cancelled) { try await impatient.value }
        await slices.next()

        pace.mayFinish.withLock { $0 = true }
        let applied = try await command
        #expect(applied.output == 11)
        #expect(try await next.output == 12)
        #expect([11, 12].contains(try await fresh))
        #expect([11, 12].contains(try await stale))
        let seen = await status
        #expect(seen.appliedIndex >= applied.index)
        #expect(seen.stateHash != nil)
        node.stop()
        try await life
    }

    @Test func `not even a stale read is let in between two slices`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let before = leader.replica.read(1, .stale, at: leader.now)
        leader.replica.holdReads()
        let between = leader.replica.read(2, .stale, at: leader.now)
        #expect(before == .readable && between == .waits)
    }

    @Test(arguments: [true, false])
    func `the outcome is called unknown in time, but not while it is being worked out`(
        isCommitted: Bool
    ) throws {
        var leader = try HearingReplica.started(isLeader: true)
        var batch = ProposalBatch()
        batch.append(Int64(1))
        _ = leader.replica.propose(batch, at: leader.now)
        leader.pass(.milliseconds(1))
        if isCommitted {
            let accepted = AppendAccepted(term: Term(1), match: leader.replica.core.logEnd.index)
            try leader.hear(.promise(.appendAccepted(accepted)))
        }
        let committed = leader.replica.takeCommitted(maximumBytes: .max)
        #expect(committed.map(\.kind) == (isCommitted ? [.termStart, .commands] : [.termStart]))
        leader.replica.applied(committed[0], own: nil, deadline: nil, at: leader.now)
        leader.pass(ReplicaOptions().proposalTimeout)
        #expect(leader.unknown == (isCommitted ? [] : [1..<2]))
    }

    @Test func `a start need not do again what has taken long: there is a snapshot by then`() throws
    {
        var leader = try HearingReplica.started(isLeader: true)
        for entry in leader.replica.takeCommitted(maximumBytes: .max) {
            leader.replica.applied(entry, own: nil, deadline: nil, at: leader.now)
        }
        func isDue() -> Bool {
            if case .begin = leader.replica.snapshotNeed() { true } else { false }
        }
        leader.replica.hasApplied(for: .seconds(9))
        #expect(!isDue())
        leader.replica.hasApplied(for: .seconds(1))
        #expect(isDue())
        leader.replica.addToSnapshot(CapturedPart(isFirst: true, bytes: { [] }, progress: .more))
        leader.replica.addToSnapshot(CapturedPart(isFirst: false, bytes: { [] }, progress: .done))
        #expect(!isDue())
    }
}
