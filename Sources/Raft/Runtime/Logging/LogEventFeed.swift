// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Publishes a node's log events to the streams of ``RaftNode/logEvents``. Any thread may use it.
final class LogEventFeed: Sendable {
    /// Formats an event. It is not called unless a stream receives the event.
    typealias Entry = @Sendable () -> RaftLogEvent
    private typealias Listener = (number: Int, stream: AsyncStream<RaftLogEvent>.Continuation)

    private struct State: Sendable {
        /// The newest events, for the first stream; nil once that stream exists.
        var backlog: [Entry]? = []
        var listeners: [Listener] = []
        var lastNumber: Int = 0
        var health: GroupHealth = GroupHealth()
        var isFinished: Bool = false
    }

    /// The number of events that are kept until the first stream is created.
    static let backlogLimit: Int = 64
    /// The number of events that a stream keeps for a slow consumer.
    static let bufferLimit: Int = 1024

    private let state: Locked<State> = Locked(State())

    /// Publishes an event.
    /// - Returns: Whether a stream has received it.
    @discardableResult
    func publish(_ entry: @escaping Entry) -> Bool {
        let listeners: [Listener] = state.withLock { state in
            if state.backlog?.count == Self.backlogLimit { state.backlog?.removeFirst() }
            state.backlog?.append(entry)
            return state.listeners
        }
        guard !listeners.isEmpty else { return false }
        let event: RaftLogEvent = entry()
        // Yield outside the lock, to avoid a deadlock: a task that is being cancelled holds its own lock and waits for
        // this one.
        for listener in listeners { listener.stream.yield(event) }
        return true
    }

    /// Publishes the changes since the previous report of the group's health.
    func publish(changesTo health: GroupHealth) {
        let old: GroupHealth = state.withLock { exchange(&$0.health, with: health) }
        for event in health.events(since: old) { publish { event } }
    }

    /// Ends all streams, and every later one after its backlog.
    func finish() {
        let listeners: [Listener] = state.withLock { state in
            state.isFinished = true
            return exchange(&state.listeners, with: [])
        }
        for listener in listeners { listener.stream.finish() }
    }

    func makeStream() -> AsyncStream<RaftLogEvent> {
        let (stream, continuation) = AsyncStream.makeStream(
            of: RaftLogEvent.self, bufferingPolicy: .bufferingNewest(Self.bufferLimit))
        let number: Int? = state.withLock { state in
            // No task consumes the stream yet, so it is safe to yield under the lock.
            for entry in state.backlog.take() ?? [] { continuation.yield(entry()) }
            guard !state.isFinished else { return nil }
            state.lastNumber += 1
            state.listeners.append((state.lastNumber, continuation))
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
