// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import Raft

/// A real node with segments of 4 KiB keeps its log for receivers.
@Suite(.serialized, .timeLimit(.minutes(1))) final class LogRetentionTests {
    private var group: TestGroup
    private var running: RunningNode
    private let warnings: Locked<[String]> = Locked([])

    private var node: RaftNode<Counter> { running.node }

    init() async throws {
        group = try TestGroup(members: 1)
        group.snapshotLogBytes = 4 << 10
        running = try await group.start(group.peers[0])
    }

    private func restart(budget: Int? = nil) async throws {
        try await running.stop()
        group.retentionBudget = LogRetentionBudget(maximumBytes: budget)
        running = try await group.start(group.peers[0]) { [warnings] event in
            if event.logLevel == .warning { warnings.withLock { $0.append("\(event)") } }
        }
    }

    private func hold(_ name: String, needsState: Bool = false) async throws -> LogIndex {
        let hold = LogHold(name, after: await node.status().appliedIndex, needsState: needsState)
        node.holdLog(hold)
        try await waitForStatus { $0.holds.contains(hold) }
        return hold.index
    }

    private func waitForStatus(_ isDone: @Sendable (LogRetentionStatus) -> Bool) async throws {
        try await waitUntil { [node] in isDone(await node.status().retention) }
    }

    /// Adds 48 to the counter, in several segments and snapshots.
    private func compact() async throws {
        for _ in 0..<4 {
            for _ in 0..<12 { _ = try await node.propose(1) }
            _ = try await node.snapshot()
        }
    }

    private func entries(after index: LogIndex) async throws -> [ShippedEntry] {
        var (decoder, entries) = (ShipmentDecoder(after: index), [ShippedEntry]())
        while true {
            let bytes = try await node.ship(
                .entries(after: decoder.index, offset: decoder.offset, count: 300)
            ).bytes
            if bytes.isEmpty { return entries }
            entries += try decoder.decode(bytes)
        }
    }

    private func files(_ ending: String) throws -> [String] {
        try ["wal", "snapshots"].flatMap { folder in
            let path = "\(group.directory.path)/1/\(folder)"
            return try Files.list(path).filter { $0.hasSuffix(ending) }.sorted().map {
                "\(path)/\($0)"
            }
        }
    }

    @Test func `held entries outlast snapshots and restarts, and go when the hold advances`()
        async throws
    {
        let index = try await hold("tape")
        try await compact()
        try await restart()
        try await compact()
        #expect(try await entries(after: index).reduce(0) { $0 + $1.entry.commandCount } == 96)
        _ = try await hold("tape")
        #expect(try files(".kept").isEmpty)
        await #expect(throws: ShippingError.compacted) { try await entries(after: index) }
        node.releaseLog(heldBy: "tape")
        try await waitForStatus { $0.holds.isEmpty }
        #expect(try files("holds").isEmpty)
        try await running.stop()
    }

    @Test func `the state at a hold can be rebuilt from a retained snapshot`() async throws {
        try await compact()
        _ = try await node.propose(1000)
        let index = try await hold("merge", needsState: true)
        try await compact()
        try await restart()
        try await compact()
        let start = try await node.ship(.snapshot(notAfter: index)).index
        let writer = try BackupWriter(file: group.directory.path + "/copy")
        try writer.append(#require(await node.readSnapshot(at: start, from: 0, count: 1 << 20)))
        try writer.commitUnverified()
        var state = try ShippedState<Counter>(
            snapshot: "copy", in: POSIXFileSystem(directory: group.directory.path), environment: ())
        for entry in try await entries(after: start) where entry.entry.index <= index {
            try state.apply(entry)
        }
        let total = state.inspect { $0.total }
        #expect(total == 1048)
        try await running.stop()
    }

    @Test func `the oldest hold is given up when the budget is exceeded, and the others stay`()
        async throws
    {
        let old = try await hold("old")
        try await compact()
        try await compact()
        let recent = try await hold("recent")
        try await compact()
        try await restart(budget: await node.status().retention.byteCount * 2 / 3)
        try await waitForStatus { $0.lossCount == 1 }
        #expect(await node.status().retention.activeHolds.map(\.name) == ["recent"])
        #expect(warnings.withLock { $0 }.contains { $0.hasSuffix("receiver=old") })
        await #expect(throws: ShippingError.compacted) { try await entries(after: old) }
        #expect(try await entries(after: recent).count >= 48)
        try await running.stop()
    }

    @Test(arguments: ["wal", "snapshots"])
    func `a start deletes retained files that have outlasted the last hold`(folder: String)
        async throws
    {
        try await compact()
        _ = try await hold("merge", needsState: true)
        try await compact()
        try await running.stop()
        // The hold was released, and a power failure has undone the deletion of the retained files in one folder.
        let disk = POSIXFileSystem(directory: "/")
        let deleted = try (files(".kept") + files(".index")).filter {
            !$0.hasPrefix("\(group.directory.path)/1/\(folder)/")
        }
        for path in try deleted + files("holds") { try disk.remove(String(path.dropFirst())) }
        #expect(try !files(".kept").isEmpty)
        running = try await group.start(group.peers[0])
        try await waitForStatus { $0.deletedIndex > .zero }
        #expect(try files(".kept").isEmpty)
        try await running.stop()
    }

    @Test(arguments: [".kept", ".index", "holds"])
    func `a damaged retained file costs only the receiver`(ending: String) async throws {
        let index = try await hold("tape")
        try await compact()
        let disk = POSIXFileSystem(directory: "/")
        let file = try disk.open(String(#require(files(ending).first).dropFirst()), .update)
        try disk.write(file, at: 8, [0xFF, 0xFF])
        disk.close(file)
        try await restart()
        await #expect(throws: ShippingError.compacted) { try await entries(after: index) }
        #expect(try await node.propose(1).output == 49)
        try await running.stop()
    }
}

struct LogRetentionBudgetTests {
    @Test func `the budget is half of the space that no node needs`() {
        let budget = LogRetentionBudget()
        let shares = [budget.makeShare(), budget.makeShare()]
        shares[0].set(byteCount: 100, reserveBytes: 50)
        shares[1].set(byteCount: 0, reserveBytes: 200)
        #expect(shares[0].limit(freeBytes: 900).own == 400)
        #expect(shares[0].limit(freeBytes: 100).own == 0)
    }

    @Test func `the largest user of a shared budget gives way`() {
        let budget = LogRetentionBudget(maximumBytes: 100)
        var shares = [budget.makeShare(), budget.makeShare()]
        shares[0].set(byteCount: 90, reserveBytes: 0)
        shares[1].set(byteCount: 30, reserveBytes: 0)
        #expect(shares.map { $0.limit(freeBytes: 1 << 30).own } == [70, 50])
        shares.removeFirst()
        #expect(shares[0].limit(freeBytes: nil).own == 100)
    }

    @Test func `a retained segment has only the entries that no later one has replaced`() {
        var map = LogMap()
        for (index, segment, truncates) in [
            (1, 1, false), (9, 2, false), (6, 3, true), (12, 4, false),
        ] {
            map.note(
                LogPlacement(
                    index: LogIndex(UInt64(index)),
                    position: LogPosition(segment: UInt64(segment), offset: 512),
                    truncates: truncates))
        }
        let segments = RetainedSegment.all(before: 4, in: map, SkipDecisions())
        #expect(
            segments.map { "\($0.number): \($0.base.next)-\($0.last)" } == ["1: 1-5", "3: 6-11"])
    }
}
