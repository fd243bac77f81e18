// SPDX-License-Identifier: Apache-2.0

/// Where a node runs its state machine, and when it interrupts it. See <doc:LifeCycle>.
public enum ApplyScheduling: Sendable {
    /// On the event loop, in slices of a few milliseconds.
    ///
    /// During a slow command, another thread repeats the last heartbeats.
    case timed
    /// On a thread of its own, together with reads and watchers.
    ///
    /// Use it if commands or reads wait for a disk or a lock.
    case blocking
    /// On the event loop, without checking the clock.
    ///
    /// Every long command must pause after ``ApplyContext/steps``.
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
