// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

/// Keeps every command, and returns its length.
private struct Blobs: StateMachine {
    var blobs: [[UInt8]] = []

    init(_: Void) {}

    init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {
        for _ in 0..<(try reader.read(UInt32.self)) { blobs.append(try reader.readCounted()) }
    }

    mutating func apply(_ command: Blob, _: ApplyContext) -> Int64 {
        blobs.append(command.bytes)
        return Int64(command.bytes.count)
    }

    static func write(_ capture: Blobs, to writer: inout ByteWriter) {
        writer.write(UInt32(capture.blobs.count))
        for blob in capture.blobs { writer.write(counted: blob) }
    }
}

private struct Blob: WireCodable {
    let bytes: [UInt8]

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        bytes = try reader.read(count: reader.remaining)
    }

    func write(to writer: inout ByteWriter) { writer.write(raw: bytes) }
}

/// Applies the records of large commands as if they had been committed, one in each entry.
private struct PartLog: ~Copyable {
    var applier = Applier<Blobs>(())
    var time: Int64 = 1_000_000
    var deadline: ClusterTime?
    private var sequence: UInt64 = 1000

    var hasUnfinished: Bool { !applier.sessions.unfinished.isEmpty }

    mutating func part(
        _ range: Range<Int>, of bytes: [UInt8], command: UInt64 = 1, member: UInt64 = 1,
        boot: UInt64 = 1
    ) throws {
        var payload = ByteWriter()
        CommandPart.writeHeader(
            command: command, totalBytes: bytes.count, offset: range.lowerBound, to: &payload)
        payload.write(raw: bytes[range])
        #expect(try apply(.part, payload, SessionMember.stream(member, boot)) == nil)
    }

    mutating func end(_ command: UInt64 = 1, member: UInt64 = 1, boot: UInt64 = 1) throws
        -> Result<Applied<Int64>, ProposalError>?
    {
        var payload = ByteWriter()
        CommandEnd(command: command, form: .plain, label: CommandLabel("blob")).write(to: &payload)
        let output = try apply(.end, payload, SessionMember.stream(member, boot))
        #expect(output?.sequence == command)
        return output?.outcome.result(at: applier.index)
    }

    mutating func tick(at time: ClusterTime) throws {
        self.time = time.milliseconds
        deadline = try applier.apply(entry(.tick, []), awaiting: nil)?.deadline
    }

    private mutating func apply(_ form: CommandHead.Form, _ payload: ByteWriter, _ stream: StreamID)
        throws -> AppliedCommand<Int64>?
    {
        sequence += 1
        var record = ByteWriter()
        CommandHead.write(stream, sequence, length: payload.bytes.count, form, to: &record)
        record.write(raw: payload.bytes)
        let applied = try applier.apply(entry(.commands, [record.bytes[...]]), awaiting: stream)
        #expect(applied?.lastSequence == sequence)
        deadline = applied?.deadline
        return applied?.outputs.first
    }

    private func entry(_ kind: LogEntry.Kind, _ records: [ArraySlice<UInt8>]) -> LogEntry {
        LogEntry(
            kind: kind, group: .first, term: Term(1), index: applier.index.next,
            time: ClusterTime(milliseconds: time), commandCount: UInt32(records.count),
            commands: records)
    }
}

@Suite struct UnfinishedCommandTests {
    private let bytes = Array(0..<100 as Range<UInt8>)

    @Test func `the parts of two members may alternate, and each command takes effect at its end`()
        throws
    {
        var log = PartLog()
        let other = Array(bytes.reversed())
        try log.part(0..<60, of: bytes)
        try log.part(0..<10, of: other, member: 2)
        try log.part(60..<100, of: bytes)
        try log.part(10..<100, of: other, member: 2)
        #expect(log.applier.machine.blobs == [])
        #expect(try log.end(member: 2)?.output == 100)
        #expect(try log.end()?.output == 100)
        #expect(log.applier.machine.blobs == [other, bytes])
        #expect(log.hasUnfinished == false)
        #expect(log.deadline == nil)
    }

    @Test(arguments: [[0..<50], [0..<40, 50..<100], [50..<100], [0..<50, 40..<90], []])
    func `a command with a missing part is rejected and leaves nothing`(parts: [Range<Int>]) throws
    {
        var log = PartLog()
        for part in parts { try log.part(part, of: bytes) }
        #expect(try log.end()?.error == .rejected(.leaderBehind))
        #expect(log.applier.machine.blobs == [])
        #expect(log.hasUnfinished == false)
    }

