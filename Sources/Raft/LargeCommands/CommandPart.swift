// SPDX-License-Identifier: Apache-2.0

/// A piece of a command that is too large for one log entry. It is the payload of a record of its own.
///
/// The bytes of all parts together are the payload that an ordinary record of the command would have.
///
/// | bytes | |
/// | --- | --- |
/// | 8 | the command's sequence number |
/// | 4 | the length of the whole payload |
/// | 4 | the offset of this part in it |
/// | … | the part's bytes |
package struct CommandPart: Sendable {
    /// The sequence number that the whole command got when it was proposed. The log records of its parts and of its end
    /// have their own sequence numbers, so no record has this one.
    package let command: UInt64
    package let totalBytes: Int
    package let offset: Int
    package let bytes: ByteReader

    /// The size of the fields that precede the data in each part of a large command.
    static let headerLength: Int = 16
    /// The most bytes that all parts of a large command may hold together in the log format: 1 GiB, including a session
    /// stamp or an idempotency token.
    static let maximumTotalBytes: Int = 1 << 30

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        command = try reader.read()
        totalBytes = Int(try reader.read(UInt32.self))
        offset = Int(try reader.read(UInt32.self))
        guard totalBytes <= Self.maximumTotalBytes, offset + reader.remaining <= totalBytes else {
            throw DecodingFailure("a part within a command of at most 1 GiB", at: reader.position)
        }
        bytes = reader
        _ = try reader.skip(reader.remaining)
    }

    /// Writes the fields that precede the data in one part of a large command.
    static func writeHeader(
        command: UInt64, totalBytes: Int, offset: Int, to writer: inout ByteWriter
    ) {
        writer.write(command)
        writer.write(UInt32(totalBytes))
        writer.write(UInt32(offset))
    }
}

/// The record that follows the last ``CommandPart``. The command takes effect at the position of this record.
///
/// | bytes | |
/// | --- | --- |
/// | 8 | the command's sequence number |
/// | 1 | the form that an ordinary record of the command would have |
/// | 1 | 1 if the command may be skipped when it crashes members |
/// | 4 + … | the command's name |
package struct CommandEnd: Sendable {
    /// The sequence number that the command got when it was proposed. Its outcome is reported under this number.
    package let command: UInt64
    let form: CommandHead.Form
    /// The large command's name, and whether it may be skipped. The proposer supplies them, because a member that keeps
    /// crashing at this end record cannot decode the command from the record alone.
    let label: CommandLabel

    func write(to writer: inout ByteWriter) {
        writer.write(command)
        writer.write(form.rawValue)
        label.isSkippable.write(to: &writer)
        writer.write(counted: Array(label.name.utf8))
    }

    /// Writes the record header that the large command would have if it had not been split into parts.
    package func writeRecordHeader(stream: StreamID, length: Int, to writer: inout ByteWriter) {
        CommandHead.write(stream, command, length: length, form, to: &writer)
    }
}

extension CommandEnd {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        command = try reader.read()
        guard let form = CommandHead.Form(rawValue: try reader.read()), form.isCommand else {
            throw DecodingFailure("the form of a command", at: reader.position - 1)
        }
        self.form = form
        let isSkippable: Bool = try Bool(from: &reader)
        label = CommandLabel(
            String(decoding: try reader.readCounted(), as: UTF8.self), isSkippable: isSkippable)
        try reader.finish()
    }
}

extension CommandRecord {
    /// The piece of a large command that this record holds, if any.
    package var part: CommandPart? {
        var reader: ByteReader = payload
        return head.form == .part ? try? CommandPart(from: &reader) : nil
    }

    /// The end of a large command that this record holds, if any.
    package var end: CommandEnd? {
        var reader: ByteReader = payload
        return head.form == .end ? try? CommandEnd(from: &reader) : nil
    }
}
