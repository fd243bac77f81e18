// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import SwiftRaftPlatform
import Testing

/// The timers, hashes and skipped commands of a durable state machine.
@Suite(.timeLimit(.minutes(1)))
struct DurableHookTests {
    typealias Group = MachineGroup<Durable<Ledger<Release1>>>

    let probe = Locked(LedgerFiles.Probe())
    var counts: LedgerFiles.Probe { probe.withLock { $0 } }
    var rings: Int { counts.calls.count { $0 == "ring" } }

    /// Moves cluster time to just before the first timer, and waits until the leader fires it unasked.
    func passMinute(on node: RaftNode<Durable<Ledger<Release1>>>) async throws {
        let due = try #require(try await node.query { $0.contents.alarms.first })
        node.advanceClock(to: ClusterTime(milliseconds: due.milliseconds - 30))
        try await waitUntil { try await node.query(.stale) { $0.contents.alarms.isEmpty } }
    }

    @Test(arguments: [false, true])
    func `a timer fires without a command, and no restart repeats it`(hasSnapshot: Bool)
        async throws
    {
        let group = try Group(probe)
        let node = try group.start()
        _ = try await node.propose(.alarm(1))
        if hasSnapshot { try await node.snapshot() }
        try await waitUntil { rings == 1 }
        try await group.stop()
        #expect(try await group.start().lines() == ["v1", "ring"])
        #expect(rings == 1 && counts.restored == 0)
        try await group.stop()
    }

    @Test(arguments: [false, true], [false, true])
    func `a timer survives a restart, and so does its effect if the files lose it`(
        hasSnapshot: Bool, losesFiring: Bool
    ) async throws {
        let (group, copy) = (try Group(probe), try TemporaryDirectory())
        var node = try group.start()
        _ = try await node.propose(.alarm(60_000))
        try await node.snapshot()
        try await group.stop()
        try FileTree.copy(group.path() + "/machine", to: copy.path)
        node = try group.start()
        try await passMinute(on: node)
        if hasSnapshot { try await node.snapshot() }
        try await group.stop()
        if losesFiring {
            try Files.rename(copy.path + "/ledger", to: group.path() + "/machine/ledger")
        }
        #expect(try await group.start().lines() == ["v1", "ring"])
        #expect(rings == (losesFiring && !hasSnapshot ? 2 : 1))
        #expect(counts.restored == (losesFiring && hasSnapshot ? 1 : 0))
        try await group.stop()
    }

    @Test func `files with a timer that the log lacks are kept`() async throws {
        let (group, old) = (try Group(probe), try TemporaryDirectory())
        _ = try await group.start().propose(.alarm(60_000))
        try await group.stop()
        try FileTree.copy(group.path(), to: old.path)
        try await passMinute(on: group.start())
        try await group.stop()
        try Files.rename(group.path() + "/machine/ledger", to: old.path + "/machine/ledger")
        // Each start appends an entry, so the log soon has as many entries as the files.
        for _ in 1...3 {
            let error = try await group.failureOfStart(on: POSIXFileSystem(directory: old.path))
            #expect(error?.code == .directoryUnusable)
        }
    }

    @Test(.slow) func `a new leader fires the timer that its predecessor has set`() async throws {
        let group = try Group(members: 3, probe)
        let nodes = try await group.startAll()
        _ = try await nodes[0].transferLeadership(to: nodes[0].member)
        _ = try await nodes[0].propose(.alarm(60_000))
        _ = try await nodes[0].transferLeadership(to: nodes[1].member)
        try await passMinute(on: nodes[1])
        for node in nodes { #expect(try await node.lines() == ["v1", "ring"]) }
        for member in 1...3 { try await group.stop(member) }
    }

    @Test(arguments: [
        ("ring", "fire its timers"), ("deadline", "next deadline"), ("hash", "read its hash"),
    ])
    func `an error of a hook stops the member, and the next start goes on`(
        call: String, words: String
    )
        async throws
    {
        let group = try Group(probe)
        let node = try group.start()
        _ = try await node.propose(.alarm(60_000))
        let due = try #require(try await node.query { $0.contents.alarms.first })
        probe.withLock { $0.failingCall = call }
        node.advanceClock(to: due)
        #expect(try await group.awaitFailure()?.message.contains(words) == true)
        probe.withLock { $0.failingCall = nil }
        #expect(try await group.start().lines() == ["v1", "ring"])
        try await group.stop()
    }

    /// Proposes a command that always throws, and starts the member until it no longer tries to apply it.
    func crash(_ group: Group, at command: LedgerFiles.Order, as token: CommandToken) async throws
        -> RaftNode<Durable<Ledger<Release1>>>
    {
        _ = try? await group.start().propose(command, as: token)
        #expect(try await group.failureOfStop() != nil)
        #expect(try await group.failureOfStart() != nil)
        return try group.start()
    }

    @Test
    func `a retry of a skipped command gets the state machine's output, also after a restart`()
        async throws
    {
        let (group, token) = (try Group(probe), CommandToken(Array("once".utf8)))
        let node = try await crash(group, at: .fail, as: token)
        try await node.ready()
        let output = try await node.propose(.fail, as: token).output
        #expect(output.hasPrefix("skipped at"))
        _ = try await node.propose(.note("a"))
        try await group.stop()
        #expect(try await group.start().propose(.fail, as: token).output == output)
        try await group.stop()
    }

    @Test func `a command after which the deadline cannot be read is skipped`() async throws {
        let group = try Group(probe)
        let node = try await crash(group, at: .note("drop timers"), as: CommandToken([1]))
        try await node.ready()
        _ = try await node.propose(.note("a"))
        #expect(try await node.lines() == ["v1", "a"])
        try await group.stop()
    }

    @Test func `a backup does not wait for a replay that has halted`() async throws {
        let group = try Group(probe)
        let node = try await crash(group, at: .failForGood, as: CommandToken([1]))
        try await waitUntil { await node.status().halt != nil }
        var status = await node.status()
        status.commitIndex = status.appliedIndex.next
        var wait = SnapshotWait(replayEnd: status.commitIndex)
        #expect(throws: BackupError.self) { try wait.next(after: status) }
        // An unsettled decision to skip the command holds the replay in the same way, without a halt.
        status.halt = nil
        #expect(throws: BackupError.self) { try wait.next(after: status) }
        try await group.stop()
    }

    @Test func `a command whose label forbids it is not skipped`() async throws {
        let group = try Group(probe)
        let node = try await crash(group, at: .failForGood, as: CommandToken(Array("once".utf8)))
        try await waitUntil { await node.status().halt != nil }
        #expect("\(try #require(await node.status().halt))".contains("essential"))
        #expect(await node.status().skippedCommands == 0)
        try await group.stop()
    }

    @Test(
        arguments: [
            (nil, nil), (.timerInMemory, "equal deadlines"), (.timerStays, "done with what is due"),
            (.migrationCommits, "undoes exactly"),
        ] as [(LedgerFiles.Mistake?, String?)])
    func `the conformance check names each mistake in a hook`(
        mistake: LedgerFiles.Mistake?, words: String?
    ) {
        probe.withLock { $0.mistake = mistake }
        let failure = Conformance.failure(
            of: Ledger<Release4>.self, environment: probe, commands: 60
        ) {
            $0.next(below: 2) == 0 ? .note("a") : .alarm(Int($0.next(below: 1000)))
        } state: {
            $0.contents.lines
        }
        #expect(
            words.map { failure?.property.contains($0) == true } ?? (failure == nil),
            "\(failure?.description ?? "")")
    }
}
