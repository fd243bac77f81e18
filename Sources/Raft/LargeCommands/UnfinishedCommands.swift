// SPDX-License-Identifier: Apache-2.0

/// Collects the parts of large commands until their end records are applied. It is part of the replicated state.
///
/// A member sends one large command at a time, so there is at most one unfinished command for each member. It is
/// dropped when its member begins another one, when a part is missing, or when no part has arrived for ``lifetime``.
struct UnfinishedCommands: Sendable {
    /// The bytes received so far of one large command. Copies of the replicated state share this buffer, whereas a
    /// plain array would be copied when the next part is appended. Sharing is safe because only the thread that applies
    /// entries changes the buffer, it only appends, and each copy of the state knows its own length.
    private final class Buffer: @unchecked Sendable {
        var bytes: [UInt8] = []

        init(capacity: Int) { bytes.reserveCapacity(capacity) }

        func append(_ range: Range<Int>, of reader: ByteReader) {
            unsafe reader.withBytes(in: range) { unsafe bytes.append(contentsOf: $0) }
        }
    }

    private struct Command: Sendable {
        let stream: StreamID
        let sequence: UInt64
        let totalBytes: Int
        var byteCount: Int
        var deadline: ClusterTime
        let buffer: Buffer
    }

    /// How long an incomplete large command is kept after its latest part was applied, in milliseconds of cluster time.
    static let lifetime: Int64 = 10_000

    /// The incomplete large commands, in the order in which their first parts were applied.
    private var commands: [Command] = []

    var isEmpty: Bool { commands.isEmpty }

    /// The earliest time at which an incomplete large command is dropped, unless another of its parts arrives first.
    var deadline: ClusterTime? { commands.lazy.map(\.deadline).min() }

    mutating func expire(at now: ClusterTime) { commands.removeAll { $0.deadline <= now } }

    mutating func add(_ part: CommandPart, of stream: StreamID, at now: ClusterTime) {
        if part.offset == 0 {
            commands.removeAll { $0.stream.owner == stream.owner }
            commands.append(
                Command(
                    stream: stream, sequence: part.command, totalBytes: part.totalBytes,
                    byteCount: 0, deadline: now, buffer: Buffer(capacity: part.totalBytes)))
        }
        guard let index = position(of: part.command, in: stream) else { return }
        guard commands[index].byteCount == part.offset,
            commands[index].totalBytes == part.totalBytes
        else {
            commands.remove(at: index)
            return
        }
        commands[index].buffer.append(part.bytes.position..<part.bytes.end, of: part.bytes)
        commands[index].byteCount += part.bytes.remaining
        commands[index].deadline = ClusterTime(milliseconds: now.milliseconds + Self.lifetime)
    }

    /// Removes a large command that was being collected, and returns its bytes; nil if any of its parts is missing.
    mutating func take(_ sequence: UInt64, of stream: StreamID) -> [UInt8]? {
        guard let index = position(of: sequence, in: stream) else { return nil }
        let command: Command = commands.remove(at: index)
        return command.byteCount == command.totalBytes ? command.buffer.bytes : nil
    }

    /// Adds each incomplete large command's stream, sequence number and received length to a hash. Its bytes are left
    /// out, because the checksums of their log entries have covered them.
    func add(to hash: inout SessionDigest) {
        for command in commands {
            hash.add(command.stream.rawValue)
            hash.add(command.sequence)
            hash.add(UInt64(command.byteCount))
        }
    }

    private func position(of sequence: UInt64, in stream: StreamID) -> Int? {
        commands.firstIndex { $0.stream == stream && $0.sequence == sequence }
    }
}

// A snapshot has the number of commands in 4 bytes. Each command has its stream (8), sequence number (8), deadline (8),
// total length (4), the number of bytes that have arrived (4), and those bytes.
extension UnfinishedCommands {
    /// Writes the incomplete large commands to a snapshot, as they were at the snapshot's log index. It writes a slice
    /// at a time, and later parts may be applied in between.
    struct Encoder: Sendable {
        private var rest: ArraySlice<Command>
        private var isCountWritten: Bool = false
        /// How many bytes of the current large command are in the snapshot; nil until its header has been written.
        private var offset: Int?

        init(_ unfinished: UnfinishedCommands) { rest = unfinished.commands[...] }

        var isFinished: Bool { isCountWritten && rest.isEmpty }

        /// Writes up to `count` more bytes of the current large command to the snapshot, after any header that is due.
        mutating func write(upTo count: Int, to writer: inout ByteWriter) {
            if !exchange(&isCountWritten, with: true) { writer.write(UInt32(rest.count)) }
            guard let command = rest.first else { return }
            if offset == nil {
                writer.write(command.stream.rawValue)
                writer.write(command.sequence)
                writer.write(command.deadline.milliseconds)
                writer.write(UInt32(command.totalBytes))
                writer.write(UInt32(command.byteCount))
            }
            let start: Int = offset ?? 0
            let end: Int = start + min(count, command.byteCount - start)
            writer.write(raw: command.buffer.bytes[start..<end])
            offset = end < command.byteCount ? end : nil
            if offset == nil { rest = Array(rest.dropFirst())[...] }
        }
    }

    /// The number of bytes that ``write(to:)`` writes.
    var encodedBytes: Int { commands.reduce(4) { $0 + 32 + $1.byteCount } }

    func write(to writer: inout ByteWriter) {
        var encoder: Encoder = Encoder(self)
        while !encoder.isFinished { encoder.write(upTo: .max, to: &writer) }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        for _ in 0..<(try reader.read(UInt32.self)) {
            let stream: StreamID = StreamID(rawValue: try reader.read())
            let sequence: UInt64 = try reader.read()
            let deadline: ClusterTime = ClusterTime(milliseconds: try reader.read())
            let totalBytes: Int = Int(try reader.read(UInt32.self))
            let byteCount: Int = Int(try reader.read(UInt32.self))
            guard totalBytes <= CommandPart.maximumTotalBytes, byteCount <= totalBytes,
                byteCount <= reader.remaining,
                !commands.contains(where: { $0.stream.owner == stream.owner })
            else {
                throw DecodingFailure("one unfinished command per member", at: reader.position)
            }
            let buffer: Buffer = Buffer(capacity: totalBytes)
            while buffer.bytes.count < byteCount {
                let range: Range<Int> = try reader.skip(
                    min(64 << 10, byteCount - buffer.bytes.count))
                buffer.append(range, of: reader)
            }
            commands.append(
                Command(
                    stream: stream, sequence: sequence, totalBytes: totalBytes,
                    byteCount: byteCount, deadline: deadline, buffer: buffer))
        }
    }

    /// Skips the header of one incomplete large command in a snapshot, and returns how many of its bytes follow.
    static func skipHeader(in reader: inout ByteReader) throws(DecodingFailure) -> Int {
        _ = try reader.skip(28)
        return Int(try reader.read(UInt32.self))
    }
}
