// SPDX-License-Identifier: Apache-2.0

/// Information about the log entry whose command is being applied.
public struct ApplyContext: Sendable {
    /// The entry's log index. Several commands can share it; see ``position``.
    public let index: LogIndex
    /// The term in which the entry was appended.
    public let term: Term
    /// The entry's cluster time.
    public let now: ClusterTime
    /// The active machine version, which determines the command's behavior on all members.
    public let version: MachineVersion
    /// The command's offset within its entry.
    var offset: UInt32 = 0
    /// The approximate number of steps after which an unfinished command should pause.
    ///
    /// A step is about a microsecond of work, such as one key lookup. The value differs between
    /// members, so use it only to decide when to pause.
    public let steps: Int

    /// The command's position in the log. Unlike ``index``, it is different for every command.
    public var position: CommandPosition { CommandPosition(index: index, offset: offset) }

    /// Creates the context of the command at a position.
    public init(
        position: CommandPosition, term: Term, now: ClusterTime, version: MachineVersion = .first
    ) {
        self.init(index: position.index, term: term, now: now, version: version)
        offset = position.offset
    }

    /// Creates a context.
    public init(
        index: LogIndex, term: Term, now: ClusterTime, version: MachineVersion = .first,
        steps: Int = 256
    ) {
        self.index = index
        self.term = term
        self.now = now
        self.version = version
        self.steps = steps
    }
}
