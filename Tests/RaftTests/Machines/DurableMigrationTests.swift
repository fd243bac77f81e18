// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import SwiftRaftPlatform
import Testing

@testable import Raft

@Suite(.timeLimit(.minutes(1)))
struct DurableMigrationTests {
    typealias Group<Machine: DurableStateMachine> = MachineGroup<Durable<Machine>>

    let probe = Locked(LedgerFiles.Probe())
    var counts: LedgerFiles.Probe { probe.withLock { $0 } }

    /// A stopped member of release 2 that has applied one note.
    func makeOldMember() async throws -> Group<Ledger<Release2>> {
        let old = try Group<Ledger<Release2>>(probe)
        _ = try await old.start().propose(.note("a"))
        try await old.stop()
        return old
    }

    @Test func `a new cluster runs every migration once, also if it restarts without a command`()
        async throws
    {
        let group = try Group<Ledger<Release2>>(probe)
        for _ in 1...2 {
            #expect(try await group.start().lines() == ["v1", "v2"])
            try await group.stop()
        }
        #expect(counts.calls == ["v1", "v2"])
    }

    @Test(arguments: [false, true])
    func `a jump runs the migrations in order, and no restart repeats them`(hasSnapshot: Bool)
        async throws
    {
        let group = Group<Ledger<Release4>>(upgrading: try await makeOldMember(), probe)
        for _ in 1...2 {
            let node = try group.start()
            try await node.awaitVersion(4)
            #expect(try await node.lines() == ["v1", "v2", "a", "v3", "v4"])
            if hasSnapshot { try await node.snapshot() }
            try await group.stop()
        }
        #expect(counts.calls == ["v1", "v2", "v3", "v4"] && counts.restored == 0)
        try FileTree.empty(group.path() + "/machine")
        #expect(try await group.start().lines() == ["v1", "v2", "a", "v3", "v4"])
        #expect(counts.calls.count == (hasSnapshot ? 4 : 8))
        try await group.stop()
    }

    @Test(arguments: [false, true])
    func `files that have lost only a migration get it again`(hasSnapshot: Bool) async throws {
        let group = Group<Ledger<Release4>>(upgrading: try await makeOldMember(), probe)
        let copy = try TemporaryDirectory()
        try FileTree.copy(group.path() + "/machine", to: copy.path)
        let node = try group.start()
        try await node.awaitVersion(4)
        if hasSnapshot { try await node.snapshot() }
        try await group.stop()
        try Files.rename(copy.path + "/ledger", to: group.path() + "/machine/ledger")
        #expect(try await group.start().lines() == ["v1", "v2", "a", "v3", "v4"])
        try await group.stop()
    }

