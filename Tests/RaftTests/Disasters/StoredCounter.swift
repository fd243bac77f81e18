// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

/// The directory of a member whose machine is a ``Counter``, written entry by entry.
struct StoredCounter {
    static let peers = (1...3).map { Peer(id: StorageRig.member($0), address: "member-\($0)") }
    static let identity = Identity(cluster: ClusterID(high: 7, low: 8), member: peers[0].id)

    let disk = StorageDisk()
    let founding: Founding
    private var writer: LogWriter
    private var entries: [LogEntry] = []
    private var jobs: UInt64 = 0

    init(initialMembers: Int = 3) throws {
        founding = Founding(
            Self.identity, from: Origin(members: Array(Self.peers.prefix(initialMembers))),
            isEstablished: true)
        writer = Self.writer(on: disk)
        writer.run([.store(Self.request(founding)), .recover(Self.request(founding))]) { _ in }
        try #require(writer.failure == nil)
    }

    /// A member with entries 1 to `count` in term 1, in segments of three. Entry n adds n.
    static func counting(to count: Int, snapshots: [Int] = []) throws -> StoredCounter {
        var member = try StoredCounter()
        for number in 1...count {
            member.add(Int64(number))
            if snapshots.contains(number) { try member.takeSnapshot() }
        }
        member.stop()
        return member
    }

    /// The total after entries 1 to `count` of ``counting(to:snapshots:)``.
    static func total(_ count: Int) -> Int64 { Int64(count * (count + 1) / 2) }

    /// Writes one batch, with an entry for each amount.
    mutating func add(_ amounts: Int64..., term: UInt64 = 1, replacingFrom first: Int? = nil) {
        if let first { entries.removeSubrange((first - 1)...) }
        let start = entries.count
        for amount in amounts {
            var record = ByteWriter()
            record.write(StreamID(member: Self.identity.member, boot: term).rawValue)
            record.write(UInt64(entries.count + 1))
            record.write(UInt32(8))
            record.write(amount)
            append(.commands, term: term, record.bytes)
        }
        write(from: start, truncates: first != nil)
    }

    mutating func changeMembers(to count: Int) {
        var body = ByteWriter()
        Configuration(initialMembers: Array(Self.peers.prefix(count))).write(to: &body)
        append(.configuration, term: 1, body.bytes)
        write(from: entries.count - 1, truncates: false)
    }

    func takeSnapshot() throws {
        var applier = Applier<Counter>(())
        for entry in entries { _ = try applier.apply(entry, awaiting: nil) }
        let last = try #require(entries.last)
        var body = ByteWriter()
        applier.sessions.write(to: &body)
        body.write(applier.machine.total)
        try storeSnapshot(at: LogEnd(term: last.term, index: last.index), body.bytes)
    }

    /// Stores a snapshot as if a leader had sent it.
    func receiveSnapshot(at last: LogEnd, total: Int64) throws {
        var body = ByteWriter()
        SessionTable().write(to: &body)
        body.write(total)
        try storeSnapshot(at: last, body.bytes)
    }

    /// Reads the directory again, as after a snapshot was received; later entries follow `index`.
    mutating func restart(after index: Int) {
        writer.run([.recover(Self.request(founding))]) { _ in }
        entries = Array(entries.prefix(index))
    }

    mutating func stop() {
        writer.run([.mark]) { _ in }
        #expect(writer.failure == nil)
        var random = SplitMix64(seed: 1)
        disk.crash(CrashPolicy(.everything), random: &random)
    }

    /// Starts a member on a directory, as far as reading its files.
    static func start(
        on disk: any FileSystem, migrating commands: @escaping CommandMigration = { $0 }
    ) throws -> RecoveredLog {
        var writer = writer(on: disk, commands)
        defer { writer.close() }
        var founding: Founding?
        var recovered: RecoveredLog?
        writer.run([.load]) { if case .loaded(let loaded, _) = $0 { founding = loaded } }
        if let founding {
            writer.run([.recover(request(founding))]) {
                if case .recovered(let log) = $0 { recovered = log }
            }
        }
        if let failure = writer.failure { throw failure }
        guard let recovered else { throw Violation("the directory is not a member's") }
        return recovered
    }

    /// The sessions and the total in a snapshot or backup.
    static func state(
        in path: String, on disk: any FileSystem, of identity: Identity = identity
    ) throws -> (sessions: SessionTable, total: Int64) {
        let saved = try SnapshotStore.open(path, in: disk, identity: identity)
        var body = ByteReader(streaming: saved.body.stream())
        return (try SessionTable(from: &body), try body.read(Int64.self))
    }

    private static func writer(
        on disk: any FileSystem, _ commands: @escaping CommandMigration = { $0 }
    ) -> LogWriter {
        let counter = Applier<Counter>.restoration(())
        let restoration = Restoration(migrateCommand: commands) { saved throws(RaftError) in
            try counter(saved)
        }
        return LogWriter(fileSystem: disk, member: identity.member, restore: restoration)
    }

    private static func request(_ founding: Founding) -> LogWriter.RecoveryRequest {
        LogWriter.RecoveryRequest(founding: founding, salt: 3, options: StorageRig.smallOptions)
    }

    private func storeSnapshot(at last: LogEnd, _ body: [UInt8]) throws {
        var store = SnapshotStore(fileSystem: disk, identity: Self.identity)
        try store.begin(Origin(last: last, members: Self.peers))
        try store.append(body)
        _ = try store.finish()
    }

    private mutating func append(_ kind: LogEntry.Kind, term: UInt64, _ body: [UInt8]) {
        entries.append(
            LogEntry(
                kind: kind, group: .first, term: Term(term),
                index: LogIndex(UInt64(entries.count + 1)), time: .zero,
                commandCount: kind == .commands ? 1 : 0, commands: [body[...]]))
    }

    private mutating func write(from start: Int, truncates: Bool) {
        jobs += 1
        let job = LogJob(
            sequence: jobs, hardState: HardState(term: entries[start].term),
            truncateFrom: truncates ? entries[start].index : nil, entries: Array(entries[start...]),
            commit: .zero)
        writer.run([.perform(job)]) { _ in }
    }
}

extension StorageDisk {
    /// The segment that holds the entry with this amount, and where the entry begins.
    func place(ofAmount amount: Int64) throws -> (path: String, offset: Int) {
        var command = ByteWriter()
        command.write(UInt32(8))
        command.write(amount)
        for path in try list("wal").map({ "wal/\($0)" }) {
            guard let range = visibleImage(path)?.firstRange(of: command.bytes) else { continue }
            return (path, range.lowerBound - 16 - LogEntry.headerLength)
        }
        throw Violation("no entry adds \(amount)")
    }

    /// Removes the segments before the one that holds the entry with this amount.
    func compact(toAmount amount: Int64) throws {
        let first = try place(ofAmount: amount).path
        for name in try list("wal") where "wal/\(name)" < first { try remove("wal/\(name)") }
        try syncDirectory("wal")
    }
}
