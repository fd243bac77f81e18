// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// The calls with which a checker follows one incarnation of a member.
struct ServerObserver {
    /// Called with the state after each entry or snapshot, before the gateway sees that state.
    let applied: (borrowing KVStore, LogIndex) -> Void
    /// Called at the end of each event-loop iteration, with the time on the member's clock.
    let endIteration: (MonotonicTime) -> Void
}
