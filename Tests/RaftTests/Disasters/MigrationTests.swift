// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import Testing

@testable import Raft

/// The first start on a directory in identity format 2 and log segment format 1.
@Suite struct `Migration of a legacy directory` {
    /// Makes every command longer than a block, so that no batch stays where it was.
    private static let widen: CommandMigration = { $0 + repeatElement(7, count: 500) }

    private static func entry(
        _ index: UInt64, term: UInt64, _ kind: LogEntry.Kind, _ body: [UInt8] = []
    ) -> LogEntry {
        LogEntry(
            kind: kind, group: .first, term: Term(term), index: LogIndex(index),
            time: ClusterTime(milliseconds: Int64(index)), commandCount: kind == .commands ? 1 : 0,
            commands: [body[...]])
    }

    /// An entry whose one record is `prefix` and then a command that adds its index.
    private static func command(
        _ index: UInt64, term: UInt64, _ form: CommandHead.Form = .plain,
        after prefix: (any WireCodable)? = nil, isMigrated: Bool
    ) throws -> LogEntry {
        var (payload, command) = (ByteWriter(), ByteWriter())
        prefix?.write(to: &payload)
        command.write(index)
        if form != .operation {
            payload.write(raw: isMigrated ? try widen(command.bytes) : command.bytes)
        }
        var record = ByteWriter()
        record.write(StreamID(member: StoredCounter.identity.member, boot: 3).rawValue)
        record.write(index)
        record.write(CommandHead.header(length: payload.bytes.count, form))
        return entry(index, term: term, .commands, record.bytes + payload.bytes)
    }

    private static func entries(isMigrated: Bool) throws -> [LogEntry] {
        let stamp = SessionStamp(session: SessionID(1), sequence: 1, acknowledgedThrough: 0)
        let open = SessionOperation.open(lifetime: .seconds(60))
        return try [
            entry(1, term: 1, .termStart),
            command(2, term: 1, isMigrated: isMigrated),
            command(3, term: 2, .operation, after: open, isMigrated: isMigrated),
            command(4, term: 2, .ofSession, after: stamp, isMigrated: isMigrated),
            command(5, term: 2, .ofToken, after: CommandToken([1, 2]), isMigrated: isMigrated),
            entry(6, term: 2, .versions, (isMigrated ? [1, 0, 0, 0] : []) + [1, 0, 0, 0]),
        ]
    }

    /// Three segments; the second overwrites an entry of the first, and the third ends in a torn write.
    private static func directory() throws -> StorageDisk {
        var legacy = try LegacyDirectory()
        for entry in try entries(isMigrated: false) {
            if entry.index == LogIndex(3) {
                try legacy.write(command(3, term: 1, isMigrated: false))
            }
            if [3, 5].contains(entry.index.rawValue) { try legacy.beginSegment() }
            try legacy.write(entry)
        }
        try legacy.write(command(7, term: 2, isMigrated: false), isTorn: true)
        legacy.stop()
        return legacy.disk
    }

    @Test(.slow) func `interrupted at any point and run again, it keeps every entry and the vote`()
        throws
    {
        let expected = try Self.entries(isMigrated: true)
        let changes = try Self.directory().interruptEverywhere {
            _ = try StoredCounter.start(on: $0, migrating: Self.widen)
        } check: { disk, _ in
            let log = try StoredCounter.start(on: disk, migrating: Self.widen)
            #expect(log.tail == expected && log.damage.isEmpty && log.commit == LogIndex(1))
            #expect(log.hardState == HardState(term: Term(2), vote: StoredCounter.peers[1].id))
            // Commands of an incarnation that the log has seen would be taken for repeats.
            #expect(log.boot > 3)
            let founding = Founding(
                StoredCounter.identity, from: Origin(members: StoredCounter.peers),
                isEstablished: true)
            #expect(try Founding.read(from: disk) == founding)
        }
        #expect(changes > 30)
    }

    @Test(arguments: [1, 2, 3])
    func `a damaged log is refused before any file is changed`(segment: UInt64) throws {
        let disk = try Self.directory()
        disk.flipBit(Storage.segmentPath(segment), at: 512 + 140)
        let files = disk.files()
        let error = #expect(throws: RaftError.self) { try StoredCounter.start(on: disk) }
        #expect(error?.message.hasPrefix("\(Storage.segmentPath(segment)) is damaged") == true)
        #expect(disk.files() == files)
    }

    @Test func `a command that cannot be converted is refused before any file is changed`() throws {
        let disk = try Self.directory()
        let files = disk.files()
        let error = #expect(throws: RaftError.self) {
            try StoredCounter.start(on: disk) { bytes throws(DecodingFailure) in
                guard bytes[0] != 5 else { throw DecodingFailure("another command", at: 0) }
                return bytes
            }
        }
        #expect(error?.code == .undecodableEntry && error?.message.contains("entry 5") == true)
        #expect(disk.files() == files)
    }

    @Test func `disaster recovery reads a legacy directory as it is`() throws {
        let disk = MovingDisk(try Self.directory())
        let files = disk.disk.files()
        var recovery = try DisasterRecovery<Counter>(in: disk)
        #expect(recovery.loss == nil)
        #expect(disk.disk.files(in: try recovery.commit()) == files)
        #expect(try StoredCounter.state(in: Backup.path, on: disk).total == 2 + 4 + 5)
    }
}
