// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

/// Whole nodes whose logs don't grow for ever, on real files.
@Suite(.serialized, .timeLimit(.minutes(1))) struct NodeSnapshotTests {
    private static let logBytes = 64 << 10

    private func group(members: Int) throws -> TestGroup {
        var group = try TestGroup(members: members)
        group.snapshotLogBytes = Self.logBytes
        return group
    }

    /// Has many times as much written as the log may hold, and waits until it has been forgotten.
    /// - Returns: The total afterwards.
    private func fill(_ node: RaftNode<Counter>) async throws -> Int64 {
        var total: Int64 = 0
        var snapshots: Set<LogIndex> = []
        for round in 0... {
            var batch = ProposalBatch()
            for _ in 0..<1000 { batch.append(Int64(1)) }
            let results = AsyncStream<[ProposalResult<Int64>]>.makeStream()
            node.submit(batch) { results.continuation.yield($0) }
            var count = 0
            for await part in results.stream {
                count += part.count
                total = try part.last?.result.get().output ?? total
                if count == 1000 { break }
            }
            // The log is kept from the snapshot before the newest on, and longer for a member that was heard of late.
            snapshots.insert(await node.status().snapshotIndex)
            if round > 60, snapshots.count > 10 { return total }
        }
        return total
    }

    private func files(of peer: Peer, _ group: TestGroup, in name: String) throws -> [String] {
        try Files.list("\(group.directory.path)/\(peer.id)/\(name)").sorted()
    }

    @Test(.slow) func `a log is bounded, and a start goes on from the newest snapshot`()
        async throws
    {
        let group = try group(members: 1)
        var running = try await group.start(group.peers[0])
        var total = try await fill(running.node)
        for _ in 0..<3 {
            try await running.stop()
            let states = try files(of: group.peers[0], group, in: "snapshots")
            #expect(states.filter { $0.hasSuffix(".state") }.count == 2)
            #expect(try files(of: group.peers[0], group, in: "wal").first != "0000000000000001.log")
            running = try await group.start(group.peers[0])
            #expect(await running.node.status().snapshotIndex > .zero)
            #expect(try await running.node.read { $0.total } == total)
            total = try await fill(running.node)
        }
        try await running.stop()
    }

    @Test func `a snapshot can be asked for, however short the log is`() async throws {
        let group = try TestGroup(members: 1)
        let running = try await group.start(group.peers[0])
        let index = try await running.node.propose(5).index
        running.node.takeSnapshot()
        try await waitUntil { await running.node.status().snapshotIndex >= index }
        let taken = await running.node.status().snapshotIndex
        for (offset, count, isEmpty) in [(0, Int.max, false), (0, -1, true), (-1, 9, true)] {
            let bytes = await withCheckedContinuation { done in
                running.node.readSnapshot(at: taken, from: offset, count: count) {
                    done.resume(returning: $0)
                }
            }
            #expect(bytes?.isEmpty == isEmpty)
        }
        try await running.stop()
        let again = try await group.start(group.peers[0])
        #expect(try await again.node.read { $0.total } == 5)
        try await again.stop()
    }

    @Test(.slow) func `a damaged snapshot costs nothing: the log follows the one before it, too`()
        async throws
    {
        let group = try group(members: 1)
        let running = try await group.start(group.peers[0])
        let total = try await fill(running.node)
        try await running.stop()
        let newest = try #require(
            try files(of: group.peers[0], group, in: "snapshots").last { $0.hasSuffix(".state") })
        let disk = POSIXFileSystem(directory: "\(group.directory.path)/\(group.peers[0].id)")
        let file = try disk.open("snapshots/\(newest)", .update)
        try disk.write(file, at: 60, [0xFF])
        disk.close(file)
        let troubles = Locked<[String]>([])
        let again = try await group.start(group.peers[0]) { event in
            if case .diskTrouble(let text) = event { troubles.withLock { $0.append(text) } }
        }
        #expect(try await again.node.read { $0.total } == total)
        #expect(troubles.withLock { $0 }.contains { $0.contains(newest) })
        try await again.stop()
    }

    @Test(.slow)
    func `a member that was away for longer than the log reaches back is sent a snapshot`()
        async throws
    {
        let group = try group(members: 3)
        let first = try await group.startAll()
        try await first[2].stop()
        let total = try await fill(first[0].node)
        let installed = Locked(false)
        let last = try await group.start(group.peers[2]) { event in
            if case .snapshotInstalled = event { installed.withLock { $0 = true } }
        }
        #expect(try await last.node.read { $0.total } == total)
        #expect(installed.withLock { $0 })
        #expect(try await last.node.propose(5).output == total + 5)
        for running in first[..<2] + [last] { try await running.stop() }
    }
    @Test(.slow) func `who watches a member that is sent a snapshot sees a gap in the indexes`()
        async throws
    {
        let group = try group(members: 3)
        let nodes = try await group.startAll()
        let indexes = Locked<[UInt64]>([])
        nodes[2].node.watch { _, context in
            indexes.withLock { $0.append(context.appliedIndex.rawValue) }
        }
        let commands = try await nodes[2].node.appliedCommands()
        group.network.isolate(group.peers[2].id)
        let total = try await fill(nodes[0].node)
        group.network.heal()
        try await waitUntil { (try? await nodes[2].node.read { $0.total }) == total }
        let seen = indexes.withLock { $0 }
        #expect(zip(seen, seen.dropFirst()).contains { $1 > $0 + 1 })
        #expect(await commands.failure?.reason == .replacedBySnapshot)
        let resumed = try await nodes[2].node.readAndFollow { $0.total }
        _ = try await nodes[0].node.propose(5)
        #expect(try await resumed.commands.first(1).map(\.output) == [resumed.value + 5])
        for running in nodes { try await running.stop() }
    }
}
