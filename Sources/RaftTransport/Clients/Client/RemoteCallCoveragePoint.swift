// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// A branch in which `RaftClient` handles an unknown outcome.
package enum RemoteCallCoveragePoint: String, CaseIterable, Sendable {
    case serviceInDoubt, connectionEndedInDoubt, sessionEndedInDoubt, remoteCallFailedInDoubt
}

func cover(_ point: RemoteCallCoveragePoint) { Coverage.reach(point.rawValue) }
