// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import RESP
internal import Raft

/// Validates blocking pops and stream reads, and hands them to the back end's ``BlockedClients``. It owns nothing.
enum BlockingCommands {
    /// The limit on the keys of one command. Every entry that fills one of them causes a lookup of all.
    private static var keyLimit: Int { 1024 }
    /// The bytes that a key takes in the back end besides its name: entries in lists and a table.
    private static var keyOverhead: Int { 160 }

    /// Whether a command that can block does so with these arguments.
    static func blocks(_ id: CommandID, _ arguments: RequestArguments) -> Bool {
        guard id.spec.group == .stream else { return true }
        var index = 1
        while index < arguments.count, !arguments.matches(index, "STREAMS") {
            if arguments.matches(index, "BLOCK") { return true }
            index +=
                arguments.matches(index, "GROUP") ? 3 : arguments.matches(index, "COUNT") ? 2 : 1
        }
        return false
    }

    /// Starts the command. The connection's later commands wait until it is answered.
    @inline(never)
    static func start(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection,
        as identity: CommandIdentity
    ) -> Step {
        guard connection.replies.isSettled else { return .wait }
        var encoded = ByteWriter()
        let command: LogCommand
        let request: BlockingRequest?
        do throws(KVError) {
            command = try DataCommands.encode(
                id, arguments, on: connection, to: &encoded)
            request = try BlockingRequest(id, Array(encoded.bytes[LogCommand.headerBytes...]))
        } catch {
            return connection.refuse(error)
        }
        guard var request else {
            return DataCommands.send(id, arguments, on: connection, as: identity)
        }
        guard request.keys.count < keyLimit else {
            return connection.refuse(ErrorText.tooManyArguments(id, limit: "\(keyLimit - 1) keys"))
        }
        let byteCount = request.keys.reduce(encoded.bytes.count) {
            $0 + $1.name.count + keyOverhead
        }
        guard connection.canCollect(byteCount) else {
            return connection.refuse(ErrorText.tooManyWaits)
        }
        request.user = connection.login.user
        let start = connection.context.outbox.payload.bytes.count
        connection.context.outbox.payload.write(raw: encoded.bytes)
        connection.calls.current |= CallStamp.untimed
        let number = connection.send(
            .other,
            .other(
                .blocking(
                    command, .of(identity), request, isStale: connection.consistency == .stale)),
            from: start, id.kind == .read ? .read : .write)
        connection.expect(number, .blocking(byteCount: byteCount))
        connection.updateUsage()
        return .done
    }
}

extension BlockingRequest {
    /// - Parameter arguments: The command's arguments in their log format.
    /// - Returns: nil if the command never waits.
    package init?(_ command: CommandID, _ arguments: [UInt8]) throws(KVError) {
        let result = unsafe arguments.withUnsafeBytes { arguments in
            Result { () throws(KVError) in try unsafe BlockingRequest(command, arguments) }
        }
        guard let request = try result.get() else { return nil }
        self = request
    }
}
