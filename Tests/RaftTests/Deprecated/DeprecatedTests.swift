// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import Testing

// Each test is marked as deprecated, so that using deprecated declarations causes no warning.
@Suite struct `Declarations of earlier releases of Raft` {
    /// A transport and a file system that have only the first release's methods.
    @available(*, deprecated)
    private struct LoneTransport: Transport {
        func start(
            as introduction: Introduction, peers: [Peer],
            deliver: @escaping @Sendable ([TransportEvent]) -> Void
        ) throws(RaftError) {}
        func introduce(as introduction: Introduction) {}
        func send(_ frames: [Frame]) {}
        func stop() {}
    }

    @available(*, deprecated)
    private struct UnmeasuredFiles: FileSystem {
        let base: POSIXFileSystem
        var location: String { base.location }
        func createDirectory(_ path: String) throws(FileError) { try base.createDirectory(path) }
        func list(_ path: String) throws(FileError) -> [String] { try base.list(path) }
        func lock(_ path: String) throws(FileError) { try base.lock(path) }
        func unlock(_ path: String) { base.unlock(path) }
        func open(_ path: String, _ mode: FileOpenMode) throws(FileError) -> FileHandle {
            try base.open(path, mode)
        }
        func close(_ file: FileHandle) { base.close(file) }
        func size(of file: FileHandle) throws(FileError) -> Int { try base.size(of: file) }
        func read(_ file: FileHandle, at offset: Int, count: Int, into buffer: inout [UInt8])
            throws(FileError) -> Int
        {
            try base.read(file, at: offset, count: count, into: &buffer)
        }
        func write(_ file: FileHandle, at offset: Int, _ bytes: [UInt8]) throws(FileError) {
            try base.write(file, at: offset, bytes)
        }
        func truncate(_ file: FileHandle, to size: Int) throws(FileError) {
            try base.truncate(file, to: size)
        }
        func sync(_ file: FileHandle) throws(FileError) { try base.sync(file) }
        func syncDirectory(_ path: String) throws(FileError) { try base.syncDirectory(path) }
        func rename(_ path: String, to other: String) throws(FileError) {
            try base.rename(path, to: other)
        }
        func remove(_ path: String) throws(FileError) { try base.remove(path) }
    }

    /// A counter that takes its commands from the batch as records.
    @available(*, deprecated)
    private struct RecordCounter: StateMachine, Codable {
        var total: Int64 = 0
        var keptOutputs = 0
        init(_: Void) {}
        mutating func apply(_ command: Int64, _: ApplyContext) -> Int64 {
            total += command
            return total
        }
        mutating func applyBatch(_ batch: inout ApplyBatch<Self>) {
            while let record: CommandRecord = batch.next() {
                var reader = record.payload
                do throws(DecodingFailure) {
                    let output = apply(try Int64(from: &reader), batch.context)
                    if record.keepsOutput { keptOutputs += 1 }
                    if record.isAwaited { batch.finish(record, with: output) }
                } catch {
                    batch.stop(at: record, error)
                }
            }
        }
    }

    @available(*, deprecated)
    @Test func `a node runs with the first transport and file system, and takes intervals`()
        async throws
    {
        let directory = try TemporaryDirectory()
        let node = try RaftNode<RecordCounter>(
            NodeConfiguration(member: 1, of: ["alone"]), transport: LoneTransport(),
            fileSystem: UnmeasuredFiles(base: POSIXFileSystem(directory: directory.path)))
        let life = Task { try await node.run() }
        defer { node.stop() }
        try await node.ready()

        let timeout = Interval.seconds(60)
        let session = try await node.openSession(lifetime: timeout * 10, timeout: timeout)
        let stamp = SessionStamp(session: session, sequence: 1, acknowledgedThrough: 0)
        #expect(try await node.propose(1, timeout: timeout).output == 1)
        for _ in 0..<2 {
            #expect(try await node.propose(10, as: stamp, timeout: timeout).output == 11)
            #expect(
                try await node.propose(100, as: CommandToken([7]), timeout: timeout).output == 111)
        }
        try await node.keepAlive(session, timeout: timeout)
        try await node.closeSession(session, timeout: timeout)
        await #expect(throws: ProposalError.self) {
            try await node.keepAlive(session, timeout: timeout)
        }
        #expect(
            try await node.read(timeout: timeout) { [$0.total, Int64($0.keptOutputs)] } == [111, 2])
        node.stop()
        try await life.value
        withExtendedLifetime(directory) {}
    }

    @available(*, deprecated)
    @Test func `former names and initializers give the current values`() throws {
        let ids = try (1...3).map { try #require(MemberID(UInt64($0))) }
        #expect(
            NodeEvent.malformedFrame(ids[0], "short").description
                == NodeEvent.refused(ids[0], "short").description)
        #expect(LogEntry.Kind.machineVersion == .versions)
        let configuration = Configuration(voters: [ids[2], ids[0]], learners: [ids[1]])
        #expect(configuration.voters == [ids[0], ids[2]] && configuration.learners == [ids[1]])
        let introduction = Introduction(cluster: nil, member: ids[0], incarnation: 5)
        #expect(
            introduction == Introduction(cluster: nil, member: ids[0])
                && introduction.incarnation == 0)
    }
}
