// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// What a node tells whoever waits for it: that it serves, who leads, and how it ended.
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
        // Not under the lock: a task that is being cancelled holds its own, and wants this one.
        for listener in listeners { listener.hear(event) }
    }

    func end(_ result: Result<Void, RaftError>) {
        let listeners = state.withLock { state in
            state.end = result
            defer { state.listeners = [] }
            return state.listeners
        }
        // Each then has itself removed, for which it needs the lock.
        for listener in listeners { listener.finish() }
    }

    /// How the node ended; nil if it has not.
    var end: Result<Void, RaftError>? { state.withLock { $0.end } }

    /// What is picked out of what holds now and of all that follows; the newest, for whoever is slow.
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
