// SPDX-License-Identifier: Apache-2.0

/// Where a node runs its state machine, and when it interrupts it. See <doc:LifeCycle>.
public enum ApplyScheduling: Sendable {
    /// Commands run on the event loop, in slices of a few milliseconds.
    ///
    /// While a slow command blocks the event loop, another thread resends the member's last heartbeats.
    case timed
    /// Commands run on a dedicated thread, and so do reads and watchers.
    ///
    /// Use it if commands or reads wait for a disk or a lock.
    case blocking
    /// Commands run on the event loop, in slices that are limited by a number of steps instead of by time.
    ///
    /// Every long command must pause after ``ApplyContext/steps`` steps.
    case stepped
}

extension StateMachine where Self: ~Copyable {
    /// Why a node cannot run this state machine; nil if it can.
    static func problem(with configuration: NodeConfiguration) -> String? {
        if applyScheduling == .blocking, _tiering != nil, configuration.memoryBudget != nil {
            return
                "a blocking state machine cannot have a memory budget; remove the budget, or change applyScheduling"
        }
        return machineVersions.problem
    }
}
