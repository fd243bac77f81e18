// SPDX-License-Identifier: Apache-2.0

/// Work that a `ThreadPool` runs again and again, on any of its threads but never on two at once.
///
/// Each run sees everything that the previous run wrote. Thread-safe.
package final class PoolTask: @unchecked Sendable {
    /// When a task wants to run next. `schedule()` runs it earlier, unless it has finished.
    package enum Next: Sendable {
        /// Only when it is scheduled.
        case idle
        /// At this reading of `SystemClock.monotonicNanoseconds()`. The pool must have a timer.
        case at(UInt64)
        /// After the tasks that are waiting now.
        case again
        /// Never. The pool releases the task's body.
        case finished
    }

    enum State {
        /// Not started yet, or finished.
        case inactive
        case idle
        case queued
        case running
        /// Scheduled during a run, so it runs once more.
        case runningAndScheduled
    }

    private let pool: ThreadPool

    /// Set when the task starts. After that, only the thread that runs the task touches it.
    var body: (@Sendable () -> Next)?

    // The pool's lock guards these properties.
    var state = State.inactive
    /// The task behind this one in the run queue.
    var successor: PoolTask?
    /// When the timer schedules the task, or `UInt64.max` for never.
    var deadline = UInt64.max
    /// True while the task is in the timer's list.
    var isTimed = false

    /// Creates a task that ignores `schedule()` until it is started.
    package init(pool: ThreadPool) { self.pool = pool }

    /// Sets the body and schedules the first run. Call it once.
    package func start(_ body: @escaping @Sendable () -> Next) { pool.start(self, body) }

    /// Makes sure that a run begins after this call.
    package func schedule() { pool.schedule(self) }
}
