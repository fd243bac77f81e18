// SPDX-License-Identifier: Apache-2.0

/// The record that takes the place of a rejected command, so that its neighbors keep their sequence numbers.
///
/// It closes a session that cannot exist. Every release can apply that, and it changes nothing.
package enum RejectedRecord {
    package static let operation: SessionOperation = .close(SessionID(0xFFFF_FFFF_5245_4A43))

    /// Writes the record for one rejected command.
    package static func write(_ stream: StreamID, _ sequence: UInt64, to writer: inout ByteWriter) {
        CommandHead.write(stream, sequence, length: 9, .operation, to: &writer)
        operation.write(to: &writer)
    }

    /// Replaces the rejected commands in a sequence of well-formed command records with records that have no effect.
    /// - Returns: The new bytes, and how many records were replaced.
    static func replacing(
        in bytes: [UInt8], where isRejected: (CommandRecord) -> Bool
    ) -> (bytes: [UInt8], count: Int) {
        var (reader, writer): (ByteReader, ByteWriter) = (ByteReader(bytes), ByteWriter())
        var (start, copied, count): (Int, Int, Int) = (0, 0, 0)
        while reader.remaining > 0, let record = try? CommandRecord(from: &reader) {
            defer { start = reader.position }
            guard isRejected(record) else { continue }
            writer.write(raw: bytes[copied..<start])
            write(record.stream, record.sequence, to: &writer)
            (copied, count) = (reader.position, count + 1)
        }
        guard count > 0 else { return (bytes, 0) }
        writer.write(raw: bytes[copied...])
        return (writer.bytes, count)
    }
}
