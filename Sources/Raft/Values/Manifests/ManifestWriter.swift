// SPDX-License-Identifier: Apache-2.0

/// Puts references to values, and data for this member alone, into a snapshot.
///
/// Call its methods from ``StateMachine/writeCapture(_:to:)``, with the writer that you were given.
/// This member reads back everything. Other members and backups get what you wrote directly, with
/// each reference replaced by its value. Those bytes must be the same on all members.
public final class ManifestWriter {
    /// The encoded positions of the addresses and notes in the snapshot part being written. See ``ManifestMark``.
    @safe @exclusivity(unchecked) private var marks: [UInt8] = []
    /// The offset in the current snapshot part at which the last address or note ends.
    @safe @exclusivity(unchecked) private var end: Int = 0

    /// Writes the address of a value. Other members get the value instead.
    /// - Parameters:
    ///   - address: An address that has been retained at some time since the capture began.
    ///   - writer: The snapshot's writer.
    public func reference(_ address: ValueAddress, in writer: inout ByteWriter) {
        mark(.reference, in: &writer) { address.write(to: &$0) }
    }

    /// Writes the address of derived data, such as an index, that only this member reads back. The snapshot that other
    /// members and backups get contains neither the address nor the data.
    /// - Parameters:
    ///   - address: An address that has been retained at some time since the capture began.
    ///   - writer: The snapshot's writer.
    public func keep(_ address: ValueAddress, in writer: inout ByteWriter) {
        mark(.keptValue, in: &writer) { address.write(to: &$0) }
    }

    /// Writes bytes that only this member reads back, such as a summary of a value.
    /// - Parameters:
    ///   - writer: The snapshot's writer.
    ///   - body: Writes the bytes. It must not call this object.
    public func note(in writer: inout ByteWriter, _ body: (inout ByteWriter) -> Void) {
        mark(.note, in: &writer, body)
    }

    private func mark(
        _ kind: ManifestMark.Kind, in writer: inout ByteWriter, _ body: (inout ByteWriter) -> Void
    ) {
        let start: Int = writer.bytes.count
        body(&writer)
        ManifestMark(kind: kind, range: start..<writer.bytes.count).write(after: end, to: &marks)
        end = writer.bytes.count
    }

    /// Ends a part of the snapshot, and returns its encoded ``ManifestMark``s, which tell where the part has value
    /// addresses and data for this member alone.
    func takeMarks() -> [UInt8] {
        end = 0
        return exchange(&marks, with: [])
    }
}
