// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// A branch in which the client handles an unknown outcome.
package enum ClientCoveragePoint: String, CaseIterable, Sendable {
    // An attempt of a write is in doubt.
    case clientWriteInDoubt, clientScriptInDoubt
    // A call ends while it may still take effect.
    case clientTimedOutInDoubt, clientCancelledInDoubt, clientClosedInDoubt, clientRetryUnsafe
    /// A later attempt has failed, but an earlier one may have taken effect.
    case clientFailedAfterDoubt
}

func cover(_ point: ClientCoveragePoint) { Coverage.reach(point.rawValue) }
