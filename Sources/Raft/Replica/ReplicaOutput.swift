// SPDX-License-Identifier: Apache-2.0

/// The I/O that a replica requests and the results that it reports, collected during one event-loop iteration.
package struct ReplicaOutput: Sendable {
    /// Frames for the transport.
    package var frames: [Frame] = []
    /// The log writes for the log thread, in order.
    package var logJobs: [LogJob] = []
    /// The jobs for the reader thread, which reads old entries, writes snapshots and prepares log segments.
    package var readerJobs: [LogReader.Job] = []
    /// This member's commands that were rejected, and so are certainly not executed.
    package var rejected: [(sequences: Range<UInt64>, reason: ProposalError.Rejection)] = []
    /// This member's commands whose outcome is unknown.
    package var unknown: [Range<UInt64>] = []
    /// The callers' tokens for the reads that may be answered from the current state.
    package var readable: [UInt64] = []
    /// The reads that have failed.
    package var unreadable: [(token: UInt64, reason: ReadError)] = []
    /// The results of leadership transfers: the new leader, or the error.
    package var transfers: [(token: UInt64, result: Result<MemberID, TransferError>)] = []
    /// The results of membership changes.
    package var memberships: [(token: UInt64, result: Result<MembershipOutcome, MembershipError>)] =
        []
    /// The peers that the transport must reach from now on; nil if they have not changed.
    package var peers: [Peer]?
    /// The changes of role, term and leader, in order.
    package var roleChanges: [RoleState] = []
    /// The clock events to report, in order.
    package var clockEvents: [ClockEvent] = []
    /// Events and results about commands that crash members, in order.
    package var containment: [ContainmentOutput] = []
    /// The actions that handlers have requested. It is empty whenever the replica returns to its caller.
    var actions: [ReplicaAction] = []

    package init() {}

    /// Whether there is no I/O to perform and no result to report. Every property but `actions` must count here.
    @inline(__always)
    var isEmpty: Bool {
        frames.isEmpty && logJobs.isEmpty && readerJobs.isEmpty && rejected.isEmpty
            && unknown.isEmpty && readable.isEmpty && unreadable.isEmpty && transfers.isEmpty
            && memberships.isEmpty && peers == nil && roleChanges.isEmpty && clockEvents.isEmpty
            && containment.isEmpty
    }
}

/// A request to read entries back from disk, and its purpose.
package struct ReplicaLogRead: Sendable {
    /// The consumer of the entries that are read back from disk.
    package enum Purpose: Sendable, Hashable {
        /// This member's own state machine, which has to apply entries that are no longer in memory.
        case apply
        /// A follower that needs entries which are no longer in memory.
        case follower(MemberID)
        /// The report to observers of the entries that this member cannot apply, because it is halted at a crashing
        /// command.
        case halt
    }

    package let purpose: Purpose
    package let job: LogReadJob
}
