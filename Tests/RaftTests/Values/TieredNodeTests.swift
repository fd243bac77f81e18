// SPDX-License-Identifier: Apache-2.0

import BlobStore
import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import Raft

/// A running member of a blob store.
private struct BlobNode {
    let node: RaftNode<BlobStore>
    let files: POSIXFileSystem
    let events: Locked<[NodeEvent]>
    private let task: Task<Void, any Error>

    static let ids: Range<UInt64> = 0..<8
    static let blobBytes = 1000
    static let totalBytes = ids.count * blobBytes

    init(_ position: Int, of group: TestGroup, _ budget: MemoryBudget?) throws {
        let member = group.peers[position].id
        var configuration = NodeConfiguration(member: member, initialMembers: group.peers)
        configuration.memoryBudget = budget
        configuration.segmentBytes = 64 << 10
        configuration.options.windowBytes = 64 << 10
        configuration.options.core.setElectionTimeout(.milliseconds(150))
        let events = Locked<[NodeEvent]>([])
        self.events = events
        files = POSIXFileSystem(directory: "\(group.directory.path)/\(member)")
        let node = try RaftNode<BlobStore>(
            configuration, environment: (), transport: group.network.makeTransport(),
            fileSystem: files
        ) { event in events.withLock { $0.append(event) } }
        self.node = node
        task = Task {
            defer { withExtendedLifetime(group) {} }
            try await node.run()
        }
    }

    func stop() async throws {
        node.stop()
        try await task.value
    }

    /// Repeats a command that an election or a repair has interrupted. All commands are idempotent.
    @discardableResult
    func run(_ command: BlobStore.Command) async throws -> BlobStore.Output {
        while true {
            if let applied = try? await node.propose(command) { return applied.output }
            try Task.checkCancellation()
        }
    }

    func fill() async throws {
        for id in Self.ids { try await run(.put(id, sampleBlob(id, count: Self.blobBytes))) }
    }

    func expectAllBlobs() async throws {
        for id in Self.ids {
            #expect(try await run(.get(id)) == .found(sampleBlob(id, count: Self.blobBytes)))
        }
    }

    /// Writes and takes snapshots until the log has none of the entries that it has now.
    func discardLog() async throws {
        let segments = Set(try Storage.segmentNumbers(in: files))
        try await waitUntil {
            try await run(.put(99, [UInt8](repeating: 1, count: 16 << 10)))
            _ = try? await node.snapshot()
            return segments.isDisjoint(with: try Storage.segmentNumbers(in: files))
        }
    }

    func hasSeen(_ matches: (NodeEvent) -> Bool) -> Bool {
        events.withLock { $0 }.contains(where: matches)
    }
}

