// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

/// What a member writes down while its group is founded with a backup.
@Suite struct `Storage: a group that begins with a backup` {
    private static let last = LogEnd(term: Term(4), index: LogIndex(90))
    private static let cluster = ClusterID(high: 5, low: 6)
    private static let members = [Peer(id: StorageRig.member(1), address: "new:1")]

    private final class State: RestoredState {
        let skipped: [CommandPosition] = []
        let saved: SavedState
        var deadline: ClusterTime? { nil }
        init(_ saved: SavedState) { self.saved = saved }
    }

    /// A directory with a backup in it; a member of the same id had commands in the log, and somebody a session.
    private static func restored() throws -> StorageDisk {
        let disk = StorageDisk()
        var sessions = SessionTable()
        _ = sessions.streams.admit(StreamID(member: members[0].id, boot: 9), 1000)
        _ = sessions.perform(.open(lifetime: .seconds(60)), at: .zero)
        var body = ByteWriter()
        sessions.write(to: &body)
        body.write(UInt64(42))
        var store = SnapshotStore(fileSystem: disk, identity: StorageRig.founding.identity)
        let time = ClusterTime(milliseconds: 77)
        try store.begin(Origin(last: last, time: time, members: StorageRig.founding.origin.members))
        try store.append(body.bytes)
        _ = try store.finish()
        let snapshot = SnapshotStore.path(last.index)
        let backup = try disk.open(Backup.path, .create)
        try disk.write(backup, at: 0, try #require(disk.visibleImage(snapshot)))
        try disk.sync(backup)
        disk.close(backup)
        try disk.remove(snapshot)
        for directory in ["", SnapshotStore.directory] { try disk.syncDirectory(directory) }
        return disk
    }

    /// Starts a member that is a group by itself.
    private static func start(on disk: StorageDisk) throws -> RecoveredLog {
        var writer = LogWriter(
            fileSystem: disk, member: members[0].id, restore: Restoration { State($0) })
        defer { writer.close() }
        var known: Founding?
        var backup: Backup?
        writer.run([.load]) {
            if case .loaded(let its, let with) = $0 { (known, backup) = (its, with) }
        }
        var founding = known
        if founding == nil, let backup {
            founding = Founding(
                Identity(cluster: cluster, member: members[0].id), from: backup.origin(for: members)
            )
        }
        if let failure = writer.failure { throw failure }
        var established = try #require(founding)
        var jobs: [LogWriter.Job] = []
        if !established.isEstablished {
            jobs.append(.store(request(established)))
            established.isEstablished = true
            jobs.append(.store(request(established)))
        }
        var recovered: RecoveredLog?
        writer.run(jobs + [.recover(request(established))]) {
            if case .recovered(let log) = $0 { recovered = log }
        }
        if let failure = writer.failure { throw failure }
        return try #require(recovered)
    }

    private static func request(_ founding: Founding) -> LogWriter.RecoveryRequest {
        LogWriter.RecoveryRequest(founding: founding, salt: 3, options: StorageRig.smallOptions)
    }

    @Test func `interrupted anywhere, it begins with all of the backup in the end`() throws {
        let original = try Self.restored()
        var random = SplitMix64(seed: 1)
        var steps = 0
        var isInterrupted = true
        while isInterrupted {
            let disk = original.clone()
            disk.stop(after: disk.operationCount + steps)
            _ = try? Self.start(on: disk)
            isInterrupted = disk.isStopped
            disk.crash(CrashPolicy.all[steps % CrashPolicy.all.count], random: &random)
            let log = try Self.start(on: disk)
            #expect(log.origin.last == Self.last && log.lastIndex == Self.last.index)
            #expect(log.origin.members == Self.members && log.time.milliseconds == 77)
            #expect(log.hardState == HardState(term: Self.last.term))
            let state = try #require(log.state?.restored as? State)
            var body = ByteReader(streaming: state.saved.body.stream())
            let sessions = try SessionTable(from: &body)
            #expect(try body.read(UInt64.self) == 42 && body.remaining == 0)
            #expect(sessions.count == 1 && sessions.streams.entries.isEmpty)
            #expect(try !disk.list("").contains(Backup.path))
            steps += 1
        }
        #expect(steps > 30)
    }

    @Test func `without its only snapshot it does not begin as if it were empty`() throws {
        let disk = try Self.restored()
        _ = try Self.start(on: disk)
        try disk.remove(SnapshotStore.path(Self.last.index))
        let error = #expect(throws: RaftError.self) { try Self.start(on: disk) }
        #expect(error?.code == .logDamaged)
        #expect(error?.message.contains("restored from a backup") == true)
    }
}
