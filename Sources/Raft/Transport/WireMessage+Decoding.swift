// SPDX-License-Identifier: Apache-2.0

extension WireMessage {
    /// Decodes a frame.
    /// - Parameter tail: The long entry at the end of the message, if it is stored separately. See ``Frame/tail``.
    /// - Throws: If the frame has another format or an unknown kind, is truncated or too long, or holds an entry that
    ///   does not match its checksum.
    package static func decode(
        _ bytes: [UInt8], _ tail: [UInt8] = []
    ) throws(DecodingFailure) -> (FrameHeader, WireMessage) {
        var header: FrameHeader = .placeholder
        let message: WireMessage = try decode(bytes, tail, header: &header)
        return (header, message)
    }

    /// Decodes a frame, and returns its header in `header`. The runtime would copy and destroy a tuple field by field.
    static func decode(
        _ bytes: [UInt8], _ tail: [UInt8], header: inout FrameHeader
    ) throws(DecodingFailure) -> WireMessage {
        var reader = ByteReader(bytes)
        let format = try reader.read(UInt8.self)
        guard format == FrameHeader.format else {
            throw DecodingFailure("message format \(FrameHeader.format), not \(format)", at: 0)
        }
        let number = try reader.read(UInt8.self)
        guard let kind = Kind(rawValue: number) else {
            throw DecodingFailure("a known kind of message, not \(number)", at: 1)
        }
        let flags = try reader.read(UInt16.self)
        let group = GroupID(try reader.read())
        let clock = try readClock(from: &reader)
        guard let wall = try readClock(from: &reader) else {
            throw DecodingFailure("a wall clock", at: reader.position - 8)
        }
        header = FrameHeader(group: group, clock: clock, wall: wall, isFull: flags & 1 == 1)
        header.takesHaltReports = flags & 2 == 2
        header.takesHealthReports = flags & 8 == 8
        header.takesSyncNotices = flags & 64 == 64
        header.logSpace = flags & 32 != 0 ? .critical : flags & 16 != 0 ? .low : .sufficient
        let message =
            tail.isEmpty
            ? try decode(kind, flags: flags, group: header.group, from: &reader)
            : try decodeEntries(group: header.group, from: &reader, tail)
        try reader.finish()
        return message
    }

