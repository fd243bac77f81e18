// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Joins the parts of large commands in the committed log, so that the other checkers see whole commands.
///
/// It does not use the library's own code for this. So it also independently predicts which large commands take effect,
/// and which are rejected because parts are missing or have expired.
struct CommandJoiner {
    /// What a record was before large commands were joined: an ordinary command, a part of a large command, or the end
    /// record that completes one.
    enum Role { case ordinary, part, end }

    private struct Unfinished {
        let stream: StreamID
        let sequence: UInt64
        let totalBytes: Int
        var bytes: [UInt8] = []
        var lastPart: ClusterTime
    }

    private var unfinished: [Unfinished] = []

    /// Returns a copy of an entry in which the end record of each large command is replaced by the whole command, or by
    /// a rejected record if parts are missing.
    ///
    /// Each part of a large command is replaced by a rejected record, which the checkers ignore. Call this method for
    /// every committed entry, in order.
    /// - Returns: The entry, and the role of each record. The roles are empty if the entry is unchanged.
    mutating func join(_ entry: LogEntry) -> (entry: LogEntry, roles: [Role]) {
        unfinished.removeAll { entry.time.milliseconds - $0.lastPart.milliseconds >= 10_000 }
        guard entry.kind == .commands, let records = try? CommandRecord.all(in: entry),
            records.contains(where: { $0.part != nil || $0.end != nil })
        else { return (entry, []) }
        var writer: ByteWriter = ByteWriter()
        var start: Int = LogEntry.headerLength
        let roles: [Role] = records.map { record in
            defer { start = record.payload.end }
            if let part = record.part {
                add(part, of: record.stream, at: entry.time)
                RejectedRecord.write(record.stream, record.sequence, to: &writer)
                return .part
            }
            guard let end = record.end else {
                writer.write(raw: entry.bytes[start..<record.payload.end])
                return .ordinary
            }
            if let bytes = take(end.command, of: record.stream) {
                end.writeRecordHeader(stream: record.stream, length: bytes.count, to: &writer)
                writer.write(raw: bytes)
            } else {
                RejectedRecord.write(record.stream, end.command, to: &writer)
            }
            return .end
        }
        let joined: LogEntry = LogEntry(
            kind: .commands, group: .first, term: entry.term, index: entry.index, time: entry.time,
            commandCount: entry.commandCount, commands: [writer.bytes[...]])
        return (joined, roles)
    }

    private mutating func add(_ part: CommandPart, of stream: StreamID, at time: ClusterTime) {
        if part.offset == 0 {
            unfinished.append(
                Unfinished(
                    stream: stream, sequence: part.command, totalBytes: part.totalBytes,
                    lastPart: time))
        }
        guard let index = position(of: part.command, in: stream),
            unfinished[index].bytes.count == part.offset
        else { return }
        var reader: ByteReader = part.bytes
        unfinished[index].bytes += (try? reader.read(count: reader.remaining)) ?? []
        unfinished[index].lastPart = time
    }

    private mutating func take(_ sequence: UInt64, of stream: StreamID) -> [UInt8]? {
        guard let index = position(of: sequence, in: stream) else { return nil }
        let command: Unfinished = unfinished.remove(at: index)
        return command.bytes.count == command.totalBytes ? command.bytes : nil
    }

    private func position(of sequence: UInt64, in stream: StreamID) -> Int? {
        unfinished.firstIndex { $0.stream == stream && $0.sequence == sequence }
    }
}
