// SPDX-License-Identifier: Apache-2.0

/// What a replica wants done; collected during a turn, taken at its end.
package struct ReplicaOutput: Sendable {
    /// Frames for the transport.
    package var frames: [Frame] = []
    /// Jobs for the log lane, in order.
    package var logJobs: [LogJob] = []
    /// Jobs for the reader lane.
    package var readerJobs: [LogReader.Job] = []
    /// Own commands that are certainly not executed.
    package var rejected: [(sequences: Range<UInt64>, reason: ProposalError.Rejection)] = []
    /// Own commands of which nothing is certain.
    package var unknown: [Range<UInt64>] = []
    /// Reads that may be answered from the state machine as it is now.
    package var readable: [UInt64] = []
    /// Reads that were given up.
    package var unreadable: [(token: UInt64, reason: ReadError)] = []
    /// Who leads now, for those who wanted another leader, or why not.
    package var transfers: [(token: UInt64, result: Result<MemberID, TransferError>)] = []
    /// What has come of changes of the members.
    package var memberships: [(token: UInt64, result: Result<MembershipOutcome, MembershipError>)] =
        []
    /// Whom the transport has to reach from now on, if others than before.
    package var peers: [Peer]?
    /// What role, term and leader became, in order.
    package var roleChanges: [RoleState] = []
    /// What there is to tell of clocks, in order.
    package var clockEvents: [ClockEvent] = []
    /// What concerns commands that crash members, in order.
    package var containment: [ContainmentOutput] = []
    /// What handlers have left to the replica. It is empty whenever the replica returns to its caller.
    var actions: [ReplicaAction] = []

    package init() {}

    /// Whether there is nothing to do. Every property but `actions` must count here.
    @inline(__always)
    var isEmpty: Bool {
        frames.isEmpty && logJobs.isEmpty && readerJobs.isEmpty && rejected.isEmpty
            && unknown.isEmpty && readable.isEmpty && unreadable.isEmpty && transfers.isEmpty
            && memberships.isEmpty && peers == nil && roleChanges.isEmpty && clockEvents.isEmpty
            && containment.isEmpty
    }
}

/// Entries to be read back from disk, and what for.
package struct ReplicaLogRead: Sendable {
    /// Who needs the entries.
    package enum Purpose: Sendable, Hashable {
        /// This member's own state machine.
        case apply
        /// A follower that is behind the window.
        case follower(MemberID)
        /// The observer of the commands that a halt holds back.
        case halt
    }

    package let purpose: Purpose
    package let job: LogReadJob
}
