// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A lower bound on cluster time, taken when a linearizable read starts. The leader that confirms the read must have at
/// least this time.
///
/// It holds only as long as no leader is elected after `term`.
struct TimeFloor {
    let term: Term
    let clock: ClusterTime
}

/// Checks cluster time against the simulator's true time.
///
/// Cluster time is the reading of the leader's clock. It may drift as much as the members' oscillators do, plus
/// ``steering``. At a change of leader, it may lose the time that the old leader's messages took to reach the voters
/// of the new one. Wall clocks may set it only if none of those voters had heard from a leader before.
struct TimeChecker {
    /// The most by which a leader may speed up or slow down cluster time to follow the wall clocks, in parts per
    /// million.
    static let steering = 500
    /// The longest and the second longest time that any frame has taken to be delivered so far, in nanoseconds.
    private var ages = (longest: 0, next: 0)
    /// The most that cluster time may fall behind true time at a change of leader, in nanoseconds.
    ///
    /// The old leader's clock reading reaches the new leader in two frames, one to a voter and one from that voter, and
    /// the time that they spend in transit is lost.
    private var loss: Int { max(1_000_000_000, frameAges) }
    var frameAges: Int { ages.longest + ages.next }
    /// The tolerance for rounding in nanoseconds. A leader's clock and the clock that it was set
    /// from each show whole milliseconds.
    static let grain = 2_000_000

    /// A bound on cluster time: a clock that runs at the highest or the lowest allowed rate.
    private struct Bound {
        private var value: Int
        private var at: MonotonicTime

        init(_ value: Int, at now: MonotonicTime) {
            self.value = value
            at = now
        }

        func value(at now: MonotonicTime, drift: Int, steering: Int) -> Int {
            let million = 1_000_000
            let beats = Int((now - at).nanoseconds) * (million + drift) / million
            return value + beats * (million + steering) / million
        }

        mutating func advance(to now: MonotonicTime, drift: Int, steering: Int) {
            self = Bound(value(at: now, drift: drift, steering: steering), at: now)
        }
    }

    /// The lower and upper bounds for every leader's clock.
    private var bounds: (slowest: Bound, fastest: Bound)?
    /// The newest term that has had a leader, the lower bound for that leader's cluster time, and the cluster time that
    /// it last showed.
    private var newest: (term: Term, slowest: Bound, shown: ClusterTime)?
    /// The range of the drift rates of the members' hardware clocks, from the slowest to the fastest, in parts per
    /// million.
    private var drifts = 0...0

    /// The range of cluster time minus true time so far, in nanoseconds.
    private var offsets: ClosedRange<Int>?
    /// The most that cluster time has gained on true time between any two moments, in nanoseconds.
    private(set) var gain = 0
    /// The most that cluster time has lost on true time between any two moments, in nanoseconds.
    private(set) var delay = 0
    /// Called whenever the newest leader's cluster time is checked. It gets that time's offset from true time in
    /// milliseconds, and whether a recent election allows cluster time to jump.
    var onReading: ((_ error: Int64, _ mayStep: Bool) -> Void)?
    /// The end of the period after an election in which the newest leader's cluster time may jump. After all members
    /// have restarted, the leader may still correct it when it learns the wall clocks of a majority.
    private var startEnd: MonotonicTime = .zero
    /// True if the newest leader was elected without knowing the cluster time, and its application server has not
    /// called `limitClockStart` since. That call may still make cluster time jump.
    private var awaitsLimit: Bool = false
    private let docket: Docket

    init(docket: Docket) { self.docket = docket }

    /// Records the delay of a frame that a member has received.
    mutating func arrived(after age: Interval) {
        let age = Int(age.nanoseconds)
        if age > ages.longest {
            ages = (age, ages.longest)
        } else {
            ages.next = max(ages.next, age)
        }
    }

    /// The newest term that had a leader.
    var newestTerm: Term { newest?.term ?? .zero }

    /// Sets the range of the oscillators' drifts from now on, in parts per million.
    mutating func crystals(drift: ClosedRange<Int>, at now: MonotonicTime) {
        bounds?.slowest.advance(to: now, drift: drifts.lowerBound, steering: -Self.steering)
        bounds?.fastest.advance(to: now, drift: drifts.upperBound, steering: Self.steering)
        newest?.slowest.advance(to: now, drift: drifts.lowerBound, steering: -Self.steering)
        drifts = drift
    }