    private static func readClock(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> ClusterTime? {
        let offset = reader.position
        let milliseconds = try reader.read(Int64.self)
        if milliseconds == FrameHeader.unknownClock { return nil }
        guard FrameHeader.clockRange.contains(milliseconds) else {
            throw DecodingFailure(
                "a cluster time within the valid range, not \(milliseconds)", at: offset)
        }
        return ClusterTime(milliseconds: milliseconds)
    }

    private static func decode(
        _ kind: Kind, flags: UInt16, group: GroupID, from r: inout ByteReader
    ) throws(DecodingFailure) -> WireMessage {
        switch kind {
        case .preVoteRequest:
            .message(
                .preVoteRequest(
                    PreVoteRequest(
                        prospectiveTerm: try Term(from: &r), logEnd: try LogEnd(from: &r))))
        case .preVoteReply:
            .message(
                .preVoteReply(
                    PreVoteReply(term: try Term(from: &r), isGranted: try Bool(from: &r))))
        case .voteRequest:
            .promise(
                .voteRequest(
                    VoteRequest(term: try Term(from: &r), logEnd: try LogEnd(from: &r))))
        case .transferVoteRequest:
            .promise(
                .voteRequest(
                    VoteRequest(
                        term: try Term(from: &r), logEnd: try LogEnd(from: &r), isTransfer: true)))
        case .voteGranted: .promise(.voteGranted(VoteGranted(term: try Term(from: &r))))
        case .voteRefused: .message(.voteRefused(VoteRefused(term: try Term(from: &r))))
        case .entries: try decodeEntries(group: group, from: &r)
        case .appendAccepted:
            .promise(
                .appendAccepted(
                    AppendAccepted(term: try Term(from: &r), match: try LogIndex(from: &r))))
        case .appendRejected:
            .message(
                .appendRejected(
                    AppendRejected(
                        term: try Term(from: &r), rejected: try LogIndex(from: &r),
                        hint: try LogEnd(from: &r), attempt: try r.read())))
        case .heartbeat:
            .message(
                .heartbeat(
                    Heartbeat(
                        term: try Term(from: &r), commit: try LogIndex(from: &r),
                        round: try r.read())))
        case .heartbeatReply:
            .message(
                .heartbeatReply(
                    HeartbeatReply(
                        term: try Term(from: &r), round: try r.read(),
                        received: try LogIndex(from: &r), durable: try LogIndex(from: &r),
                        promise: Interval(nanoseconds: try r.read()))))
        case .commitNotice:
            .message(
                .commitNotice(
                    CommitNotice(term: try Term(from: &r), commit: try LogIndex(from: &r))))
        case .syncNotice:
            .message(
                .syncNotice(
                    SyncNotice(
                        term: try Term(from: &r), index: try LogIndex(from: &r),
                        readID: try r.read())))
        case .readIndexRequest:
            .message(
                .readIndexRequest(
                    ReadIndexRequest(
                        term: try Term(from: &r), id: try r.read(),
                        takesSyncNotice: flags & ReadIndexRequest.syncNoticeFlag != 0)))
        case .readIndexReply:
            .message(
                .readIndexReply(
                    ReadIndexReply(
                        term: try Term(from: &r), id: try r.read(),
                        index: try LogIndex(from: &r))))
        case .transferRequest:
            .message(
                .transferRequest(
                    TransferRequest(
                        term: try Term(from: &r),
                        successor: MemberID(UInt64(try r.read(UInt16.self))))))
        case .timeoutNow: .message(.timeoutNow(TimeoutNow(term: try Term(from: &r))))
        case .forward:
            .forward(
                Forward(
                    term: try Term(from: &r), stream: StreamID(rawValue: try r.read()),
                    position: try r.read(), count: try r.read(),
                    bytes: try r.read(count: r.remaining)))
        case .forwardAdmitted:
            .forwardAdmitted(
                ForwardAdmitted(
                    term: try Term(from: &r), stream: StreamID(rawValue: try r.read()),
                    position: try r.read()))
        case .bootstrap: .bootstrap(try BootstrapMessage(from: &r))
        case .versionQuestion:
            .versionQuestion(
                VersionQuestion(term: try Term(from: &r), number: try r.read()))
        case .versionAnswer:
            .versionAnswer(
                VersionAnswer(
                    term: try Term(from: &r), number: try r.read(),
                    abilities: try Abilities(from: &r)))
        case .snapshotPart:
            try decodeSnapshotPart(flags: flags, from: &r)
        case .snapshotReceipt:
            .snapshotReceipt(
                SnapshotReceipt(
                    term: try Term(from: &r), snapshot: try Snapshot(from: &r),
                    byteCount: try Snapshot.length(from: &r)))
        case .snapshotRequest:
            .snapshotRequest(
                SnapshotRequest(term: try Term(from: &r), needed: try LogIndex(from: &r)))
        case .stateMark:
            .stateMark(StateMark(index: try LogIndex(from: &r), hash: try r.read()))
        case .haltReport: .haltReport(try HaltReport(from: &r))
        case .value: .value(try ValueMessage(from: &r))
        case .difference: .difference(try DifferenceMessage(from: &r))
        case .health: .health(try HealthMessage(from: &r))
        case .logRepair: .logRepair(try LogRepairMessage(from: &r, group: group))
        case .membership: .membership(try MembershipMessage(from: &r))
        }
    }

    private static func decodeSnapshotPart(
        flags: UInt16, from reader: inout ByteReader
    ) throws(DecodingFailure) -> WireMessage {
        let part = SnapshotPart(
            term: try Term(from: &reader), snapshot: try Snapshot(from: &reader),
            offset: try Snapshot.length(from: &reader),
            bytes: try reader.read(count: reader.remaining),
            takesSignatures: flags & SnapshotPart.signaturesFlag != 0)
        guard !part.bytes.isEmpty, part.offset + part.bytes.count <= part.snapshot.byteCount,
            part.snapshot.last.term <= part.term
        else {
            throw DecodingFailure("a part of a snapshot", at: FrameHeader.length)
        }
        return .snapshotPart(part)
    }

    private static func decodeEntries(
        group: GroupID, from reader: inout ByteReader, _ tail: [UInt8] = []
    ) throws(DecodingFailure) -> WireMessage {
        let append = AppendHeader(
            term: try Term(from: &reader), previous: try LogEnd(from: &reader),
            commit: try LogIndex(from: &reader), attempt: try reader.read())
        let count = try reader.read(UInt32.self)
        guard append.previous.term <= append.term else {
            throw DecodingFailure("terms up to \(append.term)", at: FrameHeader.length + 8)
        }
        if !tail.isEmpty {
            try reader.finish()
            reader = ByteReader(tail)
        }
        var entries: [LogEntry] = []
        for position in 0..<count {
            let start = reader.position
            let entry = try LogEntry(from: &reader, group: group)
            let expected = append.previous.index + (Int(position) + 1)
            guard entry.index == expected, entry.term <= append.term,
                entry.term >= entries.last?.term ?? append.previous.term
            else {
                throw DecodingFailure(
                    "entry \(expected) of a term up to \(append.term), not \(entry.index) of "
                        + "\(entry.term)", at: start)
            }
            guard entry.time >= entries.last?.time ?? .zero else {
                throw DecodingFailure(
                    "non-decreasing entry timestamps, not \(entry.time)", at: start)
            }
            if entry.kind == .configuration { _ = try entry.configuration() }
            entries.append(entry)
        }
        return .entries(append, entries)
    }
}

extension FrameHeader {
    /// A dummy frame header, to initialize a variable that decoding overwrites.
    static var placeholder: FrameHeader {
        FrameHeader(group: GroupID(0), clock: nil, wall: .zero, isFull: false)
    }
}
