// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A client's command that has passed the checks, in the encoding in which it is proposed.
struct AdmittedCommand {
    let bytes: [UInt8]
    let requiredVersion: MachineVersion
}

/// Decides whether a client's request may reach the node. The protocol hides the state machine's type from the engine.
protocol RequestGate {
    func admit(_ bytes: ArraySlice<UInt8>, from client: ClientIdentity) throws(RequestRefusal)
        -> AdmittedCommand
    func allowsQuery(_ name: String, _ argument: any Sendable, from client: ClientIdentity) -> Bool
    func allowsStatus(from client: ClientIdentity) -> Bool
}

struct MachineGate<Machine: StateMachine & ~Copyable>: RequestGate {
    let authorize: (ClientIdentity, ClientRequest<Machine.Command>) -> Bool

    func allowsQuery(_ name: String, _ argument: any Sendable, from client: ClientIdentity) -> Bool
    {
        authorize(client, .query(name: name, argument: argument))
    }

    func allowsStatus(from client: ClientIdentity) -> Bool { authorize(client, .status) }

    /// Decodes a command, and returns this member's own encoding of it.
    ///
    /// The client's bytes never enter the log. So the limits of the encoder hold for every client, and no member has
    /// to decode padding, unknown properties or numbers of another type.
    func admit(_ bytes: ArraySlice<UInt8>, from client: ClientIdentity) throws(RequestRefusal)
        -> AdmittedCommand
    {
        var command: Machine.Command = try decode(Array(bytes))
        var writer: ByteWriter = ByteWriter(capacity: bytes.count)
        Machine.write(command: command, to: &writer)
        if let failure = writer.failure {
            throw RequestRefusal(
                .unsupportedRequest, "the member cannot encode the command: \(failure)")
        }
        if writer.bytes[...] != bytes { command = try decode(writer.bytes) }
        guard authorize(client, .command(command)) else {
            throw RequestRefusal(
                .unauthorized, "the client is not authorized to propose this command")
        }
        return AdmittedCommand(
            bytes: writer.bytes, requiredVersion: Machine.requiredVersion(of: command))
    }

    private func decode(_ bytes: [UInt8]) throws(RequestRefusal) -> Machine.Command {
        var reader: ByteReader = ByteReader(bytes)
        let command: Machine.Command
        do throws(DecodingFailure) {
            command = try Machine.readCommand(from: &reader)
            try reader.finish()
        } catch {
            throw RequestRefusal(
                .unsupportedRequest,
                "the member cannot decode the command; if the client is newer, upgrade the members first: \(error)"
            )
        }
        guard Machine.mayBeRepeated(command) else {
            throw RequestRefusal(
                .unsupportedRequest,
                "the state machine's mayBeRepeated(_:) does not allow the command")
        }
        return command
    }
}
