// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftPlatform
import Testing

/// A member deletes a durable state machine's files only if another source contains all that they do.
@Suite(.timeLimit(.minutes(2)))
struct OnlyCopyTests {
    let probe = Locked(FileRows.Probe())

    /// A stopped member that has these rows.
    func makeMember(with rows: ClosedRange<Int>) async throws -> MachineGroup<Durable<FileRows>> {
        let group = try MachineGroup<Durable<FileRows>>(probe)
        let node = try group.start()
        for number in rows { try await node.insert(number) }
        try await group.stop()
        return group
    }

    func storedRows(in dataDirectory: String) throws -> [Int] {
        try FileRows(directory: dataDirectory + "/machine", probe).contents.rows
    }

    func expectRefusal(_ error: RaftError?, saying words: String = "Nothing was deleted") {
        #expect(error?.code == .directoryUnusable)
        #expect(error?.message.contains(words) == true, "\(error?.message ?? "no error")")
    }

    @Test func `the files of another cluster are kept until they are moved away`() async throws {
        let (group, other) = (try await makeMember(with: 1...1), try await makeMember(with: 7...9))
        try Files.rename(other.path() + "/machine/rows", to: group.path() + "/machine/rows")
        expectRefusal(try await group.failureOfStart(), saying: "belong to cluster")
        #expect(try storedRows(in: group.path()) == [7, 8, 9])
        try Files.rename(group.path() + "/machine", to: group.path() + "/given-up")
        #expect(try await group.start().rows == [1])
        try await group.stop()
    }

    @Test func `files without a marker are kept, and an empty marker makes them usable`()
        async throws
    {
        let group = try await makeMember(with: 1...3)
        let marker = group.path() + "/machine.complete"
        try Files.unlink(marker)
        expectRefusal(try await group.failureOfStart(), saying: "machine.complete is missing")
        try Files.open(marker, [.write, .create]).close()
        #expect(try await group.start().rows == [1, 2, 3])
        #expect(probe.withLock { $0.applied } == 3)
        try await group.stop()
    }

    @Test(arguments: [nil, [1, 2, 3, 4, 5]] as [[UInt8]?])
    func `files with a missing or damaged header are kept`(header: [UInt8]?) async throws {
        let group = try await makeMember(with: 1...3)
        try FileRows(directory: group.path() + "/machine", probe).commit(metadata: [(0, header)])
        expectRefusal(try await group.failureOfStart(), saying: "no intact record")
        #expect(try storedRows(in: group.path()) == [1, 2, 3])
    }

    /// Each start appends an entry, so the log soon has as many entries as the files, but other ones.
    @Test(arguments: [2, 9])
    func `files that are ahead of the only log are kept at every start`(last: Int) async throws {
        let (group, old) = (try await makeMember(with: 1...1), try TemporaryDirectory())
        try FileTree.copy(group.path(), to: old.path)
        let node = try group.start()
        for number in 2...last { try await node.insert(number) }
        try await group.stop()
        try Files.rename(group.path() + "/machine/rows", to: old.path + "/machine/rows")
        for _ in 1...4 {
            expectRefusal(try await group.failureOfStart(on: POSIXFileSystem(directory: old.path)))
        }
        #expect(try storedRows(in: old.path) == Array(1...last))
    }

    @Test(.slow, arguments: [false, true])
    func `a follower keeps files that are ahead of its cluster`(hasClient: Bool) async throws {
        let group = try MachineGroup<Durable<FileRows>>(members: 3, probe)
        let old = try TemporaryDirectory()
        try await group.startAll()[2].insert(1)
        for member in 1...3 { try await group.stop(member) }
        try FileTree.copy(group.directory.path, to: old.path)
        let nodes = try await group.startAll()
        for number in 2...20 { try await nodes[2].insert(number) }
        for member in 1...3 { try await group.stop(member) }
        try Files.rename(group.path(3) + "/machine/rows", to: old.path + "/3/machine/rows")
        let others = try (1...2).map {
            try group.start($0, on: POSIXFileSystem(directory: "\(old.path)/\($0)"))
        }
        for node in others { try await node.ready() }
        let follower = try group.start(3, on: POSIXFileSystem(directory: old.path + "/3"))
        if hasClient { await #expect(throws: ReadError.self) { try await follower.rows } }
        expectRefusal(try await group.awaitFailure(3), saying: "the cluster has not committed")
        #expect(try storedRows(in: old.path + "/3") == Array(1...20))
        for member in 1...2 { try await group.stop(member) }
    }

    @Test func `files that lack replies are rebuilt once the log has confirmed their commands`()
        async throws
    {
        let group = try await makeMember(with: 1...3)
        var node = try group.start()
        try await node.ready()
        try await node.awaitSnapshot()
        try await node.insert(4)
        try await group.stop()
        try FileTree.empty(group.path() + "/snapshots")
        node = try group.start()
        // The rebuild fails the proposals that are pending.
        try await node.ready()
        #expect(try await node.insert(2) == 2)
        #expect(try await node.rows == [1, 2, 3, 4])
        try await group.stop()
    }

    @Test func `the files of an unfinished restore are replaced`() async throws {
        let group = try await makeMember(with: 1...3)
        let node = try group.start()
        try await node.ready()
        try await node.awaitSnapshot()
        try await group.stop()
        try FileTree.empty(group.path() + "/machine")
        probe.withLock { $0.failsCommit = true }
        #expect(try await group.failureOfStart()?.code == .inputOutput)
        #expect(try storedRows(in: group.path()) == [1, 2, 3])
        probe.withLock { $0.failsCommit = false }
        #expect(try await group.start().rows == [1, 2, 3])
        #expect(probe.withLock { $0.restored } == 2)
        try await group.stop()
    }
}
