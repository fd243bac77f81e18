// SPDX-License-Identifier: Apache-2.0

/// A durable state machine with timers, which change its state without a command.
///
/// See <doc:SchemaMigrations>.
public protocol TimerStateMachine: DurableStateMachine {
    /// The time of the earliest timer, or `nil` if there is none.
    ///
    /// Derive it from the stored state, including the changes of the open transaction. The node reads it after it opens
    /// the state, and after each command, timer and migration. It may do so outside a transaction.
    /// - Throws: If the state cannot be read. After a command, the error counts as an error of that command.
    var nextDeadline: ClusterTime? { get throws }

    /// Fires the timers that are due, in the open transaction.
    ///
    /// The node calls it before an entry's commands, but only if ``nextDeadline`` is at or before the entry's time.
    /// If no entry arrives by then, the leader appends one.
    /// - Parameter now: The entry's cluster time.
    /// - Throws: If this member cannot do the work. The member stops, and tries again at its next start.
    func advance(to now: ClusterTime) throws
}

extension DurableStateMachine {
    /// This instance, if it is a ``TimerStateMachine``.
    package var asTimerMachine: (any TimerStateMachine)? { self as? any TimerStateMachine }
}