/// Whole nodes with value files, on real files.
@Suite(.serialized, .timeLimit(.minutes(1))) struct TieredNodeTests {
    private func noCache() -> MemoryBudget { MemoryBudget(bytes: 1 << 20, cacheBytes: 0) }

    private func start(_ group: TestGroup, _ budgets: [MemoryBudget?]) async throws -> [BlobNode] {
        let nodes = try budgets.enumerated().map { try BlobNode($0, of: group, $1) }
        for member in nodes { try await member.node.ready() }
        return nodes
    }

    @Test func `members with different budgets and without one agree`() async throws {
        let (none, some) = (noCache(), MemoryBudget(bytes: 1 << 20, cacheBytes: 3000))
        let nodes = try await start(TestGroup(members: 3), [none, some, nil])
        try await nodes[0].fill()
        try await waitUntil { none.statistics.usage.coldBytes == BlobNode.totalBytes }
        try await waitUntil { some.statistics.usage.coldBytes == BlobNode.totalBytes - 3000 }
        for member in nodes { try await member.node.snapshot() }
        for member in nodes { try await member.expectAllBlobs() }
        try await nodes[1].run(.delete(3))
        var hashes: Set<UInt64?> = []
        for member in nodes {
            #expect(try await member.run(.get(3)) == .missing)
            hashes.insert(try await member.node.read { $0.stateHash })
        }
        #expect(hashes.count == 1)
        #expect(none.statistics.blockingLoads == 0)
        #expect(try !nodes[2].files.list("").contains(ValueDirectory.name))
        for member in nodes { try await member.stop() }
    }

    @Test func `a restart copies no value, and the budget can be removed and added`() async throws {
        let group = try TestGroup(members: 1)
        var member = try await start(group, [noCache()])[0]
        try await member.fill()
        try await member.node.snapshot()
        try await member.stop()

        let budget = noCache()
        member = try await start(group, [budget])[0]
        try await waitUntil { budget.statistics.usage.coldBytes == BlobNode.totalBytes }
        #expect(budget.statistics.writtenBytes == 0 && budget.statistics.blockingLoads == 0)
        try await member.expectAllBlobs()
        try await member.stop()

        member = try await start(group, [nil])[0]
        for _ in 0..<2 {
            try await member.expectAllBlobs()
            try await member.node.snapshot()
        }
        #expect(try member.files.list(ValueDirectory.name).isEmpty)
        try await member.stop()

        member = try await start(group, [noCache()])[0]
        try await member.expectAllBlobs()
        #expect(try !member.files.list(ValueDirectory.name).isEmpty)
        try await member.stop()
    }

    @Test(arguments: [true, false])
    func `a member catches up from the leader's manifest`(hasBudget: Bool) async throws {
        let group = try TestGroup(members: 3)
        let nodes = try await start(group, [noCache(), noCache(), nil])
        try await nodes[2].stop()
        try await nodes[0].fill()
        for member in nodes[..<2] { try await member.discardLog() }
        let late = try BlobNode(2, of: group, hasBudget ? noCache() : nil)
        let isInstall: (NodeEvent) -> Bool = {
            if case .snapshotInstalled = $0 { true } else { false }
        }
        try await waitUntil { late.hasSeen(isInstall) }
        try await late.expectAllBlobs()
        for member in nodes[..<2] + [late] { try await member.stop() }
    }

    @Test func `a backup has the same bytes with and without a budget, and restores`() async throws
    {
        let group = try TestGroup(members: 2)
        let nodes = try await start(group, [noCache(), nil])
        try await nodes[0].fill()
        let paths = ["tiered", "plain"].map { "\(group.directory.path)/\($0)" }
        try await waitUntil {
            let first = try await nodes[0].node.backup(to: paths[0])
            return try await nodes[1].node.backup(to: paths[1]).index == first.index
        }
        let backups = try paths.map { try Files.readAll($0, limit: 1 << 20) }
        #expect(backups[0] == backups[1] && backups[0].count > BlobNode.totalBytes)
        for member in nodes { try await member.stop() }

        let other = try TestGroup(members: 1)
        _ = try Backup.copy(
            "tiered", of: POSIXFileSystem(directory: group.directory.path),
            into: POSIXFileSystem(directory: "\(other.directory.path)/1"))
        let restored = try await start(other, [noCache()])[0]
        try await restored.expectAllBlobs()
        try await restored.stop()
    }

    @Test func `a damaged value is never returned, and is repaired from a peer`() async throws {
        let nodes = try await start(TestGroup(members: 3), [nil, noCache(), noCache()])
        let damaged = nodes[2]
        try await damaged.fill()
        try await damaged.discardLog()
        let file = try damaged.files.open(ValueDirectory.path(1), .update)
        try damaged.files.write(file, at: 0, [UInt8](repeating: 0, count: BlobNode.totalBytes))
        damaged.files.close(file)
        try await damaged.expectAllBlobs()
        #expect(damaged.hasSeen { if case .stateMissing = $0 { true } else { false } })
        for member in nodes { try await member.stop() }
    }

    @Test(arguments: [false, true])
    func `disaster recovery works within a budget`(hasSuspectFile: Bool) async throws {
        let group = try TestGroup(members: 1)
        var member = try await start(group, [noCache()])[0]
        try await member.fill()
        try await member.node.snapshot()
        try await member.expectAllBlobs()
        try await member.run(.put(50, [1, 2, 3]))
        try await member.stop()
        if hasSuspectFile {
            let marker = ValueDirectory.path(1, ending: ".suspect")
            member.files.close(try member.files.open(marker, .create))
        }

        let budget = noCache()
        var recovery = try DisasterRecovery<BlobStore>(
            in: member.files, environment: (), memoryBudget: budget)
        #expect(budget.statistics.usage.coldBytes >= BlobNode.totalBytes)
        try recovery.commit()
        member = try await start(group, [noCache()])[0]
        try await member.expectAllBlobs()
        #expect(try await member.run(.get(50)) == .found([1, 2, 3]))
        try await member.stop()
    }

    @Test func `two nodes share one budget`() async throws {
        let budget = MemoryBudget(bytes: 1 << 20, cacheBytes: 6000)
        let nodes = try await start(TestGroup(members: 2), [budget, budget])
        try await nodes[0].fill()
        try await waitUntil {
            let usage = budget.statistics.usage
            return usage.cachedBytes == 6000 && usage.coldBytes == 2 * BlobNode.totalBytes - 6000
        }
        for member in nodes { try await member.expectAllBlobs() }
        budget.bytes = 0
        try await waitUntil { budget.statistics.usage.cachedBytes == 0 }
        for member in nodes { try await member.stop() }
    }
}
