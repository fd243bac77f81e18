// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Decides whether a client's command may be proposed.
enum CommandGate<Machine: StateMachine & ~Copyable> {
    /// Decodes a command, and returns this member's own encoding of it.
    ///
    /// The client's bytes never enter the log. So the limits of the encoder hold for every client, and no member has
    /// to decode padding, unknown properties or numbers of another type.
    static func admit(_ bytes: ArraySlice<UInt8>) throws(RequestRefusal) -> [UInt8] {
        let command: Machine.Command = try decode(Array(bytes))
        var writer: ByteWriter = ByteWriter(capacity: bytes.count)
        Machine.write(command: command, to: &writer)
        if let failure = writer.failure {
            throw RequestRefusal("the member cannot encode the command: \(failure)")
        }
        if writer.bytes[...] != bytes { _ = try decode(writer.bytes) }
        return writer.bytes
    }

    private static func decode(_ bytes: [UInt8]) throws(RequestRefusal) -> Machine.Command {
        var reader: ByteReader = ByteReader(bytes)
        let command: Machine.Command
        do throws(DecodingFailure) {
            command = try Machine.readCommand(from: &reader)
            try reader.finish()
        } catch {
            throw RequestRefusal(
                "the member cannot decode the command; if the client is newer, upgrade the members first: \(error)"
            )
        }
        guard Machine.mayBeRepeated(command) else {
            throw RequestRefusal("the state machine's mayBeRepeated(_:) does not allow the command")
        }
        return command
    }
}

/// The reason why a service does not pass a request to its node.
struct RequestRefusal: Error {
    let message: String

    init(_ message: String) { self.message = message }
}
