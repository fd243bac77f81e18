// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform
internal import Synchronization

/// The state that is shared between the event loop of a ``TCPTransport`` and the threads that use the transport.
final class TCPSharedState: Sendable {
    private enum Life {
        case created
        case started
        case stopped
    }

    private struct State {
        var life = Life.created
        var inbox: PostedFrames = PostedFrames()
        var framesDroppedFull: UInt64 = 0
        var framesDroppedUnconnected: UInt64 = 0
        var boundAddress: SocketAddress?
        var metrics = TransportMetrics()
        var contacts: [MemberID: String] = [:]
        /// Each peer's contact string without the start id that the transport appends.
        var contactTexts: [MemberID: String] = [:]
        var connected: [MemberID] = []
        var advertised: String?
        var foreignCall: (caller: Introduction, time: MonotonicTime)?
        var contact: Contact
        /// Whether the id of this member's current start may be appended to the contact string, the application's text
        /// that is sent in each handshake.
        var announcesStart: Bool
    }

    private let state: Locked<State>
    /// Whether other threads may have queued frames. It lets most event-loop iterations skip the lock.
    private let hasPosted: Atomic<Bool> = Atomic(false)

    init(contact: String) {
        state = Locked(State(contact: Contact(text: contact), announcesStart: contact.isEmpty))
    }

    /// The encoded contact string that this member sends to its peers in handshakes.
    var contact: String { state.withLock { $0.contact.encoded } }

    func allowStartInContact() { state.withLock { $0.announcesStart = true } }

    func announce(_ start: StartID) {
        state.withLock { if $0.announcesStart { $0.contact.start = start } }
    }

    /// The address to advertise that the node has set, for a transport that was created without one.
    var advertised: String? { state.withLock { $0.advertised } }

    func advertise(_ address: String) { state.withLock { $0.advertised = address } }

    func note(foreignCaller: Introduction, at now: MonotonicTime) {
        state.withLock { $0.foreignCall = (foreignCaller, now) }
    }

    /// The last member of another cluster that has dialed this member, if it did so within the last 10 s. That is long
    /// enough, because a refused dialer retries every second.
    func foreignCaller(at now: MonotonicTime) -> Introduction? {
        state.withLock { $0.foreignCall }.flatMap { now - $0.time < .seconds(10) ? $0.caller : nil }
    }

    /// Marks the transport as started. Returns false if it has been started or stopped before.
    func begin() -> Bool {
        state.withLock { state in
            guard state.life == .created else { return false }
            state.life = .started
            return true
        }
    }

    /// Marks the transport as not started again, after it has failed to start.
    func cancelBegin() {
        state.withLock { if $0.life == .started { $0.life = .created } }
    }

    /// Marks the transport as stopped, and returns the frames that wait for the loop; nil if it was stopped before.
    func end() -> [Frame]? {
        state.withLock { state in
            guard state.life != .stopped else { return nil }
            state.life = .stopped
            var last: [Frame] = []
            state.inbox.take(into: &last)
            return last
        }
    }

    /// Whether the transport was stopped.
    var isStopped: Bool { state.withLock { $0.life == .stopped } }

    /// Queues frames for the event loop. Returns true if the loop must be woken.
    func post(_ frames: [Frame]) -> Bool {
        state.withLock { state in
            let wasEmpty = state.inbox.isEmpty
            guard state.life == .started else {
                state.framesDroppedUnconnected += UInt64(frames.count)
                return false
            }
            for frame in frames where !state.inbox.add(frame) { state.framesDroppedFull += 1 }
            hasPosted.store(true, ordering: .releasing)
            return wasEmpty && !state.inbox.isEmpty
        }
    }

    /// Moves the frames that other threads have queued into `frames`, which must be empty. The inbox reuses that
    /// array's storage.
    func takeInbox(into frames: inout [Frame]) {
        guard hasPosted.load(ordering: .acquiring) else { return }
        state.withLock { state in
            hasPosted.store(false, ordering: .relaxed)
            state.inbox.take(into: &frames)
        }
    }

    /// Where the transport listens.
    var boundAddress: SocketAddress? { state.withLock { $0.boundAddress } }

    /// Records the address on which the transport listens.
    func setBoundAddress(_ address: SocketAddress) {
        state.withLock { $0.boundAddress = address }
    }

    /// The contact string, such as a client address, that each member sent when it last connected.
    var contacts: [MemberID: String] { state.withLock { $0.contacts } }

    /// Each peer's contact string without the start id that the transport appends.
    var contactTexts: [MemberID: String] { state.withLock { $0.contactTexts } }

    /// Records the contact string that a member has sent in its handshake.
    func note(_ contact: String, of member: MemberID) {
        let text: String = Contact(decoding: contact).text
        state.withLock { ($0.contacts[member], $0.contactTexts[member]) = (contact, text) }
    }

    /// The metrics that the loop has published, plus the frames that were dropped before they reached the loop.
    var metrics: TransportMetrics {
        state.withLock { state in
            var metrics = state.metrics
            metrics.framesDroppedQueueFull += state.framesDroppedFull
            metrics.framesDroppedUnconnected += state.framesDroppedUnconnected
            return metrics
        }
    }

    /// Whether a peer has an open connection to this member.
    func isConnected(_ peer: MemberID) -> Bool { state.withLock { $0.connected.contains(peer) } }

    func publish(connected: [MemberID]) { state.withLock { $0.connected = connected } }

    /// Lets other threads see the loop's metrics.
    func publish(_ metrics: TransportMetrics) { state.withLock { $0.metrics = metrics } }
}
