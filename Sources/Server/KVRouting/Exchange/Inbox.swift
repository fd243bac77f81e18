// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// A queue into one thread, which any thread may fill. The senders bound its length.
package final class Inbox<Message: Sendable>: Sendable {
    private let state: Mutex<(messages: [Message], isAwake: Bool)> = Mutex(([], false))
    /// Spares an idle receiver the lock.
    private let hasMessages: Atomic<Bool> = Atomic(false)
    private let wake: @Sendable () -> Void

    /// The number of messages that are not urgent at which the receiver is woken all the same.
    private static var wakeThreshold: Int { 64 }

    /// - Parameter wake: Makes the receiver call ``take()`` soon.
    package init(wake: @escaping @Sendable () -> Void) { self.wake = wake }

    package func add(_ message: Message, isUrgent: Bool = true) {
        let wakes: Bool = state.withLock { state in
            state.messages.append(message)
            hasMessages.store(true, ordering: .releasing)
            guard !state.isAwake, isUrgent || state.messages.count >= Self.wakeThreshold else {
                return false
            }
            state.isAwake = true
            return true
        }
        if wakes { wake() }
    }

    @inline(__always)
    var isEmpty: Bool { !hasMessages.load(ordering: .acquiring) }

    package func take() -> [Message] {
        guard !isEmpty else { return [] }
        return state.withLock { state in
            defer { state = ([], false) }
            hasMessages.store(false, ordering: .releasing)
            return state.messages
        }
    }
}
