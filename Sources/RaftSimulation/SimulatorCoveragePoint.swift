// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// A coverage point in the simulator itself: a situation in which a checker makes an exception, or which the simulator
/// prepares on purpose.
package enum SimulatorCoveragePoint: String, CaseIterable, Sendable {
    /// A host's graceful shutdown began before the faults were healed, and ended only afterwards.
    case lateShutdown
    /// A snapshot covers entries that are not in the member's log files yet.
    case snapshotOvertookLog
    // Coverage points for log holds, which keep entries and snapshots for log shipping: what a member has retained for
    // a hold, and what it has dropped.
    case heldEntriesShipped, heldStateShipped, heldThroughRestart, severalHoldsKept
    case heldEntriesLost, heldStateLost
}

func cover(_ point: SimulatorCoveragePoint) { Coverage.reach(point.rawValue) }
