// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

/// Whole nodes, of which the third misses entries until the others have compacted them.
///
/// The time limit only ends a hang. Each test suspends hundreds of times, and may wait behind other tests each time.
@Suite(.serialized, .timeLimit(.minutes(5))) struct `A member that installs a snapshot` {
    /// Counts the states that one member holds.
    private final class Census: Sendable {
        let alive = Locked(0)
        /// How many states were alive when each restore began.
        let aliveAtRestore = Locked<[Int]>([])
    }

    /// Stands for the memory of a state that is not empty.
    private final class Memory {
        private let census: Census
        init(_ census: Census) {
            self.census = census
            census.alive.withLock { $0 += 1 }
        }
        deinit { census.alive.withLock { $0 -= 1 } }
    }

    /// A later release of ``Counter``.
    private struct CountedCounter: StateMachine {
        static let machineVersions: ClosedRange<MachineVersion> = 1...2
        private let census: Census
        private var memory: Memory?
        private(set) var total: Int64 = 0

        init(_ census: Census) { self.census = census }
        init(restoring reader: inout ByteReader, _ census: Census) throws(DecodingFailure) {
            let alive = census.alive.withLock { $0 }
            census.aliveAtRestore.withLock { $0.append(alive) }
            (self.census, memory, total) = (census, Memory(census), try reader.read())
        }
        mutating func apply(_ command: Int64, _: ApplyContext) -> Int64 {
            if memory == nil { memory = Memory(census) }
            total += command
            return total
        }
        func capture() -> Int64 { total }
        static func write(_ capture: Int64, to writer: inout ByteWriter) { writer.write(capture) }
    }

    /// Drops incoming entries and snapshots on request, and lets heartbeats through.
    private final class LossyTransport: Transport {
        let dropsBulk = Locked(false)
        private let base: any Transport

        init(_ base: any Transport) { self.base = base }
        func start(
            as introduction: Introduction, peers: [Peer],
            deliver: @escaping @Sendable ([TransportEvent]) -> Void
        ) throws(RaftError) {
            try base.start(as: introduction, peers: peers) { [dropsBulk] events in
                deliver(
                    events.filter {
                        guard case .received(let frame) = $0 else { return true }
                        return frame.channel == .control || !dropsBulk.withLock { $0 }
                    })
            }
        }
        func connect(to peers: [Peer]) { base.connect(to: peers) }
        func introduce(as introduction: Introduction) { base.introduce(as: introduction) }
        func send(_ frames: [Frame]) { base.send(frames) }
        func refuse(_ frame: Frame, because reason: String) { base.refuse(frame, because: reason) }
        func stop() { base.stop() }
    }

    private struct Outcome {
        let census = Census()
        let events = Locked<[NodeEvent]>([])
        var versionBefore: MachineVersion?
        var versionAfter: MachineVersion?
    }

    /// Upgrades a cluster while its third member receives no entries, and then lets that member catch up.
    private func upgradeAndInstall() async throws -> Outcome {
        var group = try TestGroup(members: 3)
        group.snapshotLogBytes = 16 << 10
        let old = try await group.startAll()
        let index = try await old[0].node.propose(1).index
        _ = try await old[2].node.read { $0.total }
        // Without a snapshot, the member may restart without knowing that the entry is committed.
        old[2].node.takeSnapshot()
        try await waitUntil { await old[2].node.status().snapshotIndex >= index }
        for running in old { try await running.stop() }

        var outcome = Outcome()
        let transports = group.peers.map { _ in LossyTransport(group.network.makeTransport()) }
        transports[2].dropsBulk.withLock { $0 = true }
        let nodes = try group.peers.indices.map { [events = outcome.events] index in
            var configuration = NodeConfiguration(member: group.peers[index].id)
            configuration.segmentBytes = 16 << 10
            configuration.options.windowBytes = 16 << 10
            configuration.options.snapshotLogBytes = 16 << 10
            configuration.options.core.setElectionTimeout(
                index == 2 ? .seconds(60) : .milliseconds(150))
            return try RaftNode<CountedCounter>(
                configuration, environment: index == 2 ? outcome.census : Census(),
                transport: transports[index],
                fileSystem: POSIXFileSystem(directory: "\(group.directory.path)/\(index + 1)")
            ) { event in if index == 2 { events.withLock { $0.append(event) } } }
        }
        let lives = nodes.map { node in Task { try await node.run() } }
        try await waitUntil { await nodes[0].status().machineVersion == 2 }
        // Compaction waits four snapshots for a member that answers, and keeps the log of one more.
        for node in nodes[..<2] {
            var indexes: Set<LogIndex> = []
            try await waitUntil {
                var batch = ProposalBatch()
                for _ in 0..<500 { batch.append(Int64(1)) }
                node.submit(batch) { _ in }
                _ = try? await node.propose(1)
                indexes.insert(await node.status().snapshotIndex)
                return indexes.count > 12
            }
        }
        outcome.versionBefore = await nodes[2].status().machineVersion
        #expect(outcome.census.alive.withLock { $0 } == 1)
        transports[2].dropsBulk.withLock { $0 = false }
        try await waitUntil {
            outcome.events.withLock {
                $0.contains { if case .snapshotInstalled = $0 { true } else { false } }
            }
        }
        outcome.versionAfter = await nodes[2].status().machineVersion
        for node in nodes { node.stop() }
        for life in lives { try await life.value }
        withExtendedLifetime(group) {}
        return outcome
    }

    @Test(.slow) func `frees its old state before it loads the new one`() async throws {
        let alive = try await upgradeAndInstall().census.aliveAtRestore.withLock { $0 }
        #expect(alive.count >= 2 && alive.allSatisfy { $0 == 0 })
    }

    @Test(.slow) func `reports the machine version in the snapshot once it announces the install`()
        async throws
    {
        let outcome = try await upgradeAndInstall()
        #expect(outcome.versionBefore == 1 && outcome.versionAfter == 2)
        // It never saw the entry that raised the version.
        let rises = outcome.events.withLock {
            $0.count { if case .machineVersionRose = $0 { true } else { false } }
        }
        #expect(rises == 0)
    }
}
