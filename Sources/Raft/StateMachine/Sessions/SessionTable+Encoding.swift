// SPDX-License-Identifier: Apache-2.0

// The table as bytes; equal tables give equal bytes.
extension SessionTable {
    private static var format: UInt8 { 2 }
    /// The format of a table with ``skipped`` commands. Their number in 4 bytes and their positions follow this byte.
    private static var formatWithSkips: UInt8 { 3 }

    /// Reads the format, and returns the skipped commands.
    private static func readFormat(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> [CommandPosition] {
        let found: UInt8 = try reader.read()
        if found == format { return [] }
        guard found == formatWithSkips else {
            throw DecodingFailure(
                "sessions in format 2 or 3, not \(found)", at: reader.position - 1)
        }
        var skipped: [CommandPosition] = []
        for _ in 0..<(try reader.read(UInt32.self)) { skipped.append(try reader.readPosition()) }
        return skipped
    }

    /// Writes everything a member that has not seen the log needs to go on as the others do.
    package func write(to writer: inout ByteWriter) {
        writer.write(skipped.isEmpty ? Self.format : Self.formatWithSkips)
        if !skipped.isEmpty { writer.write(UInt32(skipped.count)) }
        for command in skipped { writer.write(position: command) }
        writer.write(nextSession)
        writer.write(graceEnd.milliseconds)
        writer.write(lastSweep.milliseconds)
        writer.write(time.milliseconds)
        streams.write(to: &writer)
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

    /// Reads what ``write(to:)`` wrote.
    /// - Throws: If the bytes are not those of a table, or of one within these limits.
    package init(
        from reader: inout ByteReader, _ limits: SessionLimits = SessionLimits()
    ) throws(DecodingFailure) {
        self.init(limits)
        let offset = reader.position
        skipped = try Self.readFormat(from: &reader)
        restore(
            nextSession: try reader.read(),
            graceEnd: ClusterTime(milliseconds: try reader.read()),
            lastSweep: ClusterTime(milliseconds: try reader.read()),
            time: ClusterTime(milliseconds: try reader.read()))
        streams = try MemberStreams(from: &reader)
        for _ in 0..<(try reader.read(UInt32.self)) {
            try restore(ended: SessionID(try reader.read()), highest: try reader.read(), offset)
        }
        for _ in 0..<(try reader.read(UInt32.self)) {
            try restore(try Session(from: &reader), offset)
        }
        tokens = try TokenTable(from: &reader, limits)
    }

    /// Skips what ``write(to:)`` writes before the ended sessions.
    static func skipHeader(in reader: inout ByteReader) throws(DecodingFailure) {
        _ = try readFormat(from: &reader)
        _ = try reader.skip(4 * 8)
        _ = try MemberStreams(from: &reader)
    }

    /// Makes the beginning of a table's bytes that of another group, which goes on with what this one's clients did.
    ///
    /// Its members are others, even where they have the same ids. Sessions that were opened after these bytes were
    /// written are unknown to it: their numbers are not given again, see ``SessionIDRange``.
    /// - Parameter bytes: At least all that stands before the clients' sessions.
    static func forAnotherGroup(_ bytes: [UInt8], in cluster: ClusterID) throws(DecodingFailure)
        -> [UInt8]
    {
        var reader = ByteReader(bytes)
        var writer = ByteWriter(capacity: bytes.count)
        _ = try readFormat(from: &reader)
        writer.write(format)
        let next = try reader.read(UInt64.self)
        guard next < 1 << 62 else { throw DecodingFailure("a session id, not \(next)", at: 1) }
        writer.write(next + SessionIDRange.skip(in: cluster))
        for _ in 0..<3 { writer.write(try reader.read(UInt64.self)) }
        _ = try MemberStreams(from: &reader)
        MemberStreams().write(to: &writer)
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
