// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

@Suite(.timeLimit(.minutes(1))) struct BadArgumentTests {
    @Test func `a state machine that declares version 0 gets no node`() async {
        struct Zero: StateMachine, Codable {
            static let machineVersions = MachineVersion(0)...1
            init(_: Void) {}
            func apply(_ command: Int, _: ApplyContext) -> Int { command }
        }
        let error = await #expect(throws: RaftError.self) {
            _ = try await ServiceGroup<Zero>(members: 1)
        }
        #expect(
            error?.code == .invalidConfiguration && error?.message.contains("version 0") == true)
    }

    @Test func `a command with a bad token or stamp is rejected`() async throws {
        let group = try await ServiceGroup<Counter>(members: 1)
        let node = group.nodes[0]
        let long = [UInt8](repeating: 1, count: 257)
        for token in [
            CommandToken([]), CommandToken(long), CommandToken([1], window: .zero),
            CommandToken([1], window: .seconds(Int64.max)),
        ] {
            await #expect(throws: ProposalError.rejected(.malformed)) {
                try await node.propose(1, as: token)
            }
            var batch = ProposalBatch()
            batch.append(Int64(1), as: token)
            let results = await withCheckedContinuation { done in
                node.submit(unvalidated: batch) { done.resume(returning: $0) }
            }
            #expect(throws: ProposalError.rejected(.malformed)) { try results[0].result.get() }
        }
        let id = try await withCheckedThrowingContinuation { done in
            node.submit(.open(lifetime: .seconds(60))) { done.resume(with: $0) }
        }
        var session = ClientSession(id)
        for _ in 1...2 { _ = session.begin() }
        session.finish(1)
        for sequence in [0, 1, 3, UInt64.max] {
            await #expect(throws: ProposalError.self) {
                try await node.propose(1, as: session.stamp(of: sequence))
            }
        }
        #expect(try await node.propose(1, as: session.stamp(of: 2)).output == 1)
        try await group.stopAll()
    }

    @Test func `numbers out of range do not trap`() throws {
        #expect(LogIndex(5) + -2 == LogIndex(3) && LogIndex(5) + Int.min == .zero)
        #expect(LogIndex(.max) + 1 == LogIndex(.max).next)
        #expect(LogIndex(.max) - LogIndex.zero == Int.max)
        var reader = ByteReader([1], in: 0..<2)
        #expect(throws: DecodingFailure.self) { try reader.read(UInt8.self) }
        var histogram = DurationHistogram()
        for count in [-1, 2] { histogram.add(.seconds(.max), count: count) }
        #expect(histogram.count == 2)
        let directory = try TemporaryDirectory()
        let files = POSIXFileSystem(directory: directory.path)
        let file = try files.open("a", .create)
        defer { withExtendedLifetime(directory) { files.close(file) } }
        try files.write(file, at: 0, [7])
        var bytes: [UInt8] = []
        for count in [-1, Int.max] { _ = try files.read(file, at: 0, count: count, into: &bytes) }
        #expect(bytes == [7])
    }

    @Test func `a backup into a data directory is refused, however the path leads there`()
        async throws
    {
        let group = try TestGroup(members: 2)
        let nodes = try await group.startAll()
        let root = group.directory.path
        for name in ["1x", "disk"] { try Files.makeDirectory("\(root)/\(name)") }
        for (link, target) in ["link": "1/wal", "file": "1/backup", "1/snapshots": "../disk"] {
            try #require(symlink(target, "\(root)/\(link)") == 0)
        }
        defer { for link in ["link", "1/snapshots"] { try? Files.unlink("\(root)/\(link)") } }
        for path in [
            "1/backup", "1/identity", "1/wal/a", "1x/../1/a", "link/a", "link/../a", "file",
            "disk/a", "2/backup",
        ] {
            let error = await #expect(throws: BackupError.self) {
                try await nodes[0].node.backup(to: "\(root)/\(path)")
            }
            #expect(error?.description.contains("data directory") == true, "\(path)")
        }
        for path in ["1x/a", "1/../a"] { try await nodes[0].node.backup(to: "\(root)/\(path)") }
        for running in nodes { try await running.stop() }
    }
}
