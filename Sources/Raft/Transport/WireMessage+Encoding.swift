// SPDX-License-Identifier: Apache-2.0

extension WireMessage {
    /// The message type, as encoded in the second byte of a frame.
    package enum Kind: UInt8 {
        case preVoteRequest = 1
        case preVoteReply = 2
        case voteRequest = 3
        case voteGranted = 4
        case voteRefused = 5
        case entries = 6
        case appendAccepted = 7
        case appendRejected = 8
        case heartbeat = 9
        case heartbeatReply = 10
        case commitNotice = 11
        case readIndexRequest = 12
        case readIndexReply = 13
        case forward = 14
        case forwardAdmitted = 15
        case bootstrap = 16
        case snapshotPart = 17
        case snapshotReceipt = 18
        case timeoutNow = 19
        case versionQuestion = 20
        case versionAnswer = 21
        case snapshotRequest = 22
        case stateMark = 23
        case transferRequest = 24
        /// A vote request for a leadership transfer. It is a separate kind because older releases do not know
        /// transfers.
        case transferVoteRequest = 25
        case membership = 26
        case haltReport = 27
        /// A message that repairs a damaged value. It is sent only from ``TieredStateMachine/valueRepairVersion`` on.
        case value = 28
        /// Block checksums or a delta for a snapshot transfer.
        /// It is sent only in answer to a part that ``SnapshotPart/takesSignatures``, or to block checksums.
        case difference = 29
        /// A health message. It and `logRepair` are sent only to a member whose frames have
        /// ``FrameHeader/takesHealthReports`` set, because older releases do not know them.
        case health = 30
        case logRepair = 31
        /// Tells how far the leader has synced its log.
        /// It is sent only to a member that ``FrameHeader/takesSyncNotices``.
        case syncNotice = 32
    }

    /// Encodes the message with its header.
    package func encoded(_ header: FrameHeader) -> [UInt8] {
        var writer = ByteWriter(capacity: 96)
        switch self {
        case .message(let message): Self.write(message, header, to: &writer)
        case .promise(let promise): Self.write(promise, header, to: &writer)
        case .entries(let append, let entries):
            Self.write(append, entries[...], header, to: &writer)
        case .forward(let forward):
            Self.write(.forward, header, to: &writer)
            writer.write(forward.term.rawValue)
            writer.write(forward.stream.rawValue)
            writer.write(forward.position)
            writer.write(forward.count)
            writer.write(raw: forward.bytes)
        case .forwardAdmitted(let admitted):
            Self.write(.forwardAdmitted, header, to: &writer)
            writer.write(admitted.term.rawValue)
            writer.write(admitted.stream.rawValue)
            writer.write(admitted.position)
        case .bootstrap(let message):
            Self.write(.bootstrap, header, to: &writer)
            message.write(to: &writer)
        case .versionQuestion(let question):
            Self.write(.versionQuestion, header, to: &writer)
            writer.write(question.term.rawValue)
            writer.write(question.number)
        case .versionAnswer(let answer):
            Self.write(.versionAnswer, header, to: &writer)
            writer.write(answer.term.rawValue)
            writer.write(answer.number)
            answer.abilities.write(to: &writer)
        case .snapshotPart(let part):
            let flags: UInt16 = part.takesSignatures ? SnapshotPart.signaturesFlag : 0
            Self.write(.snapshotPart, header, flags: flags, to: &writer)
            writer.write(part.term.rawValue)
            part.snapshot.write(to: &writer)
            writer.write(UInt64(part.offset))
            writer.write(raw: part.bytes)
        case .snapshotReceipt(let receipt):
            Self.write(.snapshotReceipt, header, to: &writer)
            writer.write(receipt.term.rawValue)
            receipt.snapshot.write(to: &writer)
            writer.write(UInt64(receipt.byteCount))
        case .snapshotRequest(let request):
            Self.write(.snapshotRequest, header, to: &writer)
            writer.write(request.term.rawValue)
            writer.write(request.needed.rawValue)
        case .stateMark(let mark):
            Self.write(.stateMark, header, to: &writer)
            writer.write(mark.index.rawValue)
            writer.write(mark.hash)
        case .haltReport(let report):
            Self.write(.haltReport, header, to: &writer)
            report.write(to: &writer)
        case .value(let message):
            Self.write(.value, header, to: &writer)
            message.write(to: &writer)
        case .difference(let message):
            Self.write(.difference, header, to: &writer)
            message.write(to: &writer)
        case .health(let message):
            Self.write(.health, header, to: &writer)
            message.write(to: &writer)
        case .logRepair(let message):
            Self.write(.logRepair, header, to: &writer)
            message.write(to: &writer)
        case .membership(let message):
            Self.write(.membership, header, to: &writer)
            message.write(to: &writer)
        }
        return writer.bytes
    }

    /// Encodes an append message straight from a part of the log in memory.
    /// - Returns: The message bytes. A single long entry is returned separately, without a copy. See ``Frame/tail``.
    package static func encodedEntries(
        _ append: AppendHeader, _ entries: ArraySlice<LogEntry>, _ header: FrameHeader
    ) -> (head: [UInt8], tail: [UInt8]) {
        let length = entries.reduce(startOfEntries) { $0 + $1.bytes.count }
        if entries.count == 1, let entry = entries.first, entry.isLong {
            var writer = ByteWriter(capacity: startOfEntries)
            write(append, count: 1, header, to: &writer)
            return (writer.bytes, entry.bytes)
        }
        var writer = ByteWriter(capacity: length)
        write(append, entries, header, to: &writer)
        return (writer.bytes, [])
    }

