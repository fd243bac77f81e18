// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftPlatform

/// Runs the event loops of a host's groups: a thread pool in production, virtual time in the simulator.
package protocol TaskQueue: Sendable {
    /// True if an event loop is runnable and has not started yet.
    var hasWaitingTasks: Bool { get }
    /// Runs a closure after the tasks that are waiting.
    func run(_ work: @escaping @Sendable () -> Void)
    /// Starts the tasks that `body` makes runnable only after it has returned.
    func deferringWakeUps(_ body: () -> Void)
}

extension ThreadPool: TaskQueue {}
