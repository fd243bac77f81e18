// SPDX-License-Identifier: Apache-2.0

package import Raft

/// How long to wait before dialing again.
///
/// The pause doubles from 10 ms to at most 250 ms, which is below any election timeout. So a peer that has come back
/// is reached before the next election (hashicorp/raft#494). Each pause is a random value between half and all of the
/// nominal one, so that members that were disconnected at the same time do not keep redialing in lockstep.
package struct Backoff: Sendable {
    /// The nominal first pause.
    package static let first = Interval.milliseconds(10)
    /// The longest pause.
    package static let longest = Interval.milliseconds(250)
    /// The longest pause after a refusal, which only an operator can resolve.
    ///
    /// It is short enough that a restarted member learns within a second whether its directory is now the right one.
    package static let afterRefusal = Interval.seconds(1)

    private var random: SplitMix64
    private var failures: UInt64 = 0

    /// Creates the backoff of one connection. Equal generators produce equal pauses.
    package init(random: SplitMix64) { self.random = random }

    /// The pause after one more failure.
    package mutating func next() -> Interval {
        let nominal = min(Self.longest, Self.first * (1 << min(failures, 10)))
        failures += 1
        return jittered(nominal)
    }

    /// The pause after a refusal.
    package mutating func nextAfterRefusal() -> Interval { jittered(Self.afterRefusal) }

    /// Starts from the first pause again.
    package mutating func reset() { failures = 0 }

    private mutating func jittered(_ nominal: Interval) -> Interval {
        let half = nominal.nanoseconds / 2
        return Interval(nanoseconds: half + random.next(below: half + 1))
    }
}
