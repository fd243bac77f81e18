// SPDX-License-Identifier: Apache-2.0

/// An event about a command that crashed a member, or that could have. See ``RaftNode/observeContainment(_:)``.
public struct ContainmentEvent: Sendable, CustomStringConvertible {
    /// What happened.
    public enum Kind: Hashable, Sendable {
        /// The member has stopped applying at a command that keeps crashing it, or the way to end that halt has
        /// changed.
        case halted(Halt)
        /// The member tries again to apply a command at which it has crashed.
        case retrying(CommandPosition)
        /// The member skips a command, as the group has decided. Replay after a restart reports it again.
        case skipped(CommandPosition)
        /// The member had applied a command that the group skipped, and rebuilds its state.
        case rebuilding(CommandPosition)
        /// A command was rejected, because it equals one that was skipped within the last minute.
        case repeatRejected
        /// A command was rejected, because it needs a later machine version than the active one.
        case versionTooLow(required: MachineVersion, active: MachineVersion)
        /// This leader rejected a command that a member forwarded, because it cannot decode it.
        case undecodable(from: MemberID)
    }

    /// What happened.
    public let kind: Kind

    /// Creates an event.
    public init(kind: Kind) { self.kind = kind }

    /// The event's log message, which contains none of its values.
    public var message: String { record.message }

    /// The values that belong to ``message``. They never include a command's arguments.
    public var fields: [NodeEvent.Field] {
        record.fields.map { NodeEvent.Field(name: $0.name, value: $0.value, isNumber: $0.isNumber) }
    }

    /// One line for a log: a fixed message, followed by `name=value` fields.
    public var description: String { record.description }

    private var record: LogRecord {
        switch kind {
        case .halted(let halt):
            LogRecord(
                "halted before a log entry at which this member keeps crashing",
                [
                    "position": halt.position, "command": halt.command, "crashes": halt.crashCount,
                    "file": halt.file, "state": halt.resolution.name, "detail": halt.resolution,
                ])
        case .retrying(let position):
            LogRecord("trying the command again", ["position": position])
        case .skipped(let position):
            LogRecord(
                "skipped a command that crashed the members or needed a lost value",
                ["position": position])
        case .rebuilding(let position):
            LogRecord(
                "this member has applied a command that the cluster skipped; rebuilding its state",
                ["position": position])
        case .repeatRejected:
            LogRecord("rejected a copy of the command that crashed the members; stop its client")
        case .versionTooLow(let required, let active):
            LogRecord(
                "rejected a command that needs a later machine version; upgrade all members",
                ["required": required, "active": active])
        case .undecodable(let member):
            LogRecord(
                "rejected a forwarded command that this program cannot decode; upgrade all members",
                ["member": member])
        }
    }
}

/// An output for a member's driver (the code that performs its I/O) about commands that crash members.
package enum ContainmentOutput: Sendable {
    case event(ContainmentEvent)
    /// The new upper bound on the entries that this member may have applied before its last start
    /// (``CrashHistory/horizon``). The driver must record it before it sends the frames that the replica emitted with
    /// it.
    case horizon(LogIndex?)
    /// The result for all callers that wait for their request to skip a crashing command: nil for success.
    case skipEnded(SkipError?)
    /// The next entries that the member cannot apply, because it is halted at the crashing command `culprit`.
    case held([LogEntry], culprit: CommandPosition)
}
