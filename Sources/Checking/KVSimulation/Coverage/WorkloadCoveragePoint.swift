// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// A situation that kvd's workloads have to allow for.
package enum WorkloadCoveragePoint: String, CaseIterable, Sendable {
    /// A member without a peer that could help has refused to read a damaged value.
    case lostValueRefused
    /// A standby had to be created again, and the operator has dropped the changes of role that remained.
    case unfitStandbyLeftAlone
    /// A node has joined a cluster whose nodes run different releases.
    case joinedDuringUpgrade
}

func cover(_ point: WorkloadCoveragePoint) { Coverage.reach(point.rawValue) }
