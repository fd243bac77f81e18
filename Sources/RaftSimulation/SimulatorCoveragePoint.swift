// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// A situation in which a checker makes an exception, or which the simulator prepares on purpose.
package enum SimulatorCoveragePoint: String, CaseIterable, Sendable {
    /// A shutdown that began before healing has ended afterwards.
    case lateShutdown
    /// A snapshot covers entries that are not in the member's log files yet.
    case snapshotOvertookLog
    // What a member has kept for holds, and what it has given up.
    case heldEntriesShipped, heldStateShipped, heldThroughRestart, severalHoldsKept
    case heldEntriesLost, heldStateLost
}

func cover(_ point: SimulatorCoveragePoint) { Coverage.reach(point.rawValue) }
