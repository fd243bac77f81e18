// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Sends a replica's replies to its links, and withholds them while the group has the barrier of a backup.
struct ReplyGate {
    /// When ``resume(at:)`` has work, in milliseconds.
    private(set) var nextCheck: UInt64 = .max

    private enum State {
        case open
        /// The barrier was applied in this iteration. Its timeout starts in the next, because this iteration's time may
        /// precede the barrier.
        case closing
        case closed
        /// The barrier has timed out, and is still in the state.
        case expired
    }

    private let switchboard: Switchboard
    private var barrier: BackupBarrier?
    private var state: State = .open
    private var held: [(link: LinkID, batch: ReplyBatch)] = []
    private var postponed: [() -> Void] = []

    init(_ switchboard: Switchboard) { self.switchboard = switchboard }

    mutating func send(_ batch: ReplyBatch, on link: LinkID) {
        assert(isClosed || held.isEmpty, "a reply does not overtake withheld ones")
        switch state {
        case .open, .expired: switchboard.send(.replies(link, batch), to: link.node)
        case .closing, .closed: held.append((link, batch))
        }
    }

    var isClosed: Bool { state == .closing || state == .closed }

    /// Withholds something else that shows a write to clients. Call it only while ``isClosed``.
    mutating func postpone(_ body: @escaping () -> Void) {
        assert(isClosed, "an open gate would not release postponed work")
        postponed.append(body)
    }

    /// Closes or opens the gate to match the barrier in the applied state.
    mutating func observe(_ new: BackupBarrier?) {
        guard new != barrier else { return }
        release()
        (barrier, state, nextCheck) = new == nil ? (nil, .open, .max) : (new, .closing, 0)
    }

    /// Call it at the start of an iteration.
    /// - Returns: The step that removes a barrier whose backup has not done so in time.
    mutating func resume(at now: UInt64) -> MoveStep? {
        guard now >= nextCheck, let barrier else { return nil }
        guard state != .closing else {
            (state, nextCheck) = (.closed, now + UInt64(barrier.milliseconds))
            return nil
        }
        release()
        (state, nextCheck) = (.expired, now + 500)
        return .resume(barrier: barrier.id)
    }

    private mutating func release() {
        for body in exchange(&postponed, with: []) { body() }
        for (link, batch) in exchange(&held, with: []) {
            switchboard.send(.replies(link, batch), to: link.node)
        }
    }
}
