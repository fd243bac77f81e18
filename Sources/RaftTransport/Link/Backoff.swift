// SPDX-License-Identifier: Apache-2.0

package import Raft

/// How long to wait before dialing again.
///
/// The pause doubles from 10 ms to at most 250 ms, which is below any election timeout. So a peer that has come back
/// is reached before the next election (hashicorp/raft#494). Each pause is a random value between half and all of the
/// nominal one, so that members that were disconnected at the same time do not keep redialing in lockstep.
package struct Backoff: Sendable {
    /// The first pause before redialing, without jitter.
    package static let first = Interval.milliseconds(10)
    /// The longest pause before redialing after a failed connection.
    package static let longest = Interval.milliseconds(250)
    /// The longest pause before redialing after a refused handshake, which only an operator can resolve.
    ///
    /// It is short enough that a restarted member learns within a second whether it now has the right data directory.
    package static let afterRefusal = Interval.seconds(1)

    private var random: SplitMix64
    private var failures: UInt64 = 0

    /// Creates the backoff of one connection. Equal generators produce equal pauses.
    package init(random: SplitMix64) { self.random = random }

    /// Counts a failed connection, and returns the pause before the next dial.
    package mutating func next() -> Interval {
        let nominal = min(Self.longest, Self.first * (1 << min(failures, 10)))
        failures += 1
        return jittered(nominal)
    }

    /// Returns the pause before redialing after a refused handshake.
    package mutating func nextAfterRefusal() -> Interval { jittered(Self.afterRefusal) }

    /// Forgets past connection failures, so that the next pause is the shortest one again.
    package mutating func reset() { failures = 0 }

    private mutating func jittered(_ nominal: Interval) -> Interval {
        let half = nominal.nanoseconds / 2
        return Interval(nanoseconds: half + random.next(below: half + 1))
    }
}
