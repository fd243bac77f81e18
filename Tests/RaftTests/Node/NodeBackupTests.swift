// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import Raft

/// Whole nodes whose state leaves them as a file, and begins another cluster, on real files.
@Suite(.serialized, .timeLimit(.minutes(1))) struct NodeBackupTests {
    private let group: TestGroup
    private let files: POSIXFileSystem

    init() throws {
        group = try TestGroup(members: 3)
        files = POSIXFileSystem(directory: group.directory.path)
    }

    /// Takes a snapshot of a node away, in parts of a few bytes.
    /// - Parameter meanwhile: Called whenever a part was read.
    private func save(
        _ node: RaftNode<Counter>, as name: String = "saved",
        meanwhile: () async throws -> Void = {}
    ) async throws {
        let index = try await snapshot(of: node)
        let file = try files.open(name, .create)
        defer { files.close(file) }
        var offset = 0
        while true {
            let bytes = try #require(await part(of: index, from: offset, of: node))
            if bytes.isEmpty { return }
            try await meanwhile()
            try files.write(file, at: offset, bytes)
            offset += bytes.count
        }
    }

    private func part(
        of index: LogIndex, from offset: Int, of node: RaftNode<Counter>
    ) async -> [UInt8]? {
        await withCheckedContinuation { continuation in
            node.readSnapshot(at: index, from: offset, count: 50) {
                continuation.resume(returning: $0)
            }
        }
    }

    /// Has a node write its state down.
    private func snapshot(of node: RaftNode<Counter>) async throws -> LogIndex {
        let applied = try await node.propose(0).index
        node.takeSnapshot()
        try await waitUntil { await node.status().snapshotIndex >= applied }
        return await node.status().snapshotIndex
    }

    /// Another cluster, each of whose members begins with what was saved.
    private func restored(_ members: Int = 3) throws -> TestGroup {
        let other = try TestGroup(members: members, on: group.network)
        for peer in other.peers { try restore("saved", for: peer, of: other) }
        return other
    }

    private func restore(_ name: String, for peer: Peer, of other: TestGroup) throws {
        let directory = POSIXFileSystem(directory: "\(other.directory.path)/\(peer.id)")
        _ = try Backup.copy(name, of: files, into: directory)
    }

    @Test func `a new cluster goes on from a backup, with members of its own`() async throws {
        let old = try await group.startAll()
        let token = CommandToken(Array("once".utf8), window: .seconds(3600))
        // Each member has had commands of its own in the log.
        for running in old { for _ in 0..<5 { _ = try await running.node.propose(1) } }
        let first = try await old[0].node.propose(100, as: token)
        try await save(old[1].node)
        let cluster = await old[0].node.status().cluster
        let session = try await old[0].node.openSession()
        for running in old { try await running.stop() }

        let backup = try Backup("saved", in: files)
        #expect(backup.cluster == cluster && backup.origin.members == group.peers)
        let other = try restored()
        let new = try await other.startAll()
        #expect(try await new[2].node.read { $0.total } == 115)
        // None of them takes what it is asked for the first time for a repeat of what its namesake was asked.
        for running in new { #expect(try await running.node.propose(0).output == 115) }
        #expect(try await new[0].node.propose(100, as: token).output == first.output)
        #expect(try await new[0].node.openSession() > session)
        let status = await new[0].node.status()
        #expect(status.cluster != cluster && status.appliedIndex > backup.origin.last.index)
        #expect(status.clusterTime >= backup.origin.time)
        for running in new { try await running.stop() }

        // Nor is the backup needed any more.
        let again = try await other.startAll()
        #expect(try await again[0].node.propose(1).output == 116)
        for running in again { try await running.stop() }
    }

    @Test func `two clusters that are restored from one backup share no session id`() async throws {
        let old = try await group.startAll()
        try await save(old[0].node)
        for running in old { try await running.stop() }
        var sessions: [SessionID] = []
        for _ in 0..<2 {
            let new = try await restored(1).startAll()
            sessions.append(try await new[0].node.openSession())
            try await new[0].stop()
        }
        #expect(sessions[0] != sessions[1])
    }

    @Test func `members that don't begin with the same found no cluster`() async throws {
        let old = try await group.startAll()
        try await save(old[0].node)
        try await save(old[0].node, as: "later")
        for running in old { try await running.stop() }
        for name in [nil, "later"] {
            let other = try TestGroup(members: 2)
            try restore("saved", for: other.peers[0], of: other)
            if let name { try restore(name, for: other.peers[1], of: other) }
            let nodes = try other.peers.map { try other.makeNode($0) }
            let error = await withTaskGroup(of: RaftError?.self) { lives in
                for node in nodes {
                    lives.addTask {
                        do throws(RaftError) { try await node.run() } catch { return error }
                        return nil
                    }
                }
                let first = await lives.next()
                // Whoever notices first may have told the other nothing.
                for node in nodes { node.stop() }
                return first ?? nil
            }
            #expect(error?.code == .invalidConfiguration)
            #expect(error?.message.contains("the same backup") == true)
        }
    }

    @Test(arguments: [false, true])
    func `a damaged snapshot is not given to its end, and is written anew`(isCut: Bool)
        async throws
    {
        let running = try await group.startAll()
        let node = running[0].node
        let index = try await snapshot(of: node)
        let path = "\(group.peers[0].id)/\(SnapshotStore.path(index))"
        let file = try files.open(path, .update)
        let size = try files.size(of: file)
        if isCut {
            try files.truncate(file, to: size - 20)
        } else {
            try files.write(file, at: size / 2, Array("damage".utf8))
        }
        files.close(file)
        func length(of index: LogIndex) async -> Int? {
            var offset = 0
            while let bytes = await part(of: index, from: offset, of: node) {
                if bytes.isEmpty { return offset }
                offset += bytes.count
            }
            return nil
        }
        #expect(await length(of: index) == nil)
        try await waitUntil { await length(of: await node.status().snapshotIndex) ?? 0 >= size }
        for member in running { try await member.stop() }
    }

    @Test func `a snapshot stays for whoever takes it away, whatever comes after it`()
        async throws
    {
        let running = try await group.startAll()
        let node = running[0].node
        let unread = try await snapshot(of: node)
        try await save(node) { _ = try await snapshot(of: node) }
        #expect(try Backup("saved", in: files).origin.last.index > unread)
        #expect(await part(of: unread, from: 0, of: node) == nil)
        for running in running { try await running.stop() }
        #expect(await part(of: unread, from: 0, of: node) == nil)
    }

    @Test func `a backup of which any byte is another one, or missing, is refused`() async throws {
        let running = try await group.startAll()
        try await save(running[0].node)
        for running in running { try await running.stop() }
        let bytes = try Files.readAll("\(group.directory.path)/saved", limit: 1 << 20)
        let file = try files.open("saved", .update)
        defer { files.close(file) }
        for place in bytes.indices {
            try files.write(file, at: place, [bytes[place] ^ 0x10])
            let error = #expect(throws: RaftError.self) { try Backup("saved", in: files) }
            #expect(error?.code == .logDamaged && error?.message.contains("saved") == true)
            try files.write(file, at: place, [bytes[place]])
        }
        _ = try Backup("saved", in: files)
        for length in [0, 5, 40, bytes.count - 1] {
            try files.truncate(file, to: length)
            #expect(throws: RaftError.self) { try Backup("saved", in: files) }
        }
    }

    @Test func `nothing is restored over a member's data`() async throws {
        let running = try await group.startAll()
        try await save(running[0].node)
        let inUse = #expect(throws: RaftError.self) {
            try restore("saved", for: group.peers[0], of: group)
        }
        #expect(inUse?.code == .directoryLocked)
        for running in running { try await running.stop() }
        let taken = #expect(throws: RaftError.self) {
            try restore("saved", for: group.peers[0], of: group)
        }
        #expect(taken?.code == .directoryUnusable)
    }

    @Test func `of a member whose log is lost its snapshot is left, and that is told`() async throws
    {
        let running = try await group.startAll()
        _ = try await running[1].node.propose(5)
        _ = try await snapshot(of: running[1].node)
        _ = try await running[1].node.propose(1)
        for running in running { try await running.stop() }
        let directory = POSIXFileSystem(directory: "\(group.directory.path)/2")
        for name in try directory.list("wal") { try directory.remove("wal/\(name)") }

        var recovery = try DisasterRecovery<Counter>(in: directory)
        #expect(recovery.loss == .unknown)
        _ = try recovery.commit()
        let alone = try TestGroup(members: 1)
        let node = try await alone.start(alone.peers[0], fileSystem: directory)
        #expect(try await node.node.propose(0).output == 5)
        try await node.stop()
    }

    @Test(arguments: [false, true])
    func `what one member has left can begin another cluster`(isInterrupted: Bool) async throws {
        let running = try await group.startAll()
        for _ in 0..<5 { _ = try await running[1].node.propose(1) }
        _ = try await snapshot(of: running[1].node)
        let total = try await running[1].node.propose(1).output
        let cluster = try #require(await running[1].node.status().cluster)
        for running in running { try await running.stop() }

        let path = "\(group.directory.path)/2"
        let directory = POSIXFileSystem(directory: path)
        var recovery = try DisasterRecovery<Counter>(in: directory)
        #expect(recovery.origin.members == group.peers)
        let aside = try recovery.commit()
        let archived = try Files.list("\(path)/\(aside)").map {
            StartID($0) == nil ? $0 : "start"
        }
        #expect(archived.sorted() == ["crashes", "identity", "snapshots", "start", "wal"])
        if isInterrupted {
            try directory.rename("\(aside)/wal", to: "wal")
        }
        #expect(try RecoveryArchive(in: directory).finish() == aside)
        #expect(try !directory.list("").contains("wal"))

        let alone = try TestGroup(members: 1)
        let node = try await alone.start(alone.peers[0], fileSystem: directory)
        #expect(try await node.node.propose(1).output == total + 1)
        #expect(await node.node.status().cluster != cluster)
        try await node.stop()
    }
}
