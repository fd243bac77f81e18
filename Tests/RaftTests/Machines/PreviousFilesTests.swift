// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftPlatform
import Testing

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// A member sets aside the files that it has to replace but could not compare with its log.
@Suite(.timeLimit(.minutes(2)))
struct PreviousFilesTests {
    typealias Group = MachineGroup<Durable<FileRows>>

    let probe = Locked(FileRows.Probe())

    func storedRows(in directory: String) throws -> [Int] {
        try FileRows(directory: directory, probe).contents.rows
    }

    /// Returns a stopped member whose snapshot has the rows 1 to 9. Its files have the rows 1 and 100, from a copy of
    /// its data directory that has run separately.
    /// - Parameter starts: How often the copy has started. Each start begins a term.
    func makeMemberWithForkedFiles(starts: Int) async throws -> Group {
        let (group, copy) = (try Group(probe), try TemporaryDirectory())
        try await group.start().insert(1)
        try await group.stop()
        try FileTree.copy(group.path(), to: copy.path)
        for start in 1...starts {
            let fork = try group.start(on: POSIXFileSystem(directory: copy.path))
            _ = try await fork.rows
            if start == starts { try await fork.insert(100) }
            try await group.stop()
        }
        let node = try group.start()
        for number in 2...9 { try await node.insert(number) }
        try await node.snapshot()
        try await group.stop()
        try Files.rename(copy.path + "/machine/rows", to: group.path() + "/machine/rows")
        return group
    }

    @Test func `files with a later term than the snapshot that covers them are refused`()
        async throws
    {
        let group = try await makeMemberWithForkedFiles(starts: 2)
        let error = try await group.failureOfStart()
        #expect(error?.code == .directoryUnusable)
        #expect(error?.message.contains("cannot be part of this member's log") == true)
        #expect(try storedRows(in: group.path() + "/machine") == [1, 100])
    }

    @Test(arguments: [false, true])
    func `files that the snapshot covers only by their index are set aside with a warning`(
        isLink: Bool
    ) async throws {
        let group = try await makeMemberWithForkedFiles(starts: 1)
        let (machine, volume) = (group.path() + "/machine", group.directory.path + "/volume")
        if isLink {
            try Files.rename(machine, to: volume)
            try #require(symlink(volume, machine) == 0)
        }
        #expect(try await group.start().rows == Array(1...9))
        try await group.stop()
        #expect(try storedRows(in: machine + ".previous") == [1, 100])
        #expect(try storedRows(in: isLink ? volume : machine) == Array(1...9))
        let warnings = group.events.withLock { $0 }.filter { $0.logLevel == .warning }
        #expect(warnings.contains { $0.description.contains("machine.previous") })
    }

    @Test(arguments: [7, 8])
    func `files that were set aside stay, and a member stops instead of keeping a ninth set`(
        sets: Int
    ) async throws {
        let group = try await makeMemberWithForkedFiles(starts: 1)
        let earlier = (1...sets).map {
            group.path() + "/machine.previous" + ($0 > 1 ? ".\($0)" : "")
        }
        for path in earlier {
            try Files.makeDurableDirectory(path)
            try Files.open(path + "/earlier", [.write, .create]).close()
        }
        if sets == 8 {
            #expect(try await group.failureOfStart()?.message.contains("Remove those sets") == true)
        } else {
            #expect(try await group.start().rows == Array(1...9))
            try await group.stop()
        }
        let kept = sets == 8 ? "/machine" : "/machine.previous.8"
        #expect(try storedRows(in: group.path() + kept) == [1, 100])
        for path in earlier { #expect(try Files.list(path) == ["earlier"]) }
    }

    @Test func `files that have matched the log are not kept when a snapshot is installed`()
        async throws
    {
        let group = try Group(members: 3, probe)
        group.configure = { ($0.segmentBytes, $0.options.windowBytes) = (1024, 0) }
        let nodes = try await group.startAll()
        try await nodes[2].insert(1)
        try await nodes[2].snapshot()
        try await group.stop(3)
        for number in 2...40 {
            try await nodes[0].insert(number)
            for node in nodes[..<2] where number % 4 == 0 { try await node.awaitSnapshot() }
        }
        let late = try group.start(3)
        try await waitUntil { (try? await late.rows) == Array(1...40) }
        #expect(probe.withLock { $0.restored } == 1)
        #expect(!Files.exists(group.path(3) + "/machine.previous"))
        for member in 1...3 { try await group.stop(member) }
    }

    /// Makes a member's files report damage when they are opened, or when the replay reads a stored reply.
    func damageFiles(in dataDirectory: String, atOpen: Bool) throws {
        let name = atOpen ? FileRows.damagedFile : FileRows.damagedRepliesFile
        try Files.open("\(dataDirectory)/machine/\(name)", [.write, .create]).close()
    }

    @Test(arguments: [false, true], [false, true])
    func `files that are damaged at a start are set aside and rebuilt`(
        atOpen: Bool, hasSnapshot: Bool
    ) async throws {
        let group = try Group(members: 3, probe)
        let node = try await group.startAll()[2]
        try await node.insert(1)
        if hasSnapshot { try await node.snapshot() }
        try await node.insert(2)
        try await group.stop(3)
        try damageFiles(in: group.path(3), atOpen: atOpen)
        let repaired = try group.start(3)
        try await waitUntil { (try? await repaired.rows) == [1, 2] }
        #expect(try await repaired.insert(2) == 2)
        for member in 1...3 { try await group.stop(member) }
        #expect(try Files.list(group.path(3) + "/machine") == ["rows"])
        #expect(try Files.list(group.path(3) + "/machine.previous").count == 2)
    }

    @Test(arguments: [false, true])
    func `the only member keeps files that are damaged at a start, and stops`(atOpen: Bool)
        async throws
    {
        let group = try Group(probe)
        let node = try group.start()
        try await node.insert(1)
        try await node.snapshot()
        try await node.insert(2)
        try await group.stop()
        try damageFiles(in: group.path(), atOpen: atOpen)
        let error = try await group.failureOfStart()
        #expect(error?.message.contains("no other member has the state") == true)
        #expect(try Files.list(group.path() + "/machine").count == 2)
    }
}
