// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import Raft

/// Whatever somebody writes into a frame: no member ends, and none is harmed after a restart.
@Suite struct `What other members may say` {
    private static let other = HearingReplica.ids[1]
    private static let third = HearingReplica.ids[2]
    private static let farTerm = Term(.max)
    private static let farIndex = LogIndex(1 << 61)

    /// Messages of term 1 that are as they should be for member 1, but for something that nobody reaches.
    static let absurd: [WireMessage] = [
        .message(.heartbeat(Heartbeat(term: farTerm, commit: .zero, round: 0))),
        .message(.heartbeat(Heartbeat(term: Term(1 << 40), commit: .zero, round: 0))),
        .message(.heartbeat(Heartbeat(term: Term(2), commit: farIndex, round: 0))),
        .message(.voteRefused(VoteRefused(term: farTerm))),
        .message(.preVoteReply(PreVoteReply(term: farTerm, isGranted: false))),
        .promise(
            .voteRequest(VoteRequest(term: Term(2), logEnd: LogEnd(term: Term(2), index: .zero)))),
        .promise(.voteGranted(VoteGranted(term: farTerm))),
        .entries(
            AppendHeader(
                term: Term(2), previous: LogEnd(term: .zero, index: LogIndex(.max)),
                commit: .zero, attempt: 1),
            [
                LogEntry(
                    kind: .tick, group: .first, term: Term(2), index: .zero,
                    time: ClusterTime(milliseconds: 1))
            ]),
    ]

    @Test(arguments: absurd, [false, true])
    func `what nobody reaches changes nothing`(message: WireMessage, isLeader: Bool) throws {
        var member = try HearingReplica.started(isLeader: isLeader)
        let (hardState, role) = (member.replica.core.hardState, member.replica.core.role)
        #expect(throws: DecodingFailure.self) { try member.hear(message) }
        #expect(member.replica.core.hardState == hardState)
        #expect(member.replica.core.role == role)
    }

    /// Answers to a leader of term 1 that has one entry.
    static let answers: [WireMessage] = [
        .promise(.appendAccepted(AppendAccepted(term: Term(1), match: LogIndex(2)))),
        .message(
            .heartbeatReply(
                HeartbeatReply(term: Term(1), round: 0, received: LogIndex(2), durable: .zero))),
        .message(
            .heartbeatReply(
                HeartbeatReply(term: Term(1), round: 9, received: .zero, durable: .zero))),
    ]

    @Test(arguments: answers)
    func `nobody has more of a leader's log, or of its questions, than the leader`(
        answer: WireMessage
    ) throws {
        var leader = try HearingReplica.started(isLeader: true)
        #expect(throws: DecodingFailure.self) { try leader.hear(answer) }
        #expect(leader.replica.core.role == .leader)
    }

