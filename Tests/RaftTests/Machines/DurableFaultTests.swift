// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftPlatform
import Testing

/// What a member does when its durable state machine fails, or when it has to be rescued.
@Suite(.timeLimit(.minutes(2)))
struct DurableFaultTests {
    let probe = Locked(FileRows.Probe())
    var counts: FileRows.Probe { probe.withLock { $0 } }

    func makeGroup(members: Int = 1) throws -> MachineGroup<Durable<FileRows>> {
        try MachineGroup(members: members, probe)
    }

    /// The number of the member that leads.
    func leader(of nodes: [RaftNode<Durable<FileRows>>]) async throws -> Int {
        var leader: MemberID?
        try await waitUntil {
            leader = await nodes[0].status().leader
            return leader != nil
        }
        return Int(try #require(leader).rawValue)
    }

    @Test func `a member that restarts alone makes a stale backup of all its rows`() async throws {
        let (group, backups) = (try makeGroup(members: 3), try TemporaryDirectory())
        let nodes = try await group.startAll()
        let last = try await leader(of: nodes)
        let index = try await nodes[last - 1].propose(7).index
        // The leader stops last, so that no later entry records the commit index.
        for member in 1...3 where member != last { try await group.stop(member) }
        try await group.stop(last)
        let alone = try group.start(last)
        try await waitUntil { (try? await alone.query(.stale) { $0.contents.rows }) == [7] }
        try #require(await alone.status().commitIndex >= index)
        let backup = try await alone.backup(to: backups.path + "/rescue", consistency: .stale)
        #expect(backup.index >= index)
        try await group.stop(last)
    }

    @Test(arguments: [0, 2])
    func `after a failed snapshot, a member warns, serves and takes a later one`(step: Int)
        async throws
    {
        let group = try makeGroup()
        let node = try group.start()
        for number in 1...3 { try await node.insert(number) }
        probe.withLock { $0.failingSnapshotStep = step }
        await #expect(throws: BackupError.snapshotFailed) { try await node.snapshot() }
        let warnings = group.events.withLock { $0 }.filter { $0.logLevel == .warning }
        #expect(warnings.contains { $0.description.contains("database is locked") })
        #expect(try await node.insert(4) == 4)
        probe.withLock { $0.failingSnapshotStep = nil }
        try await node.snapshot()
        try await group.stop()
        try FileTree.empty(group.path() + "/machine")
        #expect(try await group.start().rows == [1, 2, 3, 4])
        #expect(counts.restored == 1)
        try await group.stop()
    }

    @Test func `a stop ends a restore at the next part, and the next start repeats it`()
        async throws
    {
        let group = try makeGroup()
        var node = try group.start()
        for number in 1...5 { try await node.insert(number) }
        try await node.snapshot()
        try await group.stop()
        try FileTree.empty(group.path() + "/machine")
        let (parts, release) = (Locked(0), Gate())
        probe.withLock {
            $0.onRestoredPart = {
                parts.withLock { $0 += 1 }
                release.wait()
            }
        }
        node = try group.start()
        try await waitUntil { parts.withLock { $0 > 0 } }
        node.stop()
        // The event loop runs this after the stop.
        node.eventLoop.perform { release.open() }
        try await group.stop()
        #expect(parts.withLock { $0 } == 1)
        #expect(try await group.start().rows == [1, 2, 3, 4, 5])
        try await group.stop()
    }

    @Test func `a member whose hash always differs rebuilds twice, and then names the cause`()
        async throws
    {
        let group = try makeGroup(members: 3)
        group.configure = { $0.options.stateCheckInterval = .milliseconds(1) }
        probe.withLock { $0.upgradedDirectory = group.path(3) + "/machine" }
        let nodes = try (1...3).map { try group.start($0) }
        func reports(_ words: String) -> [String] {
            group.events.withLock { $0 }.map(\.message).filter { $0.contains(words) }
        }
        try await waitUntil {
            _ = try? await nodes[0].propose(0)
            return reports("rebuilding it").count > 2 || !reports("did not help").isEmpty
        }
        #expect(reports("rebuilding it").count == 2)
        #expect(reports("did not help").first?.contains("when it opens the database") == true)
        for member in 1...3 { try await group.stop(member) }
    }

    @Test func `a command that always throws stops its member twice, and is then skipped`()
        async throws
    {
        probe.withLock { $0.mistake = .throwsForInput }
        let group = try makeGroup()
        var node = try group.start()
        for number in 1...2 { try await node.insert(number) }
        await #expect(throws: ProposalError.outcomeUnknown) { try await node.insert(3) }
        for error in [try await group.failureOfStop(), try await group.failureOfStart()] {
            #expect(error?.message.contains("cannot apply command") == true)
        }
        node = try group.start()
        try await node.ready()
        #expect(await node.status().skippedCommands == 1)
        #expect(try await node.insert(4) == 3)
        try await group.stop()
        #expect(try await group.start().rows == [1, 2, 4])
        #expect(counts.applied == 3)
        try await group.stop()
    }

    static let memberErrors: [any Error] = [
        RaftError(.inputOutput, "the size limit is reached"), FileError("write", "rows", .other(0)),
    ]

    @Test(arguments: memberErrors.indices)
    func `an error of the member never makes it skip a command`(number: Int) async throws {
        let group = try makeGroup()
        let node = try group.start()
        try await node.insert(1)
        probe.withLock { $0.applyError = Self.memberErrors[number] }
        await #expect(throws: ProposalError.outcomeUnknown) { try await node.insert(2) }
        #expect(try await group.failureOfStop()?.message.contains("check its disk") == true)
        for _ in 1...2 { #expect(try await group.failureOfStart()?.code == .inputOutput) }
        probe.withLock { $0.applyError = nil }
        #expect(try await group.start().rows == [1, 2])
        try await group.stop()
    }

    @Test func `an unknown error is the member's if its disk fails a test write`() async throws {
        let group = try makeGroup()
        let node = try group.start()
        try await node.insert(1)
        try Files.rename(group.path() + "/machine", to: group.path() + "/unmounted")
        probe.withLock { $0.applyError = FileRows.Failure(description: "error 17") }
        await #expect(throws: ProposalError.outcomeUnknown) { try await node.insert(2) }
        #expect(try await group.failureOfStop()?.message.contains("check its disk") == true)
    }

    @Test(.slow) func `a member that alone throws at a command gets the state of the others`()
        async throws
    {
        let group = try makeGroup(members: 3)
        let nodes = try await group.startAll()
        let leader = try await leader(of: nodes)
        let victim = leader % 3 + 1
        probe.withLock { $0.failingDirectory = group.path(victim) + "/machine" }
        try await nodes[leader - 1].insert(1)
        _ = try? await nodes[victim - 1].rows
        #expect(try await group.failureOfStop(victim) != nil)
        #expect(try await group.failureOfStart(victim) != nil)
        let repaired = try group.start(victim)
        try await repaired.ready()
        #expect(try await repaired.rows == [1])
        #expect(counts.restored == 1)
        for member in 1...3 { try await group.stop(member) }
    }

    /// Runs a query that finds damage, once the member serves.
    func findDamage(on node: RaftNode<Durable<FileRows>>) async throws {
        _ = try await node.rows
        await #expect(throws: ReadError.unavailable) {
            try await node.query { _ -> Int in throw RaftError(.logDamaged, "malformed page") }
        }
    }

    @Test func `a member repairs damaged files twice, and then stops`() async throws {
        let group = try makeGroup(members: 3)
        let nodes = try await group.startAll()
        let leader = try await leader(of: nodes)
        let victim = leader % 3 + 1
        let node = nodes[victim - 1]
        try await node.insert(1)
        try await node.snapshot()
        for repairs in 1...2 {
            try await findDamage(on: node)
            try await waitUntil { (try? await node.rows) == [1] }
            #expect(counts.restored == repairs)
            let disk = await node.status().disk
            #expect((disk.foundCount, disk.repairedCount) == (repairs, repairs))
            #expect(disk.repairingCount == 0)
        }
        try await findDamage(on: node)
        _ = try? await node.rows
        let error = try await group.failureOfStop(victim)
        #expect(error?.message.contains("damaged again after 2 rebuilds") == true)
        let disk = await node.status().disk
        #expect((disk.foundCount, disk.repairedCount) == (3, 2))
        for member in 1...3 { try await group.stop(member) }
    }

    @Test func `the only member keeps its damaged files and stops`() async throws {
        let group = try makeGroup()
        let node = try group.start()
        try await node.insert(1)
        try await findDamage(on: node)
        _ = try? await node.rows
        #expect(try await group.failureOfStop()?.code == .directoryUnusable)
        #expect(try await group.start().rows == [1])
        #expect(counts.applied == 1)
        try await group.stop()
    }

    @Test func `any other error of a query is the caller's, and the member goes on`() async throws {
        let group = try makeGroup()
        let node = try group.start()
        let mistake = RaftError(.invalidConfiguration, "no such table")
        await #expect(throws: mistake) { try await node.query { _ -> Int in throw mistake } }
        #expect(try await node.insert(1) == 1)
        try await group.stop()
    }
}