    @Test func `a timer drops a command whose parts have stopped`() throws {
        var log = PartLog()
        try log.part(0..<50, of: bytes)
        let deadline = try #require(log.deadline as ClusterTime?)
        try log.tick(at: ClusterTime(milliseconds: deadline.milliseconds - 1))
        #expect(log.hasUnfinished == true)
        try log.tick(at: deadline)
        #expect(log.hasUnfinished == false)
        #expect(log.deadline == nil)
    }

    @Test func `a member has one unfinished command, also after a restart`() throws {
        var log = PartLog()
        try log.part(0..<50, of: bytes)
        try log.part(0..<100, of: bytes, boot: 2)
        #expect(try log.end(boot: 2)?.output == 100)
        #expect(log.hasUnfinished == false)
    }

    @Test func `a snapshot has the parts up to its index, however many follow while it is written`()
        throws
    {
        var large = [UInt8](repeating: 7, count: 3 << 20)
        large.replaceSubrange((1 << 20) - 50..<(1 << 20) + 50, with: bytes)
        let (middle, later) = (5 << 19, 11 << 18)
        var log = PartLog()
        try log.part(0..<middle, of: large)
        try log.part(0..<30, of: bytes, member: 2)
        var (body, need): ([UInt8], SnapshotNeed) = ([], .begin)
        while let part = log.applier.capture(need, until: { _ in true }) {
            if need == .begin { try log.part(middle..<later, of: large) }
            #expect(try part.bytes().count < 1 << 20 + 1024)
            body += try part.bytes()
            need = part.progress == .done ? .nothing : .part
        }

        log.applier = try log.applier.restored(from: body, (), sessions: SessionLimits())
        try log.part(middle..<large.count, of: large)
        try log.part(30..<100, of: bytes, member: 2)
        #expect(try log.end()?.output == Int64(large.count))
        #expect(try log.end(member: 2)?.output == 100)
        let isWhole = log.applier.machine.blobs == [large, bytes]
        #expect(isWhole)
    }

    @Test func `a converter of snapshots skips unfinished commands with a small buffer`() throws {
        var log = PartLog()
        try log.part(0..<900, of: [UInt8](repeating: 1, count: 1000))
        try log.part(0..<30, of: bytes, member: 2)
        let member = try #require(MemberID(1))
        let origin = Origin(
            last: LogEnd(term: Term(1), index: LogIndex(2)), time: .zero,
            members: [Peer(id: member, address: "one")], versions: Versions())
        let identity = Identity(cluster: ClusterID(high: 1, low: 2), group: .first, member: member)
        var writer = ByteWriter(Snapshot.head(origin, of: identity))
        log.applier.metadata.write(to: &writer)
        let stateStart = writer.bytes.count
        writer.write(raw: bytes)

        var (preamble, position) = (SnapshotPreamble(), 0)
        while !preamble.isComplete {
            var reader = ByteReader(
                writer.bytes, in: position..<min(writer.bytes.count, position + 300))
            try preamble.skipRecord(in: &reader)
            position = reader.position
        }
        #expect(position == stateStart)
    }

    @Test func `an end record names its command for a shipped log and for a halted member`() {
        var (payload, record) = (ByteWriter(), ByteWriter())
        let label = CommandLabel("blob", isSkippable: false)
        CommandEnd(command: 1, form: .plain, label: label).write(to: &payload)
        CommandHead.write(
            SessionMember.stream(1, 1), 5, length: payload.bytes.count, .end, to: &record)
        let entry = LogEntry(
            kind: .commands, group: .first, term: Term(1), index: LogIndex(9), time: .zero,
            commandCount: 1, commands: [record.bytes[...], payload.bytes[...]])
        var shipped: [CommandLabel] = []
        ShippedEntry(entry).forEachLargeCommand { shipped.append($1) }
        #expect(shipped == [label])
        let position = CommandPosition(index: entry.index, offset: 0)
        #expect(
            CommandRecord.record(at: 0, in: entry)?.label(at: position, CommandInspector()) == label
        )
    }

    @Test func `the state hash tells how much of a command has arrived`() throws {
        var first = PartLog()
        var second = PartLog()
        try first.part(0..<50, of: bytes)
        try second.part(0..<51, of: bytes)
        let hashes = (first.applier.sessions.hash, second.applier.sessions.hash)
        #expect(hashes.0 != hashes.1)
    }
}
