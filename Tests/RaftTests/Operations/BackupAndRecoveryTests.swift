// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.serialized, .timeLimit(.minutes(1))) struct BackupAndRecoveryTests {
    private let cluster: LoopbackCluster
    private var file: String { cluster.path("saved") }

    init() throws { cluster = try LoopbackCluster() }

    @Test func `a follower's backup holds every acknowledged command and starts a new cluster`()
        async throws
    {
        let (old, addresses) = try await cluster.bootstrap("1", "2", "3")
        let first = await leader(of: old)
        let follower = old[(first + 1) % 3].node
        try await follower.backup(to: file)
        let applied = try await old[first].node.propose(42)
        let backup = try await follower.backup(to: file)
        #expect(backup.index >= applied.index && backup.members.map(\.address) == addresses)
        #expect(try Backup(file: file) == backup)
        #expect(try Files.readAll(file, limit: 1 << 20).count == backup.byteCount)
        for running in old { try await running.stop() }

        let error = #expect(throws: RaftError.self) {
            try Backup.restore(file: file, into: cluster.files("1"))
        }
        #expect(error?.code == .directoryUnusable)
        for name in ["a", "b"] { try Backup.restore(file: file, into: cluster.files(name)) }
        let new = try await cluster.bootstrap("a", "b").nodes
        #expect(try await new[1].node.propose(1).output == 43)
        #expect(await new[0].node.status().cluster != backup.cluster)
        for running in new { try await running.stop() }
    }

    @Test func `a backup of several parts is complete`() async throws {
        let address = LoopbackCluster.freeAddress()
        let backup = try await RaftNode<Blob>.with(
            NodeConfiguration(member: 1, of: [address]), transport: cluster.transport(address),
            fileSystem: cluster.files("1")
        ) { node in
            _ = try await node.propose(5 << 19)
            return try await node.backup(to: file)
        }
        #expect(backup.byteCount > 5 << 19)
    }

    @Test func `a printed backup shows its cluster, index, time and size`() async throws {
        let running = try await cluster.bootstrap("1").nodes[0]
        let backup = try await running.node.backup(to: file)
        let expected =
            "Backup(cluster: \(backup.cluster), index: \(backup.index.rawValue), "
            + "time: \(backup.time.milliseconds), bytes: \(backup.byteCount))"
        #expect("\(backup)" == expected)
        try await running.stop()
    }

    @Test func `a failed backup leaves the earlier file, and a stale one needs no majority`()
        async throws
    {
        let nodes = try await cluster.bootstrap("1", "2").nodes
        let node = nodes[0].node
        let earlier = try await node.backup(to: file)
        let applied = try await node.propose(1)
        try await nodes[1].stop()
        await #expect(throws: BackupError.unavailable(.deadlineExceeded)) {
            try await node.backup(to: file, timeout: .milliseconds(50))
        }
        #expect(try Backup(file: file) == earlier)
        #expect(try await node.backup(to: file, consistency: .stale).index >= applied.index)
        try await nodes[0].stop()
        await #expect(throws: BackupError.unavailable(.stopped)) { try await node.backup(to: file) }
    }

    @Test func `a writer excludes other writers and commits nothing but a whole backup`() throws {
        do {
            let writer = try BackupWriter(file: file)
            let locked = #expect(throws: RaftError.self) { try BackupWriter(file: file) }
            #expect(locked?.code == .directoryLocked)
            try writer.append(Array("not a backup".utf8))
            let error = #expect(throws: RaftError.self) { try writer.commit() }
            #expect(error?.code == .logDamaged)
        }
        #expect(try Files.list(cluster.directory.path) == [])
        for path in [cluster.directory.path, cluster.path(""), cluster.path("missing/saved")] {
            #expect(throws: RaftError.self) { try BackupWriter(file: path) }
        }
    }

    @Test func `the last survivor is recovered as a new cluster that others can join`() async throws
    {
        let old = try await cluster.bootstrap("1", "2", "3").nodes
        _ = try await old[0].node.propose(42)
        let locked = #expect(throws: RaftError.self) {
            try DisasterRecovery<Counter>.recover(in: cluster.files("1"))
        }
        #expect(locked?.code == .directoryLocked)
        for running in old { try await running.stop() }

        let backup = try DisasterRecovery<Counter>.recover(in: cluster.files("1"))
        #expect(try DisasterRecovery<Counter>.recover(in: cluster.files("1")) == backup)
        let (new, addresses) = try await cluster.bootstrap("1")
        let transport = try cluster.transport(LoopbackCluster.freeAddress())
        let second = try await cluster.run(
            transport.join(through: addresses, in: cluster.files("b")), transport, in: "b")
        #expect(try await second.node.read { $0.total } == 42)
        for running in [second] + new { try await running.stop() }
    }

    @Test func `recovery from a damaged log needs consent`() async throws {
        let old = try await cluster.bootstrap("1").nodes[0]
        _ = try await old.node.propose(42)
        let index = try await old.node.snapshot()
        try await old.stop()
        let files = cluster.files("1")
        for name in try files.list("wal") { try files.remove("wal/\(name)") }
        let error = #expect(throws: RaftError.self) {
            try DisasterRecovery<Counter>.recover(in: files)
        }
        #expect(error?.message.contains("acceptingLoss") == true)
        #expect(
            try DisasterRecovery<Counter>.recover(in: files, acceptingLoss: true).index == index)
    }
}

/// A state machine whose command sets the size of its state.
private struct Blob: StateMachine {
    var size: Int64 = 0
    init(_: Void) {}
    init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {
        size = try reader.read()
        _ = try reader.skip(Int(size))
    }
    mutating func apply(_ command: Int64, _: ApplyContext) -> Int64 {
        size = command
        return size
    }
    static func write(_ capture: Blob, to writer: inout ByteWriter) {
        writer.write(capture.size)
        writer.write(raw: [UInt8](repeating: 7, count: Int(capture.size)))
    }
}
