// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// A branch of the library that simulation should reach.
package enum RaftCoveragePoint: String, CaseIterable, Sendable {
    // A proposal's outcome is unknown because its caller withdrew it, its deadline or the member's timeout passed, or
    // the member stopped.
    case proposalWithdrawnInDoubt, proposalOverdueInDoubt, proposalTimedOutInDoubt,
        proposalClosedInDoubt
    // A membership change's outcome is unknown because the member stopped, the leader did not reply, or the entry was
    // not committed in time or was overwritten.
    case changeClosedInDoubt, changeUnanswered, changeUncommitted, changeOverwritten
    case skipInDoubt

    /// A follower drops the queued messages of a leader that is cut off.
    case delayedLeaderIgnored
    /// A disk error during a start hides that a snapshot is damaged.
    case diskErrorBesideDamage
    /// A member keeps its older snapshot, although it needs the space, because the newest is damaged.
    case olderSnapshotSpared
    /// A log repair has fetched the entry that follows the snapshot.
    case repairedAfterSnapshot
}

func cover(_ point: RaftCoveragePoint) { Coverage.reach(point.rawValue) }
