// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftPlatform
import Testing

/// A cluster of durable state machines can start from an existing database, or from the state of a machine in memory.
@Suite(.timeLimit(.minutes(2)))
struct ImportTests {
    /// The rows of ``FileRows`` in memory. Its outputs are not encoded as those of a durable state machine, and its
    /// snapshot begins like that of one.
    struct MemoryRows: StateMachine {
        var rows: [Int64] = []

        init(_: Void) {}

        init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {
            _ = try reader.skip(1)
            rows = try [Int64](from: &reader)
        }

        mutating func apply(_ command: Int, _: ApplyContext) -> Int {
            rows.append(Int64(command))
            return rows.count
        }

        static func write(_ capture: MemoryRows, to writer: inout ByteWriter) {
            writer.write(UInt8(1))
            capture.rows.write(to: &writer)
        }

        static func write(output: Int, to writer: inout ByteWriter) {
            writer.write(Int64(output) + 1)
        }

        static func readOutput(from reader: inout ByteReader) throws(DecodingFailure) -> Int {
            Int(try reader.read(Int64.self) - 1)
        }
    }

    let probe = Locked(FileRows.Probe())
    let work: TemporaryDirectory

    init() throws { work = try TemporaryDirectory() }

    func store(_ rows: [Int], in directory: String) throws {
        var rest = rows[...]
        try FileRows.restore(
            { rest.popFirst().map { Array("\($0)".utf8) } }, into: directory, probe)
    }

    /// Imports a database with these rows, and returns the path of the backup.
    func makeBackup(of rows: [Int], named name: String = "import") throws -> String {
        let path = "\(work.path)/\(name)"
        try Backup.create(file: path, for: FileRows.self, environment: probe) {
            try store(rows, in: $0)
        }
        return path
    }

    func makeGroup(from backups: [String]) throws -> MachineGroup<Durable<FileRows>> {
        let group = try MachineGroup<Durable<FileRows>>(members: backups.count, probe)
        for (member, backup) in zip(1..., backups) {
            try Backup.restore(file: backup, into: POSIXFileSystem(directory: group.path(member)))
        }
        return group
    }

    /// A stopped member in memory that has these rows.
    func makeMemoryMember(with rows: [Int], hasSnapshot: Bool) async throws -> MachineGroup<
        MemoryRows
    > {
        let group = try MachineGroup<MemoryRows>(())
        let node = try group.start()
        for row in rows { _ = try await node.propose(row) }
        if hasSnapshot { try await node.snapshot() }
        try await group.stop()
        return group
    }

    @Test func `every member of an imported cluster has the rows, without a command for them`()
        async throws
    {
        let backup = try makeBackup(of: [1, 2, 3])
        let group = try makeGroup(from: [backup, backup, backup])
        let nodes = try await group.startAll()
        #expect(try await nodes[0].insert(4) == 4)
        for node in nodes { #expect(try await node.rows == [1, 2, 3, 4]) }
        #expect(probe.withLock { $0.applied } == 3)
        for member in 1...3 { try await group.stop(member) }
    }

    @Test func `an imported member rebuilds its lost files from the import and its log`()
        async throws
    {
        let group = try makeGroup(from: [makeBackup(of: [1, 2])])
        try await group.start().insert(3)
        try await group.stop()
        try FileTree.empty(group.path() + "/machine")
        #expect(try await group.start().rows == [1, 2, 3])
        try await group.stop()
    }

    @Test func `a standby copies the rows of an imported cluster that has run no command`()
        async throws
    {
        let (sources, standbys) = (
            try makeGroup(from: [makeBackup(of: [1, 2])]),
            try MachineGroup<Durable<FileRows>>(probe)
        )
        let (source, standby) = (try sources.start(), try standbys.start())
        try await standby.becomeStandby()
        let following = Task { await standby.follow(source, retryDelay: .milliseconds(5)) }
        try await waitUntil { (try? await standby.rows) == [1, 2] }
        following.cancel()
        for stop in [standbys.stop, sources.stop] { try await stop(1) }
    }

    @Test(.slow) func `members with different imports do not form a cluster`() async throws {
        let group = try makeGroup(from: [makeBackup(of: [1]), makeBackup(of: [2], named: "other")])
        for member in 1...2 { try group.start(member) }
        for member in 1...2 {
            let error = try await group.awaitFailure(member)
            #expect(error?.message.contains("not restored from the same backup") == true)
        }
    }

    @Test(arguments: ["rows", "rows.tmp"])
    func `an import replaces no existing file`(name: String) throws {
        try store([1], in: work.path)
        try Files.rename(work.path + "/rows", to: "\(work.path)/\(name)")
        let original = try Files.readAll("\(work.path)/\(name)", limit: 1000)
        let error = #expect(throws: RaftError.self) { try makeBackup(of: [2], named: "rows") }
        #expect(error?.code == .invalidConfiguration)
        #expect(try Files.readAll("\(work.path)/\(name)", limit: 1000) == original)
    }

    @Test func `a failed import names its cause and leaves no backup`() throws {
        func failure(version: MachineVersion = .first, _ fill: (String) throws -> Void) -> String {
            do {
                try Backup.create(
                    file: work.path + "/import", for: FileRows.self, environment: probe,
                    version: version, fill: fill)
                return "no error"
            } catch { return "\(error)" }
        }
        #expect(failure { _ in throw FileRows.Failure(description: "no source") } == "no source")
        #expect(failure { _ in }.contains("nothing to import"))
        #expect(
            failure { try Files.open($0 + "/rows", [.write, .create]).close() }
                .contains("cannot open the imported files"))
        #expect(failure(version: 2) { try store([1], in: $0) }.contains("machine version 2"))
        probe.withLock { $0.failingSnapshotStep = 2 }
        #expect(failure { try store([1, 2], in: $0) }.contains("database is locked"))
        #expect(try Files.list(work.path).isEmpty)
    }

