// SPDX-License-Identifier: Apache-2.0

/// An entry of the replicated log, with the same encoding in memory, on disk and on the network.
///
/// The leader encodes and checksums an entry once, and it is never re-encoded. Integers are
/// little-endian:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 4 | CRC32C of everything after it |
/// | 4 | 4 | length of the whole record |
/// | 8 | 1 | format: 1, 2 for a decision to skip a command, or 3 for a tick with a ``StandbyStep`` |
/// | 9 | 1 | kind |
/// | 10 | 2 | zero |
/// | 12 | 4 | number of commands |
/// | 16 | 8 | group |
/// | 24 | 8 | term |
/// | 32 | 8 | index |
/// | 40 | 8 | cluster time, milliseconds |
/// | 48 | … | the commands: stream 8, sequence 8, length 4, bytes; or what the kind says |
///
/// A decision is a tick that holds the command's index in 8 bytes and its offset in 4. It has its own format, so that
/// an older release refuses it instead of ignoring it.
public struct LogEntry: Sendable, Equatable {
    /// The encoded entry.
    public let bytes: [UInt8]
    /// The term of the leader that appended it.
    public let term: Term
    /// The entry's log index.
    public let index: LogIndex
    /// The entry's timestamp, in cluster time.
    public let time: ClusterTime
    /// The number of commands in the entry.
    public let commandCount: UInt32
    /// The kind of entry.
    @_documentation(visibility: internal)
    public let kind: Kind

    /// The kinds of log entry.
    @_documentation(visibility: internal)
    public enum Kind: UInt8, Sendable {
        /// The first entry of a term, which lets the new leader commit (dissertation §3.6.2, §6.4).
        ///
        /// The very first one holds the group's 8-byte secret. See
        /// ``StateMachine/take(secret:in:)``.
        case termStart = 0
        /// Commands for the state machine.
        case commands = 1
        /// An entry with only a timestamp, which lets the state machine's timers fire.
        case tick = 2
        /// The group's configuration from this entry on (dissertation §4.1).
        case configuration = 3
        /// The machine and framework versions that are active from the next entry on, in 8 bytes. See
        /// ``MachineVersion``.
        case versions = 4
    }

    /// The number of bytes before the first command.
    public static let headerLength = 48
    /// The maximum size of an encoded entry, in bytes.
    public static let maximumLength = 64 << 20
    /// The size above which an entry counts as long. Disk writes and messages share a long entry's bytes instead of
    /// copying them, and reuse its stored checksum instead of reading them again.
    static let longLength: Int = 16 << 10

    static let format: UInt8 = 1
    private static let decisionFormat: UInt8 = 2
    private static let standbyFormat: UInt8 = 3

    /// Encodes an entry.
    /// - Parameters:
    ///   - kind: The kind of entry.
    ///   - group: The group whose log contains the entry.
    ///   - term: The term of the leader that appends the entry.
    ///   - index: The entry's log index.
    ///   - time: The entry's cluster time.
    ///   - commandCount: The number of commands.
    ///   - commands: Consecutive command records, as ``ProposalBatch`` writes them.
    @_documentation(visibility: internal)
    public init(
        kind: Kind, group: GroupID, term: Term, index: LogIndex, time: ClusterTime,
        commandCount: UInt32 = 0, commands: [ArraySlice<UInt8>] = []
    ) {
        self.init(Self.format, kind, group, term, index, time, commandCount, commands)
    }

    /// Encodes an entry with the group's decision to skip an earlier command, such as one that crashes members.
    package init(
        skipping command: CommandPosition, group: GroupID, term: Term, index: LogIndex,
        time: ClusterTime
    ) {
        var writer: ByteWriter = ByteWriter()
        writer.write(position: command)
        self.init(Self.decisionFormat, .tick, group, term, index, time, 0, [writer.bytes[...]])
    }

    package init(
        _ step: StandbyStep, group: GroupID, term: Term, index: LogIndex, time: ClusterTime
    ) {
        self.init(Self.standbyFormat, .tick, group, term, index, time, 0, step.encoded)
    }

    private init(
        _ format: UInt8, _ kind: Kind, _ group: GroupID, _ term: Term, _ index: LogIndex,
        _ time: ClusterTime, _ commandCount: UInt32, _ commands: [ArraySlice<UInt8>]
    ) {
        let length = Self.headerLength + commands.reduce(0) { $0 + $1.count }
        precondition(length <= Self.maximumLength, "an entry of \(length) bytes")
        var writer = ByteWriter(capacity: length)
        writer.write(fields: Self.headerLength) { fields in
            fields.write(UInt32(0))
            fields.write(UInt32(length))
            fields.write(format)
            fields.write(kind.rawValue)
            fields.write(UInt16(0))
            fields.write(commandCount)
            fields.write(group.rawValue)
            fields.write(term.rawValue)
            fields.write(index.rawValue)
            fields.write(time.milliseconds)
        }
        for slice in commands { writer.write(raw: slice) }
        writer.overwrite(CRC32C.checksum(writer.bytes, in: 4..<length), at: 0)
        bytes = writer.bytes
        self.term = term
        self.index = index
        self.time = time
        self.commandCount = commandCount
        self.kind = kind
    }

