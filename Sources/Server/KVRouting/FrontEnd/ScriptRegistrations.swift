// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import RESP
import Raft

/// Owns the scripts of one connection's `EVAL`s that are on their way to the directory, so that `EVALSHA` finds them in every group.
///
/// An `EVAL` runs at once. Its reply waits behind the discarded reply of the directory.
struct ScriptRegistrations {
    /// True if the script of the current command has been sent, so that it is not sent again while the command waits.
    private var hasSentCurrent: Bool = false
    /// The number of the reply to the latest registration.
    private var lastReply: UInt32?
    /// The lengths and checksums of the latest scripts. Only looked up.
    private var pending: Set<UInt64> = []

    private static var maximumPending: Int { 64 }

    /// True if a command may have to wait for the directory.
    var isPending: Bool { lastReply != nil }

    mutating func endCommand() { hasSentCurrent = false }

    /// Call it before a script or function is routed.
    /// - Returns: nil if the command may be routed.
    static func prepare(_ command: RoutedCommand, _ arguments: RequestArguments) -> Step? {
        let (connection, router): (Connection, ConnectionRouter) = (
            command.connection, command.router
        )
        if let reply = router.scripts.lastReply, !connection.replies.isAwaited(reply) {
            (router.scripts.lastReply, router.scripts.pending) = (nil, [])
        }
        guard command.id.name == "eval" || command.id.name == "eval_ro" else {
            return router.scripts.isPending ? .wait : nil
        }
        // The script does not wait for a directory without a leader.
        guard !router.scripts.hasSentCurrent,
            command.table.place(of: command.table.groups[0].leader)?.isDown == false
        else { return nil }
        let text: [UInt8] = arguments.bytes(at: 1)
        guard connection.context.view.definitions?.hasScript(withText: text) == false else {
            return nil
        }
        // `CLIENT TRACKING` expects one request for each command.
        let waits: Bool = connection.modes.tracking != nil
        guard waits ? connection.replies.isSettled : command.mayRoute else { return .wait }
        router.scripts.hasSentCurrent = true
        guard router.scripts.add(text), let reply = register(text, on: connection) else {
            return nil
        }
        router.scripts.lastReply = reply
        guard waits else { return nil }
        connection.expect(reply, .changeLoad)
        return .wait
    }

    /// - Returns: False if the script is already on its way.
    private mutating func add(_ text: [UInt8]) -> Bool {
        if pending.count >= Self.maximumPending { pending = [] }
        let checksum: UInt32 = CRC32C.checksum(text, in: text.indices)
        return pending.insert(UInt64(text.count) << 32 | UInt64(checksum)).inserted
    }

    /// - Returns: The number of the discarded reply; nil if the script has been refused.
    private static func register(_ text: [UInt8], on connection: Connection) -> UInt32? {
        let words: [[UInt8]] = Definitions.cacheCommand(
            for: text, in: connection.context.view.machineVersion)
        guard let script = CommandID(named: words[0]) else { return nil }
        let mark: ReplyQueue.Mark = connection.replies.mark
        _ = RequestArguments.with(words) {
            DataCommands.send(script, $0, on: connection, as: .none)
        }
        connection.replies.discardReplies(since: mark)
        return connection.replies.isAwaited(mark.number) ? mark.number : nil
    }
}
