// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft

/// A change of definitions that the directory gets once the groups have done their part of a command.
final class DefinitionChange: FollowUpRequest {
    private let command: LogCommand
    private let bytes: [UInt8]
    private let identity: CommandIdentity

    fileprivate init(_ command: LogCommand, _ bytes: [UInt8], as identity: CommandIdentity) {
        (self.command, self.bytes, self.identity) = (command, bytes, identity)
    }

    var byteCount: Int { bytes.count }

    func send(as number: UInt32, on connection: Connection) {
        let context: FrontEndContext = connection.context
        let start: Int = context.outbox.payload.bytes.count
        context.outbox.payload.write(raw: bytes)
        connection.expect(number, .publish(.groups))
        let request: Request = Request(
            reply: number, version: connection.version, bytes: start..<start + bytes.count,
            body: .log(command))
        context.outbox.send(
            .request(
                slot: connection.id.index, request,
                .log(LogDetails(identity, reads: [], insertedBytes: 0))))
    }
}

/// Handles commands for the directory's scripts, functions and indexes that come together with keys. It owns nothing.
enum DefinitionCommands {
    /// True for `SCRIPT`, `FUNCTION` and `FT.*`.
    static func handles(_ id: CommandID) -> Bool {
        id.isScripting && !id.isScript || id.spec.usesIndexes
    }

    /// Runs `SCRIPT LOAD`, or a command that changes nothing, when it is queued. Its transaction can then go to any group.
    static func runAhead(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        guard connection.replies.isSettled else { return .wait }
        let number: UInt32 = connection.replies.mark.number
        _ = DataCommands.send(id, arguments, on: connection, as: .none)
        if !connection.replies.isSettled { connection.expect(number, .insertIntoTransaction) }
        return .done
    }

    /// `FT.DROPINDEX index DD`: a transaction over all groups deletes the keys, and then the directory drops the index.
    /// The groups and the directory have separate retry records, so both steps carry the identity.
    static func dropIndexWithKeys(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection,
        as identity: CommandIdentity
    ) -> Step {
        let number: UInt32 = connection.replies.mark.number
        _ = DataCommands.send(id, arguments, on: connection, as: identity)
        var writer: ByteWriter = ByteWriter()
        let drop: LogCommand? = RequestArguments.with([
            arguments.bytes(at: 0), arguments.bytes(at: 1),
        ]) {
            try? DataCommands.encode(id, $0, on: connection, to: &writer)
        }
        if let drop, !connection.replies.isSettled {
            connection.expect(number, .define(DefinitionChange(drop, writer.bytes, as: identity)))
        }
        return .done
    }
}
