// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Sends the subcommands of `SCRIPT` and `FUNCTION` that change nothing as linearizable reads. It owns nothing.
enum ScriptingQueries {
    /// - Returns: nil if the command goes through the log. Like other reads, it does so behind an unanswered write.
    @inline(never)
    static func start(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step?
    {
        let context: FrontEndContext = connection.context
        guard !connection.transaction.isQueuing, connection.replies.logCommandCount == 0,
            connection.routing?.isIdle != false, arguments.extent <= RequestHistory.longestRequest,
            context.view.supports(StoreFeature.redis8Commands.version)
        else { return nil }
        if arguments.count > 2, arguments.matches(0, "SCRIPT"), arguments.matches(1, "EXISTS") {
            let start: Int = context.outbox.payload.bytes.count
            EncodedArguments.write(arguments, from: 1, to: &context.outbox.payload)
            connection.send(.read(id, .linearizable), from: start, .read)
            connection.routing?.hasDirectoryCommand = true
            return .done
        }
        guard arguments.matches(0, "FUNCTION"),
            arguments.matches(1, "LIST") || arguments.matches(1, "STATS")
                || arguments.matches(1, "DUMP")
        else { return nil }
        return connection.inquire(.functions(id, arguments: encode(arguments)), arguments)
    }

    private static func encode(_ arguments: RequestArguments) -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        EncodedArguments.write(arguments, from: 1, to: &writer)
        return writer.bytes
    }
}
