// SPDX-License-Identifier: Apache-2.0

/// Finds the state machine's bytes in a snapshot file that is read in parts.
///
/// Use this type to convert a snapshot to another format without loading it into memory. Call
/// ``skipRecord(in:)`` until ``isComplete`` is `true`. The bytes that your state machine wrote come
/// next, followed by the library's trailer. This type does not verify the file's checksum.
@_documentation(visibility: internal)
public struct SnapshotPreamble: Sendable {
    /// The kind of record that comes next in the snapshot file. A count says how many records of that kind remain.
    private enum Record {
        case header
        case endedSessions(UInt32)
        case sessions(UInt32)
        case tokens(UInt32)
        /// Within the section of partly applied large commands: how many follow the current one, and how many bytes of
        /// the current one remain to be skipped.
        case unfinishedCommands(UInt32, bytes: Int)
    }

    private var next: Record = .header
    private var hasUnfinishedCommands: Bool = false

    /// Creates a parser that expects the first byte of a snapshot file.
    public init() {}

    /// Whether the header and the session table have been skipped, so that the next byte is the state machine's first.
    public var isComplete: Bool {
        switch next {
        case .tokens(let count): count == 0 && !hasUnfinishedCommands
        case .unfinishedCommands(let count, let bytes): count == 0 && bytes == 0
        case .header, .endedSessions, .sessions: false
        }
    }

    /// Skips one record of the file's header or of the session table.
    /// - Throws: If the record is damaged or the reader ends within it. You can try again from the
    ///   start of the same record with more bytes.
    public mutating func skipRecord(in reader: inout ByteReader) throws(DecodingFailure) {
        switch next {
        case .header:
            _ = try SnapshotHead(from: &reader)
            hasUnfinishedCommands = try SessionTable.skipHeader(in: &reader).hasUnfinishedCommands
            next = .endedSessions(try reader.read())
        case .endedSessions(0): next = .sessions(try reader.read())
        case .endedSessions(let count):
            _ = try reader.skip(16)
            next = .endedSessions(count - 1)
        case .sessions(0): next = .tokens(try reader.read())
        case .sessions(let count):
            _ = try SessionTable.Session(from: &reader)
            next = .sessions(count - 1)
        case .tokens(0):
            if hasUnfinishedCommands { next = .unfinishedCommands(try reader.read(), bytes: 0) }
        case .tokens(let count):
            try TokenTable.skipToken(in: &reader)
            next = .tokens(count - 1)
        case .unfinishedCommands(0, bytes: 0): break
        case .unfinishedCommands(let count, bytes: 0):
            next = .unfinishedCommands(
                count - 1, bytes: try UnfinishedCommands.skipHeader(in: &reader))
        case .unfinishedCommands(let count, let bytes):
            let skipped: Range<Int> = try reader.skip(min(bytes, max(1, reader.remaining)))
            next = .unfinishedCommands(count, bytes: bytes - skipped.count)
        }
    }
}
