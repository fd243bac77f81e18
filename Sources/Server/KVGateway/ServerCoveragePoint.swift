// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// A branch of the gateway that simulation should reach. The simulator also aims faults at these moments.
package enum ServerCoveragePoint: String, CaseIterable, Sendable {
    // MARK: Unknown outcomes

    case writeInDoubt, linkClosedInDoubt, flushPartInDoubt, flushHalfDone
    // Transactions across groups.
    case prepareInDoubt, reservationInDoubt, decideInDoubt, commitRepeated, commitOverdue
    case lockedReadInDoubt, attemptRepeatedAfterDoubt, resolverAbortInDoubt, resolverCommitInDoubt
    // Several clients or commands share the unknown outcome.
    case writeBatchInDoubt, popBatchInDoubt, queueSplitAfterTimeout, mergedPipelineInDoubt
    case pipelineLockInDoubt, pipelineUnlockInDoubt, readPipelineInDoubt, fenceInDoubt, turnInDoubt
    // The steps of a move.
    case moveBeginInDoubt, moveCopyInDoubt, moveStepInDoubt, moveOwnInDoubt, moveReportInDoubt
    // Admin commands and sessions.
    case definitionsRepeated, definitionsUnconfirmed, planChangeInDoubt, nodeChangeInDoubt
    case scriptLimitsInDoubt, sessionCheckInDoubt, sessionEndInDoubt, relayedMessageInDoubt

    // MARK: Moments between related steps

    case writeBatchStarted, popBatchStarted, mergedPipelineStarted, pipelineLocked, fenceHeld
    case nextRoundBegan, flushPartDone, definitionsProposed, definitionsPublished,
        sessionEndProposed
    case transactionResolved, keyReserved, readPipelineAnswered, messageRelayed, readTakesLocks

    // MARK: Rare states

    /// A request has met a lock on a node that has yet to learn of an upgrade.
    case lockMetDuringUpgrade
    /// A slow coordinator's lock gets more time than its previous one.
    case lockGraceExtended
}

package func cover(_ point: ServerCoveragePoint) { Coverage.reach(point.rawValue) }
