// SPDX-License-Identifier: Apache-2.0

// Serialization. Equal tables produce equal bytes.
extension SessionTable {

    /// Writes the session table in the format for a group that has skipped no crashing command and
    /// has never been a standby.
    package func write(to writer: inout ByteWriter) {
        ReplicatedMetadata(sessions: self).write(to: &writer)
    }

    /// Writes the ended sessions, the open sessions and the idempotency tokens. They follow the
    /// ``SessionHeader`` and the ``StandbyState``.
    func writeBody(to writer: inout ByteWriter) {
        let ended = ended.all
        writer.write(UInt32(ended.count))
        for (session, highest) in ended {
            writer.write(session.rawValue)
            writer.write(highest)
        }
        let sessions = sessions
        writer.write(UInt32(sessions.count))
        for session in sessions { session.write(to: &writer) }
        tokens.write(to: &writer)
    }

    /// Reads a session table that ``write(to:)`` wrote.
    /// - Throws: If the bytes are not a valid table, or if the table exceeds `limits`.
    package init(
        from reader: inout ByteReader, _ limits: SessionLimits = SessionLimits()
    ) throws(DecodingFailure) {
        self = try ReplicatedMetadata(from: &reader, limits).sessions
    }

    /// Reads the sessions and idempotency tokens that ``writeBody(to:)`` wrote, after their header has been read.
    init(_ header: SessionHeader, body reader: inout ByteReader, _ limits: SessionLimits)
        throws(DecodingFailure)
    {
        self.init(limits)
        let offset = reader.position
        streams = header.streams
        restore(
            nextSession: header.nextSession, graceEnd: header.graceEnd, lastSweep: header.lastSweep,
            time: header.time)
        for _ in 0..<(try reader.read(UInt32.self)) {
            try restore(ended: SessionID(try reader.read()), highest: try reader.read(), offset)
        }
        for _ in 0..<(try reader.read(UInt32.self)) {
            try restore(try Session(from: &reader), offset)
        }
        tokens = try TokenTable(from: &reader, limits)
        if header.hasUnfinishedCommands { unfinished = try UnfinishedCommands(from: &reader) }
    }

    /// Returns this table with its cached replies in another encoding.
    /// - Parameter convert: Returns the new bytes of a reply, or nil. A retry then learns only that its command ran.
    func convertingReplies(_ convert: ([UInt8]) -> [UInt8]?) throws(DecodingFailure) -> SessionTable
    {
        func converted(_ bytes: [UInt8]?, at index: LogIndex) -> [UInt8]? {
            // A skipped command has index zero, and no output.
            guard index != .zero else { return bytes }
            return bytes.flatMap(convert).flatMap { $0.count <= limits.replyBytes ? $0 : nil }
        }
        var table: SessionTable = SessionTable(limits)
        (table.streams, table.tokens, table.unfinished) = (streams, tokens, unfinished)
        table.tokens.convertReplies(converted)
        table.restore(
            nextSession: nextSession, graceEnd: graceEnd, lastSweep: lastSweep, time: time)
        for (session, highest) in ended.all {
            try table.restore(ended: session, highest: highest, 0)
        }
        for var session in sessions {
            session.replies = session.replies.map {
                Reply(
                    sequence: $0.sequence, index: $0.index, bytes: converted($0.bytes, at: $0.index)
                )
            }
            try table.restore(session, 0)
        }
        return table
    }

    /// Skips the header and any standby state of an encoded session table, up to the list of ended sessions.
    static func skipHeader(in reader: inout ByteReader) throws(DecodingFailure) -> SessionHeader {
        let header: SessionHeader = try SessionHeader(from: &reader)
        if header.hasStandbyState { _ = try reader.readCountedRange() }
        return header
    }

    /// Rewrites the header of an encoded session table for a new group that is restored from this group's backup.
    ///
    /// The member streams and skipped commands are dropped. The new group has different members,
    /// even if their ids are the same. It does not know the sessions that were opened after these
    /// bytes were written, so it skips their ids; see ``SessionIDRange``.
    /// - Parameter bytes: A prefix of the encoded table that includes everything before the client
    ///   sessions.
    static func forAnotherGroup(_ bytes: [UInt8], in cluster: ClusterID) throws(DecodingFailure)
        -> [UInt8]
    {
        var reader = ByteReader(bytes)
        var writer = ByteWriter(capacity: bytes.count)
        var header: SessionHeader = try SessionHeader(from: &reader)
        guard header.nextSession < 1 << 62 else {
            throw DecodingFailure("a session id, not \(header.nextSession)", at: 1)
        }
        header.nextSession += SessionIDRange.skip(in: cluster)
        (header.skipped, header.streams) = ([], MemberStreams())
        header.write(to: &writer)
        writer.write(raw: bytes[reader.position...])
        return writer.bytes
    }
}

extension SessionTable.Session {
    fileprivate func write(to writer: inout ByteWriter) {
        writer.write(id.rawValue)
        writer.write(lifetime)
        writer.write(lastUse.milliseconds)
        writer.write(acknowledgedThrough)
        writer.write(highest)
        writer.write(UInt32(replies.count))
        for reply in replies {
            writer.write(reply.sequence)
            writer.write(reply.index.rawValue)
            reply.bytes.write(to: &writer)
        }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let id = SessionID(try reader.read())
        let lifetime = try reader.read(Int64.self)
        self.init(
            id: id, lifetime: lifetime, lastUse: ClusterTime(milliseconds: try reader.read()))
        acknowledgedThrough = try reader.read()
        highest = try reader.read()
        for _ in 0..<(try reader.read(UInt32.self)) {
            let offset = reader.position
            let reply = SessionTable.Reply(
                sequence: try reader.read(), index: LogIndex(try reader.read()),
                bytes: try Optional<[UInt8]>(from: &reader))
            let last = replies.last?.sequence ?? acknowledgedThrough
            guard reply.sequence > last, reply.sequence <= highest else {
                throw DecodingFailure("replies in order", at: offset)
            }
            replies.append(reply)
        }
    }
}