    private func slowest(_ bound: Bound, at now: MonotonicTime) -> Int {
        bound.value(at: now, drift: drifts.lowerBound, steering: -Self.steering)
    }

    private func fastest(_ bound: Bound, at now: MonotonicTime) -> Int {
        bound.value(at: now, drift: drifts.upperBound, steering: Self.steering)
    }

    /// Checks that a new leader's clock continues from that of the previous leader.
    /// - Parameters:
    ///   - clock: The new leader's cluster time.
    ///   - isSet: True if the time was set anew, because the leader's voters had heard from no
    ///     leader since they started.
    mutating func elected(
        _ member: MemberID, in term: Term, _ clock: ClusterTime, isSet: Bool,
        at now: MonotonicTime
    ) {
        let shown = Int(clock.milliseconds) * 1_000_000
        var allowed = loss
        if let bounds {
            let slowest = slowest(bounds.slowest, at: now)
            let fastest = fastest(bounds.fastest, at: now)
            allowed += fastest - slowest
            if isSet {
                self.bounds = (
                    Bound(min(slowest, shown), at: now), Bound(max(fastest, shown), at: now)
                )
            }
        } else {
            bounds = (Bound(shown, at: now), Bound(shown, at: now))
        }
        guard term > newest?.term ?? .zero else { return }
        if let newest, !isSet {
            let expected = slowest(newest.slowest, at: now) - allowed
            if shown < expected {
                docket.note(
                    "cluster time goes on when leadership changes",
                    found: "\(member), leader of term \(term), starts at cluster time \(clock)",
                    expected: "at least \(expected / 1_000_000) after term \(newest.term)")
            }
        }
        newest = (term, Bound(shown, at: now), clock)
        (startEnd, awaitsLimit) = (now + .seconds(isSet ? 3 : 0), isSet)
    }

    /// Records that a leader's server has set an upper bound on the cluster time at which the group resumes. A leader
    /// that was elected without that bound may now move its clock.
    mutating func startLimited(at now: MonotonicTime) {
        guard exchange(&awaitsLimit, with: false) else { return }
        startEnd = max(startEnd, now + .milliseconds(100))
    }

    /// Raises the upper bound on cluster time to `stamp` when a leader's clock may jump there. For example, a standby's
    /// promotion takes the source cluster's time if that is ahead.
    mutating func promoted(with stamp: ClusterTime, at now: MonotonicTime) {
        guard let old = bounds?.fastest else { return }
        let value: Int = max(fastest(old, at: now), Int(stamp.milliseconds) * 1_000_000)
        bounds?.fastest = Bound(value, at: now)
    }

    /// Checks that a leader's cluster time never goes back, and runs neither faster nor slower than drift allows.
    mutating func shows(
        _ clock: ClusterTime, of member: MemberID, in term: Term, at now: MonotonicTime
    ) {
        let shown = Int(clock.milliseconds) * 1_000_000
        guard let bounds, let newest else { return }
        let latest = fastest(bounds.fastest, at: now) + Self.grain
        if shown > latest {
            docket.note(
                "cluster time runs no faster than the fastest crystal, and 500 ppm",
                found: "cluster time \(clock) on leader \(member) of term \(term)",
                expected: "at most \(latest / 1_000_000)")
        }
        measure(shown - Int(now.nanoseconds))
        guard term == newest.term else { return }
        onReading?(clock.milliseconds - Int64(now.nanoseconds / 1_000_000), now <= startEnd)
        let earliest = slowest(newest.slowest, at: now) - Self.grain
        if shown < earliest {
            docket.note(
                "cluster time runs no slower than the slowest crystal, less 500 ppm",
                found: "cluster time \(clock) on leader \(member) of term \(term)",
                expected: "at least \(earliest / 1_000_000)")
        }
        if clock < newest.shown {
            docket.note(
                "a leader's clock never goes back",
                found: "cluster time \(clock) on leader \(member) of term \(term)",
                expected: "at least \(newest.shown)")
        }
        self.newest?.shown = clock
    }

    private mutating func measure(_ offset: Int) {
        let range = offsets ?? offset...offset
        gain = max(gain, offset - range.lowerBound)
        delay = max(delay, range.upperBound - offset)
        offsets = min(range.lowerBound, offset)...max(range.upperBound, offset)
    }
}
