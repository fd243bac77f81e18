// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// The requests that a connection has sent on a link since the group last rejected one.
///
/// After a rejection, the group rejects the rest of the chain too, which keeps them in order. See `BrokenChains` in the
/// store.
package struct RequestChain {
    /// 0 if the front end does not use chains.
    package var number: UInt64 = 0
    package var isBroken: Bool = false

    package init(number: UInt64 = 0) { self.number = number }

    /// True if its requests run under the lock of their pipeline.
    package var isLocked: Bool { PipelineLock.isNeeded(byChain: number) }
}

/// How far the validation of the session of a client's next request has come.
package enum SessionCheck {
    case pending, passed
    case failed(String)
}
