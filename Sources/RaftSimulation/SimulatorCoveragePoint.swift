// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// A situation in which a checker makes an exception, or which the simulator prepares on purpose.
package enum SimulatorCoveragePoint: String, CaseIterable, Sendable {
    /// A shutdown that began before healing has ended afterwards.
    case lateShutdown
    /// A snapshot covers entries that are not in the member's log files yet.
    case snapshotOvertookLog
    // For log holds: the entries and snapshots that a member has retained for them, and those that it has dropped.
    case heldEntriesShipped, heldStateShipped, heldThroughRestart, severalHoldsKept
    case heldEntriesLost, heldStateLost
}

func cover(_ point: SimulatorCoveragePoint) { Coverage.reach(point.rawValue) }
