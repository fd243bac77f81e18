// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// The branches in which `RaftClient` handles a command's unknown outcome, and that the simulation should reach.
package enum RemoteCallCoveragePoint: String, CaseIterable, Sendable {
    case serviceInDoubt, connectionEndedInDoubt, sessionEndedInDoubt, remoteCallFailedInDoubt
}

func cover(_ point: RemoteCallCoveragePoint) { Coverage.reach(point.rawValue) }
