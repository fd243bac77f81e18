// SPDX-License-Identifier: Apache-2.0

/// A committed log entry of another cluster, with the commands that its source has skipped.
///
/// Shipped entries form a stream of bytes. Integers are little-endian:
///
/// | bytes | |
/// | --- | --- |
/// | 4 | the length of the entry |
/// | 4 | the number of skipped commands |
/// | 4 each | their offsets |
/// | 4 | the CRC32C of the items above |
/// | … | the ``LogEntry``, which has its own checksum |
public struct ShippedEntry: Sendable, Equatable {
    /// The log entry, exactly as it is in the source cluster's log.
    public let entry: LogEntry
    /// The offsets of the entry's commands that the source cluster has skipped because they crashed its members. They
    /// must not be executed.
    public var skipped: [UInt32]

    /// Creates a value from an entry and the offsets of its skipped commands.
    public init(_ entry: LogEntry, skipped: [UInt32] = []) {
        self.entry = entry
        self.skipped = skipped
    }

    /// Whether the source cluster itself became a standby with this entry. Its later entries do not continue this
    /// sequence of commands, because its state is then replaced by another cluster's.
    public var endsHistory: Bool { entry.standbyAction == .stop }

    /// If this entry records the decision to skip an earlier command that crashed members, that command's position.
    public var skipDecision: CommandPosition? { entry.skippedCommand }

    /// Calls `body` with the offset and the bytes of each command, including duplicates and skipped commands.
    public func forEachCommand(_ body: (UInt32, ByteReader) -> Void) {
        var reader: ByteReader = entry.payload
        for offset in 0..<entry.commandCount {
            guard let record = try? CommandRecord(from: &reader) else { return }
            if let command = record.command { body(offset, command) }
        }
    }

    /// Calls `body` with the offset and the label of each large command that takes effect in this entry.
    ///
    /// ``forEachCommand(_:)`` leaves these out, because their bytes are in earlier entries. See <doc:LargeCommands>.
    public func forEachLargeCommand(_ body: (UInt32, CommandLabel) -> Void) {
        var reader: ByteReader = entry.payload
        for offset in 0..<entry.commandCount {
            guard let record = try? CommandRecord(from: &reader) else { return }
            if let end = record.end { body(offset, end.label) }
        }
    }

    /// Returns the entry without the commands from an offset on, for a restore that ends within it.
    public func prefix(upTo offset: UInt32) -> ShippedEntry {
        guard offset < entry.commandCount else { return self }
        var reader: ByteReader = entry.payload
        for _ in 0..<offset { _ = try? CommandRecord(from: &reader) }
        let shorter: LogEntry = LogEntry(
            kind: .commands, group: .first, term: entry.term, index: entry.index, time: entry.time,
            commandCount: offset, commands: [entry.bytes[LogEntry.headerLength..<reader.position]])
        return ShippedEntry(shorter, skipped: skipped.filter { $0 < offset })
    }

    /// Appends the encoded entry to a stream of shipped entries, which a ``ShipmentDecoder`` can decode.
    public func write(to writer: inout ByteWriter) {
        writer.write(raw: header)
        writer.write(raw: entry.bytes)
    }

    var header: [UInt8] {
        var writer: ByteWriter = ByteWriter(capacity: 12)
        writer.write(UInt32(entry.bytes.count))
        writer.write(UInt32(skipped.count))
        for offset in skipped { writer.write(offset) }
        writer.write(CRC32C.checksum(writer.bytes, in: writer.bytes.indices))
        return writer.bytes
    }

    var precautions: Precautions? { skipped.isEmpty ? nil : Precautions(skipping: skipped) }
}

/// Decodes a stream of ``ShippedEntry`` values that arrives in parts, and verifies their checksums and their order.
public struct ShipmentDecoder: Sendable {
    /// The index of the last shipped entry that the decoder has received completely.
    public private(set) var index: LogIndex
    /// The bytes received so far of the shipped entry after ``index``, which is incomplete.
    private(set) var partial: [UInt8] = []

    /// Creates a decoder for the entries after an index.
    public init(after index: LogIndex) { self.index = index }

    /// The number of bytes that the decoder has received of the shipped entry after ``index``.
    public var offset: Int { partial.count }

    /// Takes the next part of the stream, and returns the entries that it completes.
    /// - Throws: If an entry is damaged or is not the next one. The decoder then expects the entry
    ///   after ``index`` from its start.
    public mutating func decode(_ bytes: [UInt8]) throws(DecodingFailure) -> [ShippedEntry] {
        var all: [UInt8] = exchange(&partial, with: [])
        if all.isEmpty { all = bytes } else { all += bytes }
        var (entries, start): ([ShippedEntry], Int) = ([], 0)
        while let next = try Self.entry(in: all, at: &start) {
            guard next.entry.index.rawValue == index.rawValue &+ UInt64(entries.count + 1) else {
                throw DecodingFailure(
                    "consecutive entries after \(index), not \(next.entry.index)", at: start)
            }
            entries.append(next)
        }
        (index, partial) = (
            entries.last?.entry.index ?? index, start == 0 ? all : Array(all[start...])
        )
        return entries
    }

    /// Decodes the shipped entry at `start`, and advances `start`. Returns nil if the entry is incomplete.
    private static func entry(in bytes: [UInt8], at start: inout Int) throws(DecodingFailure)
        -> ShippedEntry?
    {
        var reader: ByteReader = ByteReader(bytes, in: start..<bytes.count)
        guard reader.remaining >= 8 else { return nil }
        let (length, count): (UInt32, UInt32) = (try reader.read(), try reader.read())
        guard length <= LogEntry.maximumLength, count <= 1 << 16 else {
            throw DecodingFailure("the header of a shipped entry", at: start)
        }
        guard reader.remaining >= 4 * count + 4 else { return nil }
        var skipped: [UInt32] = []
        for _ in 0..<count { skipped.append(try reader.read()) }
        let checksum: UInt32 = CRC32C.checksum(bytes, in: start..<reader.position)
        guard try reader.read() == checksum else {
            throw DecodingFailure("a header with checksum \(checksum)", at: start)
        }
        guard reader.remaining >= length else { return nil }
        var record: ByteReader = ByteReader(bytes, in: try reader.skip(Int(length)))
        var group: ByteReader = record
        _ = try group.skip(16)
        let entry: LogEntry = try LogEntry(from: &record, group: GroupID(try group.read()))
        try record.finish()
        start = reader.position
        return ShippedEntry(entry, skipped: skipped)
    }
}