    /// Reads and validates the next entry in `reader`.
    /// - Parameters:
    ///   - reader: The bytes to read. On return, it is positioned after the entry.
    ///   - group: The group that the entry must belong to.
    /// - Throws: If the entry is truncated, has an unknown format or kind, belongs to another
    ///   group, or fails its checksum.
    public init(from reader: inout ByteReader, group: GroupID) throws(DecodingFailure) {
        let start = reader.position
        let checksum = try reader.read(UInt32.self)
        let length = Int(try reader.read(UInt32.self))
        guard length >= Self.headerLength, length <= Self.maximumLength,
            length - 8 <= reader.remaining
        else { throw DecodingFailure("a record, not one of \(length) bytes", at: start) }
        _ = try reader.skip(length - 8)
        bytes = reader.copy(start..<start + length)
        guard CRC32C.checksum(bytes, in: 4..<length) == checksum else {
            throw DecodingFailure("a record with checksum \(checksum)", at: start)
        }
        var header = ByteReader(bytes, in: 8..<Self.headerLength)
        let format = try header.read(UInt8.self)
        guard format >= Self.format, format <= Self.standbyFormat else {
            throw DecodingFailure("record format 1 to 3, not \(format)", at: start + 8)
        }
        let kindNumber = try header.read(UInt8.self)
        guard let kind = Kind(rawValue: kindNumber) else {
            throw DecodingFailure("a known kind of entry, not \(kindNumber)", at: start + 9)
        }
        _ = try header.read(UInt16.self)
        self.kind = kind
        commandCount = try header.read()
        let entryGroup = GroupID(try header.read())
        guard entryGroup == group else {
            throw DecodingFailure(
                "group \(group.rawValue), not \(entryGroup.rawValue)", at: start + 16)
        }
        term = Term(try header.read())
        index = LogIndex(try header.read())
        time = ClusterTime(milliseconds: try header.read())
        guard format == Self.format || skippedCommand != nil || standbyAction != nil else {
            throw DecodingFailure(
                "a decision about an earlier entry, or a standby's step", at: start)
        }
    }

    /// The entry's bytes after its header: the commands, or whatever else its kind holds.
    var payload: ByteReader { ByteReader(bytes, in: Self.headerLength..<bytes.count) }

    /// The change that this entry makes to the group's state as a standby of another cluster; nil if it makes none.
    @inline(__always)
    package var standbyAction: StandbyStep.Action? {
        guard kind == .tick, bytes[8] == Self.standbyFormat, bytes.count > Self.headerLength else {
            return nil
        }
        return StandbyStep.Action(rawValue: bytes[Self.headerLength])
    }

    /// The command that this entry skips; nil if the entry is not a decision to skip one.
    package var skippedCommand: CommandPosition? {
        guard kind == .tick, bytes[8] == Self.decisionFormat else { return nil }
        var reader: ByteReader = ByteReader(bytes, in: Self.headerLength..<bytes.count)
        guard let command = try? reader.readPosition(), command.index < index else { return nil }
        return command
    }

    /// Encodes the first entry of a term.
    /// - Parameter secret: The group's secret. It is stored only if this is the first entry of the log.
    init(
        startOf term: Term, group: GroupID, index: LogIndex, time: ClusterTime, secret: UInt64
    ) {
        var writer = ByteWriter()
        if Self.termStartLength(at: index) > Self.headerLength { writer.write(secret) }
        self.init(
            kind: .termStart, group: group, term: term, index: index, time: time,
            commands: [writer.bytes[...]])
    }

    /// Returns the encoded size of a term's first entry. The entry at index 1 also holds the group's secret.
    static func termStartLength(at index: LogIndex) -> Int {
        headerLength + (index == LogIndex(1) ? MemoryLayout<UInt64>.size : 0)
    }

    /// The group's secret, if this is the first entry of the log; otherwise nil.
    var secret: UInt64? {
        guard kind == .termStart, index == LogIndex(1) else { return nil }
        var reader = ByteReader(bytes, in: Self.headerLength..<bytes.count)
        return try? reader.read(UInt64.self)
    }

    var isLong: Bool { bytes.count > Self.longLength }

    /// The checksum stored in the entry.
    public var checksum: UInt32 { Self.checksum(of: bytes) }

    private static func checksum(of record: [UInt8]) -> UInt32 {
        record[0...3].reversed().reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// Extends a running checksum over a record. It reuses the record's stored checksum instead of reading all its
    /// bytes.
    /// - Parameter previous: The checksum of the bytes before the record.
    package static func checksum(of record: [UInt8], continuing previous: UInt32) -> UInt32 {
        let start = CRC32C.checksum(record, in: 0..<4, continuing: previous)
        return CRC32C.checksum(start, followedBy: checksum(of: record), count: record.count - 4)
    }
}
