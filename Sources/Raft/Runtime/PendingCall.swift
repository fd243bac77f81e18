// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// What a node's loop knows of a call that its caller may take back.
protocol RevocableCall: AnyObject, Sendable {
    /// The loop takes the call up, to be known by a number.
    /// - Returns: False if it was taken back before: there is nothing to do.
    func begin(as number: UInt64) -> Bool
    /// The number that the loop took it up by.
    var number: UInt64? { get }

    /// True once the caller no longer waits.
    var isFinished: Bool { get }
}

/// Decides who ends an async call: the event loop, or a cancellation. It is not generic, because that would cost more than the call.
@usableFromInline
class PendingCall: RevocableCall, @unchecked Sendable {
    private enum State: UInt8, AtomicRepresentable {
        case new
        /// The caller waits, and the event loop has not taken the call.
        case waiting
        /// Only the event loop can withdraw it.
        case begun
        /// Nobody can withdraw it.
        case sent
        case finished
    }

    private let state: Atomic<State> = Atomic(.new)
    /// Only the event loop uses it.
    private(set) final var number: UInt64?
    private var onCancel: (@Sendable (_ wasSent: Bool) -> Void)?

    @usableFromInline
    init() {}

    final var isFinished: Bool { state.load(ordering: .acquiring) == .finished }

    private func change(_ old: State, to new: State) -> Bool {
        state.compareExchange(expected: old, desired: new, ordering: .acquiringAndReleasing)
            .exchanged
    }

    /// Call it once, when the caller begins to wait.
    /// - Returns: False if the call was cancelled before, and has now ended.
    final func arm(onCancel: @escaping @Sendable (_ wasSent: Bool) -> Void) -> Bool {
        self.onCancel = onCancel
        if change(.new, to: .waiting) { return true }
        onCancel(false)
        return false
    }

    final func begin(as number: UInt64) -> Bool {
        guard change(.waiting, to: .begun) else { return false }
        self.number = number
        return true
    }

    /// - Returns: False if the call was cancelled before.
    final func markSent() -> Bool { change(.waiting, to: .sent) }

    /// Returns true, at most once, to whoever may resume the caller.
    @usableFromInline
    final func finish() -> Bool {
        state.exchange(.finished, ordering: .acquiringAndReleasing) != .finished
    }

    /// Ends the call, unless it is a proposal that the event loop has to withdraw.
    final func cancel(isRead: Bool) {
        if change(.new, to: .finished) { return }
        if change(.waiting, to: .finished) || isRead && change(.begun, to: .finished) {
            onCancel?(false)
        } else if change(.sent, to: .finished) {
            onCancel?(true)
        }
    }
}
