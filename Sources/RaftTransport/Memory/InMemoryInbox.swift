// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// The queue of events for a member of an ``InMemoryNetwork``, and the thread that delivers them.
final class InMemoryInbox: Sendable {
    private struct State {
        var events: [TransportEvent] = []
        var bytes = 0
        var isStopped = false
    }

    private let state: Locked<State>
    /// The thread that delivers events; nil if they are delivered on the sending thread.
    private let worker: Worker<Void>?
    private let deliver: @Sendable ([TransportEvent]) -> Void

    init(member: MemberID, isDirect: Bool, deliver: @escaping @Sendable ([TransportEvent]) -> Void)
    {
        let state = Locked(State())
        self.state = state
        self.deliver = deliver
        guard !isDirect else {
            worker = nil
            return
        }
        // One job delivers all queued events. A second job may be submitted during that delivery.
        worker = Worker(name: "raft-member-\(member)", capacity: 2) { _ in
            let events = state.withLock { state in
                defer {
                    state.events = []
                    state.bytes = 0
                }
                return state.events
            }
            if !events.isEmpty { deliver(events) }
        }
    }

    /// Queues events for delivery. Frames that would exceed the inbox's byte limit are dropped.
    func post(_ events: [TransportEvent]) {
        guard let worker else { return deliver(events) }
        let wasEmpty = state.withLock { state in
            guard !state.isStopped else { return false }
            let wasEmpty = state.events.isEmpty
            for event in events {
                if case .received(let frame) = event {
                    // The 64 bytes account for the event value and its array's header.
                    let size = frame.byteCount + 64
                    guard state.bytes + size <= InMemoryNetwork.inboxLimit else { continue }
                    state.bytes += size
                }
                state.events.append(event)
            }
            return wasEmpty && !state.events.isEmpty
        }
        if wasEmpty { _ = worker.submit(()) }
    }

    /// Stops delivering events. A delivery that is in progress still completes.
    func stop() {
        state.withLock { state in
            state.isStopped = true
            state.events = []
        }
        worker?.stop(drain: false)
    }
}