    /// Returns the offset of the entry in an append message that holds a single long entry; nil for any other message.
    static func startOfLongEntry(in bytes: RawSpan) -> Int? {
        guard bytes.byteCount > startOfEntries + LogEntry.longLength else { return nil }
        let kind: UInt8 = unsafe bytes.unsafeLoad(fromByteOffset: 1, as: UInt8.self)
        let count: UInt32 = unsafe bytes.unsafeLoadUnaligned(
            fromByteOffset: startOfEntries - 4, as: UInt32.self)
        return kind == Kind.entries.rawValue && count.littleEndian == 1 ? startOfEntries : nil
    }

    private static var startOfEntries: Int { FrameHeader.length + 44 }

    private static func write(
        _ kind: Kind, _ header: FrameHeader, flags: UInt16 = 0, to writer: inout ByteWriter
    ) {
        let capabilities: UInt16 =
            (header.takesHealthReports ? 8 : 0) | (header.takesSyncNotices ? 64 : 0)
        let flags: UInt16 =
            flags | capabilities | UInt16(header.logSpace.rawValue) << 4
        writer.write(fields: FrameHeader.length) { fields in
            fields.write(FrameHeader.format)
            fields.write(kind.rawValue)
            fields.write(flags | UInt16(header.isFull ? 1 : 0) | (header.takesHaltReports ? 2 : 0))
            fields.write(header.group.rawValue)
            fields.write(header.clock?.milliseconds ?? FrameHeader.unknownClock)
            fields.write(header.wall.milliseconds)
        }
    }

    private static func write(
        _ append: AppendHeader, _ entries: ArraySlice<LogEntry>, _ header: FrameHeader,
        to writer: inout ByteWriter
    ) {
        write(append, count: entries.count, header, to: &writer)
        for entry in entries { writer.write(raw: entry.bytes) }
    }

    private static func write(
        _ append: AppendHeader, count: Int, _ header: FrameHeader, to writer: inout ByteWriter
    ) {
        write(.entries, header, to: &writer)
        writer.write(fields: startOfEntries - FrameHeader.length) { fields in
            fields.write(append.term.rawValue)
            fields.write(append.previous.term.rawValue)
            fields.write(append.previous.index.rawValue)
            fields.write(append.commit.rawValue)
            fields.write(append.attempt)
            fields.write(UInt32(count))
        }
    }

    private static func write(
        _ promise: Promise, _ header: FrameHeader, to writer: inout ByteWriter
    ) {
        switch promise {
        case .voteRequest(let request):
            write(request.isTransfer ? .transferVoteRequest : .voteRequest, header, to: &writer)
            writer.write(request.term.rawValue)
            request.logEnd.write(to: &writer)
        case .voteGranted(let grant):
            write(.voteGranted, header, to: &writer)
            writer.write(grant.term.rawValue)
        case .appendAccepted(let acceptance):
            write(.appendAccepted, header, to: &writer)
            writer.write(fields: 16) { fields in
                fields.write(acceptance.term.rawValue)
                fields.write(acceptance.match.rawValue)
            }
        }
    }

    private static func write(
        _ message: Message, _ header: FrameHeader, to writer: inout ByteWriter
    ) {
        switch message {
        case .preVoteRequest(let request):
            write(.preVoteRequest, header, to: &writer)
            writer.write(request.prospectiveTerm.rawValue)
            request.logEnd.write(to: &writer)
        case .preVoteReply(let reply):
            write(.preVoteReply, header, to: &writer)
            writer.write(reply.term.rawValue)
            reply.isGranted.write(to: &writer)
        case .voteRefused(let refusal):
            write(.voteRefused, header, to: &writer)
            writer.write(refusal.term.rawValue)
        case .appendRejected(let rejection):
            write(.appendRejected, header, to: &writer)
            writer.write(rejection.term.rawValue)
            writer.write(rejection.rejected.rawValue)
            rejection.hint.write(to: &writer)
            writer.write(rejection.attempt)
        case .heartbeat(let heartbeat):
            write(.heartbeat, header, to: &writer)
            writer.write(fields: 24) { fields in
                fields.write(heartbeat.term.rawValue)
                fields.write(heartbeat.commit.rawValue)
                fields.write(heartbeat.round)
            }
        case .heartbeatReply(let reply):
            write(.heartbeatReply, header, to: &writer)
            writer.write(fields: 40) { fields in
                fields.write(reply.term.rawValue)
                fields.write(reply.round)
                fields.write(reply.received.rawValue)
                fields.write(reply.durable.rawValue)
                fields.write(reply.promise.nanoseconds)
            }
        case .commitNotice(let notice):
            write(.commitNotice, header, to: &writer)
            writer.write(notice.term.rawValue)
            writer.write(notice.commit.rawValue)
        case .syncNotice(let notice):
            write(.syncNotice, header, to: &writer)
            writer.write(fields: 24) { fields in
                fields.write(notice.term.rawValue)
                fields.write(notice.index.rawValue)
                fields.write(notice.readID)
            }
        case .readIndexRequest(let request):
            let flags: UInt16 = request.takesSyncNotice ? ReadIndexRequest.syncNoticeFlag : 0
            write(.readIndexRequest, header, flags: flags, to: &writer)
            writer.write(request.term.rawValue)
            writer.write(request.id)
        case .readIndexReply(let reply):
            write(.readIndexReply, header, to: &writer)
            writer.write(reply.term.rawValue)
            writer.write(reply.id)
            writer.write(reply.index.rawValue)
        case .transferRequest(let request):
            write(.transferRequest, header, to: &writer)
            writer.write(request.term.rawValue)
            writer.write(request.successor?.rawValue ?? 0)
        case .timeoutNow(let order):
            write(.timeoutNow, header, to: &writer)
            writer.write(order.term.rawValue)
        }
    }
}
