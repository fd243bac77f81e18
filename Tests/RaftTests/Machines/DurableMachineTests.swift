// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import SwiftRaftPlatform
import Testing

@Suite(.timeLimit(.minutes(2)))
struct DurableMachineTests {
    let probe = Locked(FileRows.Probe())
    var counts: FileRows.Probe { probe.withLock { $0 } }

    func makeGroup(members: Int = 1) throws -> MachineGroup<Durable<FileRows>> {
        try MachineGroup(members: members, probe)
    }

    @Test func `concurrent commands are applied once each, also across a restart`() async throws {
        let group = try makeGroup()
        let node = try group.start()
        try await withThrowingDiscardingTaskGroup { tasks in
            for number in 0..<200 { tasks.addTask { _ = try await node.propose(number) } }
        }
        try await group.stop()
        #expect(counts.open == 0)
        #expect(try await group.start().rows.sorted() == Array(0..<200))
        #expect(counts.applied == 200)
    }

    @Test func `after a restart, a retry gets the first reply from before or after the snapshot`()
        async throws
    {
        let group = try makeGroup()
        var node = try group.start()
        for number in 1...6 {
            try await node.insert(number)
            if number == 3 { try await node.awaitSnapshot() }
        }
        try await group.stop()
        node = try group.start()
        for number in 1...7 { #expect(try await node.insert(number) == number) }
        #expect(counts.applied == 7 && counts.restored == 0)
    }

    @Test func `replies leave the metadata once a snapshot has them`() async throws {
        let group = try makeGroup()
        let node = try group.start()
        for number in 1...10 { try await node.insert(number) }
        try await node.awaitSnapshot()
        _ = try await node.propose(0)
        #expect(try await node.query { $0.contents.metadata.count } == 1)
        try await group.stop()
    }

    @Test(arguments: [false, true])
    func `a state that has lost transactions catches up`(isBeforeSnapshot: Bool) async throws {
        let (group, old) = (try makeGroup(), try TemporaryDirectory())
        var node = try group.start()
        try await node.insert(1)
        try FileTree.copy(group.path() + "/machine", to: old.path)
        try await node.insert(2)
        if isBeforeSnapshot { try await node.awaitSnapshot() }
        _ = try await node.propose(3)
        try await group.stop()
        try Files.rename(old.path + "/rows", to: group.path() + "/machine/rows")
        node = try group.start()
        #expect(try await node.insert(2) == 2)
        #expect(try await node.rows == [1, 2, 3])
        #expect(counts.applied == (isBeforeSnapshot ? 4 : 5))
    }

    @Test(arguments: [["machine"], ["machine", "machine.complete"]])
    func `a member without its log keeps its files, and starts once they are moved away`(
        kept: [String]
    ) async throws {
        let (group, withoutLog) = (try makeGroup(), try makeGroup())
        let node = try group.start()
        for number in 1...3 { try await node.insert(number) }
        try await group.stop()
        let path = withoutLog.path()
        try Files.makeDurableDirectory(path)
        for name in kept { try Files.rename("\(group.path())/\(name)", to: "\(path)/\(name)") }
        let error = try await withoutLog.failureOfStart()
        #expect(error?.code == .directoryUnusable && !Files.exists(path + "/identity"))
        #expect(try FileRows(directory: path + "/machine", probe).contents.rows.count == 3)
        try Files.rename(path + "/machine", to: path + "/given-up")
        #expect(try await withoutLog.start().rows == [])
    }

    @Test func `an error stops the member and never becomes a reply`() async throws {
        let group = try makeGroup()
        let node = try group.start()
        try await node.insert(1)
        probe.withLock { $0.failsCommit = true }
        await #expect(throws: ProposalError.outcomeUnknown) { try await node.insert(2) }
        let error = await #expect(throws: RaftError.self) { try await group.stop() }
        #expect(error?.message.contains("cannot commit: write rows") == true)
        probe.withLock { $0.failsCommit = false }
        #expect(try await group.start().insert(2) == 2)
    }

    @Test func `a second node on a directory opens nothing`() async throws {
        let group = try makeGroup()
        try await group.start().ready()
        let error = await #expect(throws: RaftError.self) { try await group.make().run() }
        #expect(error?.code == .directoryLocked && counts.mostOpen == 1)
    }

    @Test func `a member behind the log gets the state and the replies from a snapshot`()
        async throws
    {
        let group = try makeGroup(members: 3)
        group.configure = { ($0.segmentBytes, $0.options.windowBytes) = (1024, 0) }
        let nodes = try await group.startAll()
        try await group.stop(3)
        for number in 1...40 {
            try await nodes[0].insert(number)
            for node in nodes[..<2] where number % 4 == 0 { try await node.awaitSnapshot() }
        }
        let late = try group.start(3)
        #expect(try await late.insert(7) == 7)
        #expect(try await late.rows == Array(1...40))
        #expect(counts.restored == 1 && counts.mostOpen == 3)
        try await group.stop(3)
    }

    @Test func `a recovered directory keeps its rows and replies`() async throws {
        let group = try makeGroup()
        try await group.start().insert(5)
        try await group.stop()
        try DisasterRecovery<Durable<FileRows>>.recover(
            in: POSIXFileSystem(directory: group.path()), environment: probe)
        let node = try group.start()
        #expect(try await [node.insert(6), node.insert(5)] == [2, 1])
        try await group.stop()
    }

    @Test func `a standby follows, restarts and is promoted with the source's replies`()
        async throws
    {
        let groups = [try makeGroup(), try makeGroup()]
        let (source, first) = (try groups[0].start(), try groups[1].start())
        try await source.insert(1)
        for number in 7...9 { try await first.insert(number) }
        try await first.becomeStandby()
        Task { await first.follow(source, retryDelay: .milliseconds(5)) }
        try await waitUntil { (try? await first.rows) == [1] }
        try await source.insert(2)
        try await waitUntil { (try? await first.rows) == [1, 2] }
        try await groups[1].stop()
        let second = try groups[1].start()
        try await second.promote()
        for number in [3, 2, 1] { #expect(try await second.insert(number) == number) }
        #expect(counts.restored == 1 && counts.mostOpen == 2)
        try await groups[1].stop()
    }

    @Test func `watchers and followers of commands continue from the durable state`() async throws {
        let group = try makeGroup()
        try await group.start().insert(1)
        try await group.stop()
        let node = try group.start()
        #expect(try await node.waitFor { try? $0.machine.contents.rows } == [1])
        let commands = try await node.appliedCommands()
        try await node.insert(2)
        #expect(try await commands.first { _ in true }?.output == 2)
        try await group.stop()
    }

    @Test(
        arguments: [
            (nil, nil), (.writesBeforeCommit, "undoes exactly"),
            (.forgetsMetadata, "metadata survives"), (.liveSnapshot, "a snapshot restores"),
            (.skipsByIndex, "every command of an entry"), (.sharesFile, "share nothing"),
            (.throwsForInput, "throws only"),
        ] as [(FileRows.Mistake?, String?)])
    func `the conformance check names each mistake`(mistake: FileRows.Mistake?, words: String?) {
        probe.withLock { $0.mistake = mistake }
        let failure = Conformance.failure(of: FileRows.self, environment: probe, commands: 60) {
            Int($0.next(below: 5))
        } state: {
            $0.contents.rows
        }
        #expect(
            words.map { failure?.property.contains($0) == true } ?? (failure == nil),
            "\(failure?.description ?? "")")
    }

    @Test(.slow) func `the simulator runs a durable state machine`() {
        var simulation = Simulation<Durable<FileRows>>(seed: 1, members: 3, environment: probe)
        simulation.clients(2) { .propose(Int($0.next(below: 5))) }
        #expect(simulation.run(for: .seconds(2)).failure == nil)
        #expect(counts.applied > 0)
    }

    @Test(.slow) func `the simulator reports an error of the state machine`() {
        probe.withLock { $0.mistake = .throwsForInput }
        var simulation = Simulation<Durable<FileRows>>(seed: 1, members: 3, environment: probe)
        simulation.clients(4) { _ in .propose(3) }
        #expect(
            simulation.run(for: .seconds(3)).failure?.found.contains("cannot apply command") == true
        )
    }

    @Test func `a cancelled read ends while the state machine is blocked`() async throws {
        let group = try makeGroup()
        let node = try group.start()
        let (started, release) = (Gate(), Gate())
        let read = Task {
            try await node.query { _ in
                started.open()
                release.wait()
            }
        }
        try await waitUntil { started.isOpen }
        read.cancel()
        await #expect(throws: ReadError.cancelled) { try await read.value }
        release.open()
        try await group.stop()
    }
}
