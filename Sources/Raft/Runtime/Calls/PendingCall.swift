// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// The event loop's view of a call that its caller may cancel.
protocol RevocableCall: AnyObject, Sendable {
    /// Marks the call as begun, and assigns its proposal's sequence number or its read's id.
    /// - Returns: False if the call has already been cancelled, and must not be started.
    func begin(as number: UInt64) -> Bool
    /// The proposal's sequence number or the read's id, or nil if the call has not begun.
    var number: UInt64? { get }

    /// True once the caller no longer waits.
    var isFinished: Bool { get }
}

/// Decides whether the event loop or a cancellation completes an async call.
///
/// It is not generic, because that would cost more than the call itself.
@usableFromInline
class PendingCall: RevocableCall, @unchecked Sendable {
    private enum State: UInt8, AtomicRepresentable {
        case new
        /// The caller waits, and the event loop has not taken the call.
        case waiting
        /// The event loop has taken the call from its queue, so a cancellation must ask the event loop to withdraw it.
        case begun
        /// The command is on its way to the leader, and can no longer be withdrawn.
        case sent
        case finished
    }

    private let state: Atomic<State> = Atomic(.new)
    /// The proposal's sequence number or the read's id, once the call has begun. Only the event loop uses it.
    private(set) final var number: UInt64?
    private var onCancel: (@Sendable (_ wasSent: Bool) -> Void)?

    @usableFromInline
    init() {}

    final var isFinished: Bool { state.load(ordering: .acquiring) == .finished }

    private func change(_ old: State, to new: State) -> Bool {
        state.compareExchange(expected: old, desired: new, ordering: .acquiringAndReleasing)
            .exchanged
    }

    /// Installs the call's cancellation handler. Call it once, when the caller begins to wait.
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

    /// Marks the command as sent to the leader, so that it can no longer be withdrawn.
    /// - Returns: False if the call was cancelled before.
    final func markSent() -> Bool { change(.waiting, to: .sent) }

    /// Finishes the call, and returns true at most once. Only the code that gets true may resume
    /// the caller.
    @usableFromInline
    final func finish() -> Bool {
        state.exchange(.finished, ordering: .acquiringAndReleasing) != .finished
    }

    /// Ends the call because its task was cancelled, unless it is a proposal that the event loop has to withdraw.
    final func cancel(isRead: Bool) {
        if change(.new, to: .finished) { return }
        if change(.waiting, to: .finished) || isRead && change(.begun, to: .finished) {
            onCancel?(false)
        } else if change(.sent, to: .finished) {
            onCancel?(true)
        }
    }
}
