// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine

/// Keeps an ``OrderClock`` running while it is ahead of the cluster time.
struct OrderClockDriver {
    /// The clock's last reading that came from elsewhere, and the monotonic time then.
    private var base: (time: Int64, at: UInt64) = (0, 0)

    /// It runs 0.2 % slow, so that the cluster time catches up with it.
    mutating func advance(_ clock: OrderClock, _ member: MemberState) {
        let elapsed: Int64 = Int64(member.now - base.at)
        // One less, or rounding would let the nodes push each other ahead.
        let own: Int64 = base.time > 0 ? base.time + elapsed - elapsed / 500 - 1 : 0
        clock.raise(to: max(own, member.logTime))
        let time: Int64 = clock.time
        if time > max(own + 1, base.time) { base = (time, member.now) }
    }
}