    @Test(arguments: [false, true], [false, true])
    func `a program that adds the hook runs only the new migrations`(
        hasSnapshot: Bool, isHeaderOld: Bool
    ) async throws {
        let old = try Group<PlainLedger<Release2>>(probe)
        let first = try old.start()
        if hasSnapshot { try await first.snapshot() }
        _ = try await first.propose(.note("a"))
        try await old.stop()
        if isHeaderOld {
            // The header of release 0.4.0 lacks the format byte and all that follows it.
            let files = try LedgerFiles(directory: old.path() + "/machine", probe)
            let header = ByteWriter(try #require(files.metadata(for: 0)).prefix(73).map { $0 })
                .sealed
            try #require(header.count == 77 && DurableHeader(header)?.version == nil)
            try files.commit(metadata: [(0, header)])
        }
        let group = Group<Ledger<Release4>>(upgrading: old, probe)
        let node = try group.start()
        try await node.awaitVersion(4)
        #expect(try await node.lines() == ["a", "v3", "v4"])
        try await group.stop()
    }

    @Test func `a program that adds the hook sets no files aside that lack only a version`()
        async throws
    {
        let first = try Group<PlainLedger<Release1>>(probe)
        _ = try await first.start().propose(.note("a"))
        try await first.stop()
        let second = Group<PlainLedger<Release2>>(upgrading: first, probe)
        let node = try second.start()
        try await node.awaitVersion(2)
        try await node.snapshot()
        try await second.stop()
        let group = Group<Ledger<Release2>>(upgrading: second, probe)
        #expect(try await group.start().lines() == ["a"])
        #expect(!Files.exists(group.path() + "/machine.previous"))
        try await group.stop()
    }

    @Test func `the files of a former member are imported only with their own version`()
        async throws
    {
        let (old, work) = (try await makeOldMember(), try TemporaryDirectory())
        func create(version: MachineVersion) throws {
            try Backup.create(
                file: work.path + "/import", for: Ledger<Release2>.self, environment: probe,
                version: version
            ) { try FileTree.copy(old.path() + "/machine", to: $0) }
        }
        let error = #expect(throws: RaftError.self) { try create(version: 1) }
        #expect(error?.message.contains("`version: 2`") == true)
        try create(version: 2)
    }

    @Test func `a state machine without the hooks gets no transaction for a version or a tick`()
        async throws
    {
        let old = try Group<PlainLedger<Release1>>(probe)
        _ = try await old.start().propose(.note("a"))
        try await old.stop()
        let group = Group<PlainLedger<Release4>>(upgrading: old, probe)
        let node = try group.start()
        try await node.awaitVersion(4)
        try await node.snapshot()
        try await group.stop()
        #expect(try await group.start().lines() == ["a"])
        // One transaction has stored the first header, and one the note.
        #expect(counts.transactions == 2 && counts.restored == 0)
        try await group.stop()
    }

    @Test(arguments: ["v2", "v4"])
    func `a failed migration commits nothing and is never skipped`(call: String) async throws {
        let old = call == "v2" ? try Group<Ledger<Release2>>(probe) : try await makeOldMember()
        let group = Group<Ledger<Release4>>(upgrading: old, probe)
        probe.withLock { $0.failingCall = call }
        for _ in 1...3 {
            try group.start()
            let error = try await group.awaitFailure()
            #expect(error?.message.contains("cannot migrate to version") == true)
        }
        probe.withLock { $0.failingCall = nil }
        let lines = try await group.start().lines()
        #expect(lines.filter { $0 != "a" } == ["v1", "v2", "v3", "v4"])
        try await group.stop()
    }

    @Test(.slow) func `in a rolling upgrade, all members migrate between the same commands`()
        async throws
    {
        let old = try Group<Ledger<Release1>>(members: 3, probe)
        let group = Group<Ledger<Release2>>(upgrading: old, probe)
        _ = try await old.startAll()
        var nodes: [RaftNode<Durable<Ledger<Release2>>>] = []
        for member in 1...3 {
            #expect(!counts.calls.contains("v2"))
            try await old.stop(member)
            nodes.append(try group.start(member))
            try await nodes[member - 1].ready()
            _ = try? await nodes[member - 1].propose(.note("\(member)"))
        }
        try await nodes[0].awaitVersion(2)
        let lines = try await nodes[0].lines()
        for node in nodes { #expect(try await node.lines() == lines) }
        #expect(counts.calls.sorted() == ["v1", "v1", "v1", "v2", "v2", "v2"])
        for member in 1...3 { try await group.stop(member) }
    }

    @Test func `a standby migrates with its source, and to its own version when it is promoted`()
        async throws
    {
        let (old, standbys) = (
            try Group<Ledger<Release1>>(probe), try Group<Ledger<Release4>>(probe)
        )
        let (source, standby) = (try old.start(), try standbys.start())
        try await standby.becomeStandby()
        var following = Task { await standby.follow(source, retryDelay: .milliseconds(5)) }
        // Neither state has a command, so only the versions tell that the copy must replace the files.
        try await waitUntil { (try? await standby.lines()) == ["v1"] }
        following.cancel()
        try await old.stop()
        let sources = Group<Ledger<Release2>>(upgrading: old, probe)
        let upgraded = try sources.start()
        following = Task { await standby.follow(upgraded, retryDelay: .milliseconds(5)) }
        try await waitUntil { (try? await standby.lines()) == ["v1", "v2"] }
        following.cancel()
        try await standby.snapshot()
        try await standbys.stop()
        let promoted = try standbys.start()
        try await promoted.promote()
        #expect(try await promoted.lines() == ["v1", "v2", "v3", "v4"])
        for stop in [standbys.stop, sources.stop] { try await stop(1) }
    }

    @Test func `a standby without a source keeps its migrations across a snapshot`() async throws {
        let old = try Group<Ledger<Release1>>(probe)
        try await old.start().becomeStandby()
        try await old.stop()
        let group = Group<Ledger<Release2>>(upgrading: old, probe)
        var node = try group.start()
        try await node.awaitVersion(2)
        try await node.snapshot()
        try await group.stop()
        node = try group.start()
        try await node.promote()
        #expect(try await node.lines() == ["v1", "v2"])
        try await group.stop()
    }

    @Test func `disaster recovery repeats the migrations at their positions`() async throws {
        let group = Group<Ledger<Release4>>(upgrading: try await makeOldMember(), probe)
        try await group.start().awaitVersion(4)
        try await group.stop()
        try DisasterRecovery<Durable<Ledger<Release4>>>.recover(
            in: POSIXFileSystem(directory: group.path()), environment: probe)
        #expect(try await group.start().lines() == ["v1", "v2", "a", "v3", "v4"])
        try await group.stop()
    }

    @Test(arguments: [nil, "v3"])
    func `the upgrade check runs the new migrations of a durable state machine`(call: String?) {
        probe.withLock { $0.failingCall = call }
        let failure = Conformance.upgradeFailure(
            from: (Durable<Ledger<Release2>>.self, probe),
            to: (Durable<Ledger<Release4>>.self, probe), commands: 50
        ) { .note("\($0.next(below: 9))") }
        #expect(failure?.found.contains("cannot migrate to version 3") == call.map { _ in true })
        #expect(counts.calls.prefix(5) == ["v1", "v2", "v1", "v2", "v3"])
    }

    @Test func `the upgrade check reports an error of a command instead of trapping`() {
        let failure = Conformance.upgradeFailure(
            from: (Durable<Ledger<Release1>>.self, probe),
            to: (Durable<Ledger<Release2>>.self, probe)
        ) { _ in .fail }
        #expect(failure?.found.contains("CHECK constraint failed") == true)
    }
}
