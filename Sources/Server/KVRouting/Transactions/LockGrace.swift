// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine

/// Chooses how long a ``TransactionResolver`` leaves a lock to its coordinator.
///
/// A coordinator that locks the slot again after a timeout is slow, not dead. It gets twice the time, because otherwise a
/// transaction that waits for a slow group would time out in every attempt.
struct LockGrace {
    private struct Holder: Hashable {
        let slot: UInt16
        /// A front end counts its nonces up from a random number, so their upper half identifies it.
        let frontEnd: UInt64

        init(_ id: TransactionID, _ slot: UInt16) { (self.slot, frontEnd) = (slot, id.nonce >> 32) }
    }

    /// The latest timeout of each holder. Only looked up.
    private var timeouts: [Holder: (nextExtra: UInt64, time: UInt64)] = [:]

    /// The time that every lock gets.
    static var baseMilliseconds: UInt64 { 1000 }
    /// The most time that a lock gets. It is below the ``LockQueue``'s timeout, so that waiting commands outlast the
    /// lock.
    private static var longestMilliseconds: UInt64 { 4000 }
    private static var memoryMilliseconds: UInt64 { 30_000 }

    /// The time that a new lock gets beyond ``baseMilliseconds``.
    func extraMilliseconds(for id: TransactionID, slot: UInt16) -> UInt64 {
        guard let timeout = timeouts[Holder(id, slot)] else { return 0 }
        cover(.lockGraceExtended)
        return timeout.nextExtra
    }

    /// - Parameter extra: The extra time that the lock was given.
    mutating func noteTimeout(of id: TransactionID, slot: UInt16, extra: UInt64, at now: UInt64) {
        let next: UInt64 = min(2 * (Self.baseMilliseconds + extra), Self.longestMilliseconds)
        timeouts[Holder(id, slot)] = (next - Self.baseMilliseconds, now)
    }

    mutating func forgetOldTimeouts(at now: UInt64) {
        // unordered: the result is a dictionary
        timeouts = timeouts.filter { now < $0.value.time + Self.memoryMilliseconds }
    }
}
