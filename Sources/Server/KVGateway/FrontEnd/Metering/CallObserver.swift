// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// What the ``CallObserver`` knows about a connection's current command.
package struct CallState {
    /// What has happened to a command other than being sent to the store. A later case overrides an earlier one.
    package enum Event: Comparable {
        case none
        /// It has become an admin request.
        case asked
        case answered, failed, rejected
    }

    /// The command's ``CallID/index``, optionally with ``CallStamp/untimed``.
    package var current: UInt16 = 0
    /// True if the ``CallObserver`` has to see the command. It stays true while the member has monitors.
    var needsObserver = false
    /// True if the connection itself runs `MONITOR`.
    var isMonitor = false
    /// The words of the latest request that the ``RequestHistory`` cannot provide.
    var summary: (reply: UInt32, words: [[UInt8]])?
    fileprivate var event = Event.none

    @inline(__always)
    package mutating func note(_ event: Event) {
        self.event = max(self.event, event)
        needsObserver = true
    }
}

/// Counts the commands that the front end answers itself, and shows commands to monitors. It owns nothing.
enum CallObserver {
    /// Looks at a command that has been started or refused.
    /// - Parameter command: nil if it is unknown.
    @inline(never)
    static func observe(
        _ command: CommandID?, _ arguments: RequestArguments, on connection: Connection
    ) {
        let (meter, event) = (connection.context.meter, connection.calls.event)
        let hasMonitors: Bool = connection.context.view.observation.hasMonitors
        (connection.calls.event, connection.calls.needsObserver) = (.none, hasMonitors)
        guard let command else { return }
        let call: CallID = identify(command, arguments)
        if event == .rejected { return meter.count(call, as: .rejected) }
        if event >= .answered { meter.count(call, as: .untimed) }
        if event == .failed { meter.count(call, as: .failed) }
        // The command inside has been observed by itself.
        if case .gateway(let own) = command.spec.action, own == .once || own == .idem { return }

        if event == .asked {
            connection.calls.summary = (
                connection.replies.lastNumber, CommandSummary.slowLog.words(of: arguments)
            )
        } else if event >= .answered, meter.slowMicroseconds == 0 {
            meter.logSlow(CommandSummary.slowLog.words(of: arguments), 0, on: connection)
        }
        // As in Redis, monitors do not see administrative commands.
        guard hasMonitors, CommandDescription.named(call.name)?.flags.contains("admin") == false
        else { return }
        let line: [UInt8] = CommandSummary.monitorLine(
            CommandSummary.monitor.words(of: arguments), database: connection.database,
            client: connection.info.address)
        connection.log(.monitored(line), byteCount: line.count)
    }

    /// The subcommand that the arguments name, or else the command.
    @inline(never)
    static func identify(_ command: CommandID, _ arguments: RequestArguments) -> CallID {
        let whole = CallID(index: command.place)
        guard arguments.count > 1, ContainerCommands.isContainer(command) else { return whole }
        return unsafe CallID.subcommand(arguments[1], of: command) ?? whole
    }

    /// Keeps the words of the request that is sent next, if counting them in its encoding would take long.
    @inline(__always)
    static func summarizeIfLong(
        _ command: CommandID, _ arguments: RequestArguments, on connection: Connection
    ) {
        if arguments.count > 4096 { summarize(command, arguments, on: connection) }
    }

    /// Keeps the words of the request that is sent next.
    @inline(never)
    static func summarize(
        _ command: CommandID, _ arguments: RequestArguments, on connection: Connection
    ) {
        var words: [[UInt8]] = CommandSummary.slowLog.words(of: arguments)
        words[0] = Array(command.name.uppercased().utf8)
        connection.calls.summary = (connection.replies.lastNumber &+ 1, words)
    }

    /// Keeps the words of a request that is too long for the ``RequestHistory``, and that ends the outbox's payload.
    @inline(never)
    static func summarize(
        from start: Int, _ kind: ReplyQueue.Kind, reply: UInt32, on connection: Connection
    ) {
        let command: CommandID = connection.replies.slot(reply).stamp.call.command
        guard command.kind == .read || command.kind == .write,
            connection.calls.current & CallStamp.untimed == 0,
            connection.calls.summary?.reply != reply
        else { return }
        let bytes: ArraySlice<UInt8> = connection.context.outbox.payload.bytes[start...]
        connection.calls.summary = (reply, CommandMeter.words(of: command, bytes, kind))
    }
}
