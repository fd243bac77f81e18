// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Lets a `SORT` that stores nothing bypass the log, by sending it as `SORT_RO`. It owns nothing.
///
/// Permissions and statistics still follow the client's command.
enum SortRouting {
    private static let reading: CommandID? = CommandID(named: Array("sort_ro".utf8))

    static func applies(to command: CommandID) -> Bool { command.spec.number == 182 }

    /// The command to send to the store.
    @inline(never)
    static func command(
        for id: CommandID, _ arguments: RequestArguments, on connection: Connection,
        as identity: CommandIdentity
    ) -> CommandID {
        // Otherwise a read would differ: it has no recorded reply, may be stale, is tracked, or ignores `maxmemory`.
        guard applies(to: id), case .none = identity, connection.consistency == .linearizable,
            connection.modes.isPlain, !connection.transaction.isQueuing, connection.large == nil,
            !connection.context.load.isOverDataLimit, !arguments.hasStoreOption, var read = reading
        else { return id }
        read.database = id.database
        return read
    }
}

extension RequestArguments {
    /// False only if no argument after the key is `STORE` or `STOREDIST`.
    var hasStoreOption: Bool {
        (2..<max(2, count)).contains { matches($0, "STORE") || matches($0, "STOREDIST") }
    }
}
