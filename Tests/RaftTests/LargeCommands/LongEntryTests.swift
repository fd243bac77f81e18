// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `A long entry` {
    private let entry = LogEntry(
        kind: .commands, group: .first, term: Term(2), index: LogIndex(5),
        time: ClusterTime(milliseconds: 9), commandCount: 1,
        commands: [(0..<300_000).map { UInt8(truncatingIfNeeded: $0 &* $0 >> 8) }[...]])
    private let append = AppendHeader(
        term: Term(3), previous: LogEnd(term: Term(2), index: LogIndex(4)), commit: LogIndex(4),
        attempt: 1)
    private let header = FrameHeader(
        group: .first, clock: nil, wall: ClusterTime(milliseconds: 10))

    @Test func `is sent as it stands in the log, and arrives as any other`() throws {
        let message = WireMessage.entries(append, [entry])
        let (head, tail) = WireMessage.encodedEntries(append, [entry], header)
        #expect(tail == entry.bytes)
        #expect(head + tail == message.encoded(header))
        let frame = Frame(
            peer: try #require(MemberID(1)), channel: .bulk, copying: (head + tail).span.bytes)
        #expect(frame.tail == entry.bytes)
        #expect(try WireMessage.decode(frame.head, frame.tail).1 == message)
        #expect(try WireMessage.decode(frame.bytes).1 == message)
    }

    @Test func `is told from several short entries of the same total length`() throws {
        let entries = (5...6).map {
            LogEntry(
                kind: .commands, group: .first, term: Term(2), index: LogIndex($0),
                time: ClusterTime(milliseconds: 9), commandCount: 1,
                commands: [ArraySlice(repeating: 1, count: 10_000)])
        }
        let bytes = WireMessage.entries(append, entries).encoded(header)
        let frame = Frame(
            peer: try #require(MemberID(1)), channel: .bulk, copying: bytes.span.bytes)
        #expect(frame.tail.isEmpty && frame.head == bytes)
    }

    @Test func `is refused if a byte of it, or behind it, is wrong`() throws {
        let (head, tail) = WireMessage.encodedEntries(append, [entry], header)
        var damaged = tail
        damaged[200_000] ^= 1
        #expect(throws: DecodingFailure.self) { try WireMessage.decode(head, damaged) }
        #expect(throws: DecodingFailure.self) { try WireMessage.decode(head, tail + [0]) }
        #expect(throws: DecodingFailure.self) { try WireMessage.decode(head + [0], tail) }
    }

    @Test func `adds to a checksum what its bytes would`() {
        let previous: UInt32 = 0x1234_5678
        let all = CRC32C.checksum(
            entry.bytes, in: 0..<entry.bytes.count, continuing: previous)
        #expect(LogEntry.checksum(of: entry.bytes, continuing: previous) == all)
    }
}

@Suite struct `A command that is written in place` {
    @Test(arguments: [-1, 0, 4096, .max])
    func `follows the earlier commands, whatever capacity was reserved`(capacity: Int) {
        var batch = ProposalBatch()
        batch.append(UInt64(1))
        batch.reserveCapacity(capacity)
        let ordinal = batch.append { $0.write(UInt64(2)) }
        #expect(ordinal == 1)
        #expect(batch.commands.map(\.first) == [1, 2])
        #expect(batch.byteCount == 2 * (CommandHead.overhead + 8))
    }
}