    @Test func `a converted backup keeps the rows, and the replies of sessions and tokens`()
        async throws
    {
        let old = try MachineGroup<MemoryRows>(())
        let first = try old.start()
        let token = CommandToken([7])
        let stamp = SessionStamp(
            session: try await first.openSession(), sequence: 1, acknowledgedThrough: 0)
        _ = try await first.propose(10, as: token)
        _ = try await first.propose(20, as: stamp)
        let (before, after) = (work.path + "/memory", work.path + "/durable")
        let backup = try await first.backup(to: before)
        try await old.stop()
        let converted = try Backup.convert(
            file: before, of: MemoryRows.self, environment: (), to: after, for: FileRows.self,
            environment: probe
        ) { state, directory in
            try store(state.rows.map(Int.init), in: directory)
        }
        #expect(converted.index == backup.index && converted.time == backup.time)
        #expect(try Backup(file: before) == backup)
        let group = try makeGroup(from: [after])
        let node = try group.start()
        #expect(try await node.propose(10, as: token).output == 1)
        #expect(try await node.propose(20, as: stamp).output == 2)
        #expect(try await node.insert(30) == 3)
        #expect(try await node.rows == [10, 20, 30])
        try await group.stop()
    }

    /// The first snapshot is shorter than a durable one's header. In the second, the header seems to be followed by
    /// the end marker.
    @Test(arguments: [[1], [1, 2, 3]])
    func `a durable program refuses the snapshot of a machine in memory, which keeps working`(
        rows: [Int]
    ) async throws {
        let old = try await makeMemoryMember(with: rows, hasSnapshot: true)
        let error = try await MachineGroup<Durable<FileRows>>(probe).failureOfStart(
            on: POSIXFileSystem(directory: old.path()))
        #expect(error?.code == .undecodableEntry)
        #expect(error?.message.contains("Backup.convert") == true)
        #expect(try await old.start().read { $0.rows.map(Int.init) } == rows)
        try await old.stop()
    }

    @Test func `a durable program replays the whole log of a machine in memory`() async throws {
        let old = try await makeMemoryMember(with: [1, 2], hasSnapshot: false)
        let group = try MachineGroup<Durable<FileRows>>(probe)
        #expect(try await group.start(on: POSIXFileSystem(directory: old.path())).rows == [1, 2])
        try await group.stop()
        withExtendedLifetime(old) {}
    }

    @Test(arguments: [false, true])
    func `a machine in memory refuses the directory of a durable one, which keeps working`(
        hasSnapshot: Bool
    ) async throws {
        let group = try MachineGroup<Durable<FileRows>>(probe)
        let node = try group.start()
        try await node.insert(1)
        if hasSnapshot { try await node.snapshot() }
        try await group.stop()
        let error = try await MachineGroup<MemoryRows>(()).failureOfStart(
            on: POSIXFileSystem(directory: group.path()))
        #expect(error?.message.contains("holds the files of a DurableStateMachine") == true)
        #expect(try await group.start().rows == [1])
        try await group.stop()
    }
}
