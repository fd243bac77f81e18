// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Wraps the ``Dispatcher`` while `CLIENT PAUSE` or one of the ``ConnectionModes`` applies to a connection, so that
/// these features cost other connections nothing. It owns nothing.
enum ModalDispatcher {
    @inline(never)
    static func execute(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let context = connection.context
        let command = unsafe context.commands.find(arguments[0])?.id
        if let change = connection.modes.subscriptionChange,
            change.command != command?.place || change.batch != context.outbox.sequence.current
        {
            connection.modes.subscriptionChange = nil
            connection.input.awaitsReply = true
            return .wait
        }
        if connection.modes.changesUsers, !ACLCommands.changesUsers(arguments) {
            guard connection.replies.isSettled else { return .wait }
            connection.modes.changesUsers = false
        }
        if let pause = context.view.pause, isSuspended(command, arguments, by: pause, connection) {
            connection.input.isSuspended = true
            return .wait
        }
        if connection.modes.replies == .skipNext { connection.modes.replies = .skipCurrent }
        let mark = connection.replies.mark
        let payloadStart = context.outbox.payload.bytes.count
        let wasQueuing = connection.transaction.isQueuing
        guard case .done = Dispatcher.execute(arguments, on: connection) else { return .wait }

        // The confirmations of subscriptions are pushed messages, not replies.
        if connection.modes.replies != .on, command?.name.hasSuffix("subscribe") != true {
            connection.replies.discardReplies(since: mark)
        }
        if connection.modes.replies == .skipCurrent { connection.modes.replies = .on }
        guard let tracking = connection.modes.tracking else { return .done }
        if let command {
            let started = StartedCommand(
                id: command, isQueued: wasQueuing && connection.transaction.isQueuing,
                reply: connection.replies.isAwaited(mark.number) ? mark.number : nil,
                payloadStart: payloadStart)
            tracking.note(started, arguments, on: connection)
        }
        if !connection.transaction.isQueuing {
            tracking.endCommand(keepsCachingChoice: arguments.matches(0, "CLIENT"))
        }
        return .done
    }

    private static func isSuspended(
        _ command: CommandID?, _ arguments: RequestArguments, by pause: ClientPause,
        _ connection: Connection
    ) -> Bool {
        guard let command else { return pause == .all }
        switch pause {
        case .all:
            // An operator can still log in and end the pause.
            let isUnpause =
                arguments.count == 2 && arguments.matches(0, "CLIENT")
                && arguments.matches(1, "UNPAUSE")
            return !isUnpause && !arguments.matches(0, "AUTH") && !arguments.matches(0, "HELLO")
        case .write:
            if command.kind == .transaction { return !connection.transaction.commands.onlyReads }
            if RadiusStore.applies(to: command), command.spec.wordCounts.contains(arguments.count) {
                return (try? RadiusStore.rewritten(command, arguments.all(from: 0))) != nil
            }
            return command.isScript ? command.isWritingScript : command.spec.flags.contains(.write)
        }
    }
}

/// A command that the ``Dispatcher`` has just started.
struct StartedCommand {
    let id: CommandID
    /// True if it was queued in a transaction.
    let isQueued: Bool
    /// The number of its reply; nil if it sent no request to the back end.
    let reply: UInt32?
    /// Where its request begins in the outbox's payload, which the request ends.
    let payloadStart: Int
}
