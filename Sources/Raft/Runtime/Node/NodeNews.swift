// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Publishes a node's readiness, role changes and final result to the tasks that wait for them.
final class NodeNews: Sendable {
    private struct Listener: Sendable {
        let number: Int
        let hear: @Sendable (NodeEvent) -> Void
        let finish: @Sendable () -> Void
    }

    private struct State: Sendable {
        var isReady = false
        var role: RoleState?
        var end: Result<Void, RaftError>?
        var listeners: [Listener] = []
        var lastNumber = 0
    }

    private let state = Locked(State())

    func tell(_ event: NodeEvent) {
        let listeners = state.withLock { state in
            if case .ready = event { state.isReady = true }
            if case .roleChanged(let role) = event { state.role = role }
            return state.listeners
        }
        // Notify the listeners outside the lock, to avoid a deadlock: a task that is being
        // cancelled holds its own lock and waits for this one.
        for listener in listeners { listener.hear(event) }
    }

    func end(_ result: Result<Void, RaftError>) {
        let listeners = state.withLock { state in
            state.end = result
            defer { state.listeners = [] }
            return state.listeners
        }
        // Finish outside the lock, because each listener then takes the lock to remove itself.
        for listener in listeners { listener.finish() }
    }

    /// The node's final result, or nil if it has not stopped.
    var end: Result<Void, RaftError>? { state.withLock { $0.end } }

    /// Returns a stream of the values that `pick` selects from the current role and readiness, and
    /// from later events.
    ///
    /// If the consumer falls behind, the stream keeps the newest values.
    func stream<Element: Sendable>(
        _ pick: @escaping @Sendable (NodeEvent) -> Element?
    ) -> AsyncStream<Element> {
        let (stream, continuation) = AsyncStream.makeStream(
            of: Element.self, bufferingPolicy: .bufferingNewest(16))
        let hear: @Sendable (NodeEvent) -> Void = { event in
            if let element = pick(event) { continuation.yield(element) }
        }
        let number: Int? = state.withLock { state in
            if let role = state.role { hear(.roleChanged(role)) }
            if state.isReady { hear(.ready) }
            guard state.end == nil else { return nil }
            state.lastNumber += 1
            state.listeners.append(
                Listener(number: state.lastNumber, hear: hear) { continuation.finish() })
            return state.lastNumber
        }
        guard let number else {
            continuation.finish()
            return stream
        }
        continuation.onTermination = { [weak self] _ in
            self?.state.withLock { $0.listeners.removeAll { $0.number == number } }
        }
        return stream
    }
}
