// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import RESP
package import Raft

/// Validates and encodes the commands that read or write the store. It owns nothing.
package enum DataCommands {
    /// Sends a command to the back end, or refuses it.
    @inline(__always)
    package static func send(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection,
        as identity: CommandIdentity
    ) -> Step {
        if connection.large != nil,
            let step = LargeCommands.send(id, arguments, on: connection, as: identity)
        {
            return step
        }
        let context = connection.context
        let start = context.outbox.payload.bytes.count
        let isRead = if case .read = id.kind { true } else { false }
        if isRead, connection.replies.logCommandCount == 0 {
            // The store validates the arguments when it answers.
            EncodedArguments.write(arguments, from: 1, to: &context.outbox.payload)
            var id: CommandID = id
            if let caller = caller(of: id, on: connection) {
                id.hasCaller = true
                context.outbox.payload.write(counted: caller.name)
            }
            CallObserver.summarizeIfLong(id, arguments, on: connection)
            connection.send(.read(id, connection.consistency), from: start, .read)
            return .done
        }
        do throws(KVError) {
            let command = try encode(
                id, arguments, on: connection, to: &context.outbox.payload)
            let details = LogDetails.of(identity).map { RequestDetails.log($0) }
            CallObserver.summarizeIfLong(id, arguments, on: connection)
            connection.send(.log(command), details, from: start, isRead ? .logRead : .write)
            return .done
        } catch {
            context.outbox.payload.bytes.removeSubrange(start...)
            return connection.refuse(error)
        }
    }

    /// Appends a command in its log format.
    /// - Throws: The error for the client. The writer then ends in bytes that the caller has to remove.
    @inline(__always)
    package static func encode(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection,
        to writer: inout ByteWriter
    ) throws(KVError) -> LogCommand {
        let start = writer.bytes.count
        let answer = try unsafe KVCommand.encode(
            id, count: arguments.count, extent: arguments.extent,
            at: connection.context.clusterTime, to: &writer
        ) { unsafe arguments[$0] }
        var id = id
        // A script or a search runs with the permissions of its caller, whose name becomes its last argument.
        if let caller = caller(of: id, on: connection) {
            id.hasCaller = true
            writer.overwrite(id.logged, at: start)
            writer.write(counted: caller.name)
        }
        if writer.bytes.count - start > KVCommand.assuredBytes {
            try checkSize(of: writer.bytes, from: start, in: connection.context.view.machineVersion)
        }
        let consistency: ReadConsistency? =
            if case .read = id.kind { connection.consistency } else { nil }
        return LogCommand(
            id, answer, readConsistency: consistency,
            makesDataGrow: id.makesDataGrow(with: arguments.all(from: 1).first))
    }

    /// Applies the size limits of the active machine version to the command at the end of `bytes`.
    @inline(never)
    private static func checkSize(of bytes: [UInt8], from start: Int, in version: MachineVersion)
        throws(KVError)
    {
        try unsafe bytes.withUnsafeBytes { bytes in
            Result { () throws(KVError) in
                try unsafe KVCommand.checkSize(
                    of: UnsafeRawBufferPointer(rebasing: bytes[start...]), in: version)
            }
        }.get()
        // Only a ``LargeRequest`` may be longer.
        guard bytes.count - start <= KVStore.maximumCommandBytes else { throw .commandTooLarge }
    }

    /// The user whose name is appended to the command; nil unless the user is restricted and the command needs one.
    @inline(__always)
    static func caller(of id: CommandID, on connection: Connection) -> User? {
        connection.login.isRestricted && id.needsCaller ? connection.login.user : nil
    }
}
