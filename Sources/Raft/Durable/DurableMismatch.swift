// SPDX-License-Identifier: Apache-2.0

// Recognizes data that belongs to the other kind of state machine: one in memory, or a durable one.

extension ByteReader {
    /// Whether the unread bytes are exactly the parts of a durable state machine's snapshot, and their end marker.
    ///
    /// A snapshot does not name its kind, and that of a state machine in memory can begin like an ``ExecutionCount``.
    var holdsSnapshotParts: Bool {
        var reader: ByteReader = self
        do throws(DecodingFailure) {
            while try Bool(from: &reader) { _ = try reader.readCountedRange() }
        } catch {
            return false
        }
        return reader.remaining == 0
    }
}

extension DecodingFailure {
    /// The failure to read a snapshot that no durable state machine of this release has written.
    static func notDurable(at offset: Int) -> DecodingFailure {
        DecodingFailure(
            "the snapshot of a DurableStateMachine (to change from a state machine in memory, use Backup.convert)",
            at: offset)
    }
}

extension RaftError {
    /// The error of a state machine that is not durable, in the data directory of a durable one.
    static func durableFiles(in dataDirectory: String) -> RaftError {
        RaftError(
            .directoryUnusable,
            "\(dataDirectory)/\(DurableLocation.name) holds the files of a DurableStateMachine, but this program's state "
                + "machine is not one. No data was changed. Run the program that wrote them. If it was started here "
                + "by mistake, move those files away")
    }
}
