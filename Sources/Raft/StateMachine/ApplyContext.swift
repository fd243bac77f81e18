// SPDX-License-Identifier: Apache-2.0

/// Information about the log entry whose command is being applied.
public struct ApplyContext: Sendable {
    /// The entry's log index.
    public let index: LogIndex
    /// The term in which the entry was appended.
    public let term: Term
    /// The entry's cluster time.
    public let now: ClusterTime
    /// The active machine version, which determines the command's behavior on all members.
    public let version: MachineVersion
    /// The approximate number of steps after which an unfinished command should pause.
    ///
    /// A step is about a microsecond of work, such as one key lookup. The value differs between
    /// members, so use it only to decide when to pause.
    public let steps: Int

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
