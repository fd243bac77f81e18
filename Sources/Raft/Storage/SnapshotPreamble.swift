// SPDX-License-Identifier: Apache-2.0

/// Finds the state machine's bytes in a snapshot file that is read in parts.
///
/// The file's header and the session table precede those bytes, and neither stores its length.
package struct SnapshotPreamble {
    /// The next record. A count says how many records of that kind remain.
    private enum Record {
        case header
        case endedSessions(UInt32)
        case sessions(UInt32)
        case tokens(UInt32)
    }

    private var next: Record = .header

    package init() {}

    /// True once the next byte is the state machine's first.
    package var isComplete: Bool {
        if case .tokens(0) = next { true } else { false }
    }

    /// Skips one record.
    /// - Throws: If the reader ends within the record. You can then try the same record again with more bytes.
    package mutating func skipRecord(in reader: inout ByteReader) throws(DecodingFailure) {
        switch next {
        case .header:
            _ = try SnapshotHead(from: &reader)
            try SessionTable.skipHeader(in: &reader)
            next = .endedSessions(try reader.read())
        case .endedSessions(0): next = .sessions(try reader.read())
        case .endedSessions(let count):
            _ = try reader.skip(16)
            next = .endedSessions(count - 1)
        case .sessions(0): next = .tokens(try reader.read())
        case .sessions(let count):
            _ = try SessionTable.Session(from: &reader)
            next = .sessions(count - 1)
        case .tokens(0): break
        case .tokens(let count):
            try TokenTable.skipToken(in: &reader)
            next = .tokens(count - 1)
        }
    }
}
