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

    /// A follower starts to drop the delayed messages of a leader behind a congested link, so that it can elect
    /// another.
    case delayedLeaderIgnored
    /// A starting member has found a damaged snapshot and then hits an I/O error, so it reports only the I/O error.
    case diskErrorBesideDamage
    /// A member that needs disk space does not delete its older snapshot, because the newest one is damaged.
    case olderSnapshotSpared
    /// A member that repairs its log has received from a peer the first entry after its own snapshot.
    case repairedAfterSnapshot
}

func cover(_ point: RaftCoveragePoint) { Coverage.reach(point.rawValue) }
