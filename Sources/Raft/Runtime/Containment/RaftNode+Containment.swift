// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

extension RaftNode where Machine: ~Copyable {
    /// Sets the observer of events about commands that crash members: halts, skipped commands, and
    /// commands that some member could not run.
    ///
    /// Unless you call this method or read ``logEvents``, the node writes these events to standard error.
    /// - Parameter observer: Called on the event loop. It replaces the previous observer.
    public func observeContainment(_ observer: @escaping @Sendable (ContainmentEvent) -> Void) {
        lane.containment.observer.withLock { $0 = observer }
    }

    /// Sets the observer of the commands that this member does not apply because it has halted at a
    /// crashing command. Call it before ``run()``.
    ///
    /// A halted member's state can be much older than it was before the crash. If the state decides who may use your
    /// service, follow the later changes of permissions here.
    /// - Parameter observer: Called on the event loop in log order. It gets the whole log from the halted entry on before
    ///   the halt is reported, and later commands as they arrive.
    public func observeHeldCommands(_ observer: @escaping @Sendable (HeldCommand) -> Void) {
        lane.containment.heldObserver.withLock { $0 = observer }
    }

    /// Waits like ``ready()``, but also returns if the member has halted at a crashing command and needs an operator.
    ///
    /// The program must be running for the operator to end the halt.
    package func readyOrStalled() async throws {
        try await withThrowingTaskGroup { tasks in
            tasks.addTask { try await self.ready() }
            tasks.addTask {
                while !self.lane.containment.hasStalled.withLock({ $0 }) {
                    try await Task.sleep(for: .milliseconds(100))
                }
            }
            defer { tasks.cancelAll() }
            try await tasks.next()
        }
    }

    /// Makes the crashing command at which this member is halted fail on every member, so that the group goes on.
    ///
    /// Call this method when the ``Halt/resolution`` in ``NodeStatus/halt`` needs an operator.
    ///
    /// - Warning: If some member has applied the command, this undoes a write that may have been acknowledged, and later
    ///   commands may have other results than their clients saw.
    /// - Parameter position: The ``Halt/position``, so that no other command is skipped by mistake.
    /// - Throws: ``SkipError``.
    public func skipCommand(at position: CommandPosition) async throws(SkipError) {
        let result: Result<Void, SkipError> = await withCheckedContinuation { continuation in
            skipCommand(at: position) { continuation.resume(returning: $0) }
        }
        try result.get()
    }

    /// Makes the crashing command at which this member is halted fail on every member. It is
    /// ``skipCommand(at:)`` with a callback.
    /// - Parameters:
    ///   - position: The ``Halt/position``.
    ///   - completion: Called once on the event loop, when the decision is committed or has failed.
    public func skipCommand(
        at position: CommandPosition,
        completion: @escaping @Sendable (Result<Void, SkipError>) -> Void
    ) {
        lane.request(.skipCommand(position, completion))
    }
}