    @Test(arguments: [false, true])
    func `a term has one leader`(isLeader: Bool) throws {
        var member = try HearingReplica.started(isLeader: isLeader)
        let leader = member.replica.core.leader
        let heartbeat = Heartbeat(term: Term(1), commit: .zero, round: 0)
        #expect(throws: DecodingFailure.self) {
            try member.hear(.message(.heartbeat(heartbeat)), from: Self.third)
        }
        #expect(member.replica.core.leader == leader)
    }

    @Test func `what is committed is not replaced, whoever says that it leads`() throws {
        var member = try HearingReplica.started(isLeader: false)
        let entry = LogEntry(
            kind: .termStart, group: .first, term: Term(2), index: LogIndex(1),
            time: member.now.wall)
        let header = AppendHeader(term: Term(2), previous: .zero, commit: .zero, attempt: 1)
        #expect(throws: DecodingFailure.self) {
            try member.hear(.entries(header, [entry]), from: Self.third)
        }
        #expect(member.replica.core.logEnd == LogEnd(term: Term(1), index: LogIndex(1)))
    }

    @Test func `a leader replaces nothing that it has said in its term`() throws {
        var member = try HearingReplica.started(isLeader: false)
        let leader = try #require(member.replica.core.leader)
        let end = member.replica.core.logEnd
        func say(_ terms: [Term], after previous: LogEnd) throws {
            let entries = terms.enumerated().map { offset, term in
                LogEntry(
                    kind: .tick, group: .first, term: term, index: previous.index + (offset + 1),
                    time: member.now.wall)
            }
            let header = AppendHeader(
                term: Term(5), previous: previous, commit: .zero, attempt: 1)
            try member.hear(.entries(header, entries), from: leader)
        }
        try say([Term(3), Term(3)], after: end)
        #expect(throws: DecodingFailure.self) { try say([Term(4)], after: end) }
        #expect(member.replica.core.logEnd == LogEnd(term: Term(3), index: end.index + 2))
    }

    /// By a clock that was believed once all that has a limit would end, for good.
    @Test(arguments: [false, true])
    func `time does not jump by months because somebody says so`(isStamp: Bool) throws {
        var member = try HearingReplica.started(isLeader: false)
        let far = ClusterTime(milliseconds: member.now.wall.milliseconds + 90 * 86_400_000)
        var header = member.header
        var message = WireMessage.message(
            .heartbeat(Heartbeat(term: Term(1), commit: LogIndex(1), round: 0)))
        if isStamp {
            let entry = LogEntry(
                kind: .tick, group: .first, term: Term(1), index: LogIndex(2), time: far)
            message = .entries(
                AppendHeader(
                    term: Term(1), previous: member.replica.core.logEnd, commit: .zero, attempt: 1),
                [entry])
        } else {
            header.clock = far
        }
        #expect(throws: DecodingFailure.self) { try member.hear(message.encoded(header)) }
        #expect(member.replica.clusterTime(at: member.now) < far)
    }

    /// Forwards a batch to a leader, and returns which of its commands the leader's log holds.
    private func logged(_ batch: ProposalBatch) throws -> [Bool] {
        var leader = try HearingReplica.started(isLeader: true)
        let stream = StreamID(member: Self.other, boot: 1)
        let forward = Forward(
            term: Term(1), stream: stream, position: 1, count: UInt32(batch.count),
            bytes: batch.stamped(stream: stream, first: 1)[0].bytes)
        try leader.hear(.forward(forward))
        let entry = leader.replica.log.window.entry(at: LogIndex(2))
        return try CommandRecord.all(in: #require(entry)).map { $0.command != nil }
    }

    /// Once in the log, it would stop every member, at every start.
    @Test func `a leader takes no command that cannot be applied`() throws {
        var batch = ProposalBatch()
        // A counter's commands have eight bytes.
        for length in [7, 8, 9] {
            batch.append { $0.write(raw: [UInt8](repeating: 1, count: length)) }
        }
        #expect(try logged(batch) == [false, true, false])
    }

    /// What is kept of it is replicated, and may differ between members.
    @Test func `nor a read that is to be recognised when it comes again`() throws {
        var batch = ProposalBatch()
        // Adding nothing is how a counter is read.
        for number in [Int64(0), 1] { batch.append(number, as: CommandToken([1])) }
        #expect(try logged(batch) == [false, true])
    }

    /// Every message that there is, as another member might send it in term 1.
    private static func everything(to member: borrowing HearingReplica) -> [WireMessage] {
        let end = member.replica.core.logEnd
        let stream = StreamID(member: other, boot: 1)
        var batch = ProposalBatch()
        batch.append(Int64(1))
        let commands = batch.stamped(stream: stream, first: 1)[0].bytes
        let index = end.index
        let term = Term(1)
        let snapshot = Snapshot(last: end, byteCount: 100, checksum: 1)
        let messages: [Message] = [
            .preVoteRequest(PreVoteRequest(prospectiveTerm: Term(2), logEnd: end)),
            .preVoteReply(PreVoteReply(term: Term(2), isGranted: true)),
            .voteRefused(VoteRefused(term: term)),
            .appendRejected(AppendRejected(term: term, rejected: index, hint: end, attempt: 1)),
            .heartbeat(Heartbeat(term: term, commit: index, round: 1)),
            .heartbeatReply(
                HeartbeatReply(term: term, round: 0, received: index, durable: index)),
            .commitNotice(CommitNotice(term: term, commit: index)),
            .syncNotice(SyncNotice(term: term, index: index, readID: 1)),
            .readIndexRequest(ReadIndexRequest(term: term, id: 1)),
            .readIndexReply(ReadIndexReply(term: term, id: 1, index: index)),
        ]
        let promises: [Promise] = [
            .voteRequest(VoteRequest(term: Term(2), logEnd: end)),
            .voteGranted(VoteGranted(term: term)),
            .appendAccepted(AppendAccepted(term: term, match: index)),
        ]
        return messages.map(WireMessage.message) + promises.map(WireMessage.promise) + [
            member.append([(.tick, []), (.commands, commands)], commit: index.rawValue),
            .forward(
                Forward(term: term, stream: stream, position: 1, count: 1, bytes: commands)),
            .forwardAdmitted(ForwardAdmitted(term: term, stream: stream, position: 1)),
            .bootstrap(.hello(fingerprint: 1, abilities: Abilities())),
            .bootstrap(.offer(ClusterID(high: 1, low: 1), fingerprint: 1, versions: Versions())),
            .versionQuestion(VersionQuestion(term: term, number: 1)),
            .versionAnswer(VersionAnswer(term: term, number: 1, abilities: Abilities())),
            .snapshotRequest(SnapshotRequest(term: term, needed: index)),
            .stateMark(StateMark(index: index, hash: 7)),
            .value(
                .request(ValueAddress(file: 1, offset: 2, length: 3, checksum: 4), locator: [5])),
            .difference(
                .signature(
                    SignaturePage(
                        term: term, snapshot: snapshot, seed: 1, blockBytes: 16, blockCount: 2,
                        blocks: [BlockSignature(hash: 1, checksum: 2)]))),
            .difference(
                .delta(
                    SnapshotDelta(
                        term: term, snapshot: snapshot, seed: 1, offset: 0, checksum: 2,
                        pieces: [.copy(3..<5), .literal([6])]))),
            .health(.probe(number: 1, byteCount: 4)),
            .health(
                .report(
                    HealthReport(
                        progress: ApplyProgress(index: index, nanoseconds: 1), cause: .network,
                        wantsProbes: true,
                        links: [HealthReport.Link(sender: other, state: .blocked)]))),
            .logRepair(.request(end)), .logRepair(.compacted(term)),
            .haltReport(
                HaltReport(
                    term: Term(1), stream: StreamID(rawValue: 1), applied: index, commit: index,
                    lastIndex: index)),
        ]
    }

    /// Gives the entries of an append their checksums again, as far as they can still be told apart.
    private static func mend(_ frame: inout [UInt8]) {
        guard frame[1] == WireMessage.Kind.entries.rawValue else { return }
        var start = FrameHeader.length + 44
        while start + LogEntry.headerLength <= frame.count {
            var reader = ByteReader(frame, in: start + 4..<start + 8)
            guard let length = try? Int(reader.read(UInt32.self)), length >= LogEntry.headerLength,
                start + length <= frame.count
            else { return }
            var writer = ByteWriter(frame)
            writer.overwrite(CRC32C.checksum(frame, in: start + 4..<start + length), at: start)
            frame = writer.bytes
            start += length
        }
    }

    /// Eight bytes of a frame are replaced, wherever they stand; what comes of it must still let the member go on,
    /// now and after a restart.
    @Test(.slow, arguments: [false, true], [0, 1, 1 << 33, 1 << 62, UInt64(Int64.max), .max])
    func `no number in a frame ends a member`(isLeader: Bool, number: UInt64) throws {
        var member = try HearingReplica.started(isLeader: isLeader)
        for message in Self.everything(to: member) {
            let frame = message.encoded(member.header)
            for offset in 2...frame.count - 8 {
                var writer = ByteWriter(frame)
                writer.overwrite(number, at: offset)
                var altered = writer.bytes
                Self.mend(&altered)
                let (hardState, end) = (member.replica.core.hardState, member.replica.core.logEnd)
                do throws(DecodingFailure) {
                    try member.hear(altered, from: Self.other)
                } catch {
                    continue
                }
                #expect(member.replica.core.invariantViolation == nil)
                if member.replica.core.hardState == hardState, member.replica.core.logEnd == end {
                    continue
                }
                // It stands for election as it is, and once more after a restart.
                member.pass(.seconds(1))
                try member.restart()
                member.pass(.seconds(1))
                member = try HearingReplica.started(isLeader: isLeader)
            }
        }
    }
}
