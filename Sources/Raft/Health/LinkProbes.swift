// SPDX-License-Identifier: Apache-2.0

/// Measures whether long messages from one peer arrive in time, by timing the long probe messages that it sends.
///
/// The peer announces each probe on the control channel, and sends it on the bulk channel. All bytes that arrive on the
/// bulk channel count towards the probe's size, so a link that is busy but fast passes the test.
struct ProbeReceiver: Sendable {
    /// The bytes that have arrived on the bulk channel since the wait for a link probe began.
    var bulkBytes: Int = 0
    private var announced: UInt32?
    private var arrived: UInt32 = 0
    /// When the oldest link probe that is still missing was announced, and when it counts as late.
    private var measurement: (start: MonotonicTime, deadline: MonotonicTime)?
    /// When the newest link probe was announced, and when it counts as late.
    private var newest: (start: MonotonicTime, deadline: MonotonicTime) = (.zero, .zero)
    private var verifiedUntil: MonotonicTime = .zero
    private var blockedUntil: MonotonicTime = .zero

    /// True until the newest link probe that the peer has announced arrives.
    ///
    /// Older probes do not count. Otherwise the sender would not back off, and would overload a slow link with
    /// probes.
    var isWaiting: Bool {
        measurement != nil || Int32(truncatingIfNeeded: (announced ?? arrived) &- arrived) > 0
    }

    func state(_ clock: HealthClock) -> LinkState {
        clock.running < blockedUntil ? .blocked : clock.running < verifiedUntil ? .verified : .open
    }

    mutating func announce(_ number: UInt32, grace: Interval, _ clock: HealthClock) {
        // Do not wait for the link probe that the peer's first health report announces. The peer may have sent that
        // probe before this member restarted.
        if announced == nil, arrived == 0 { arrived = number }
        guard let previous = exchange(&announced, with: number), number != previous, number != 0
        else { return }
        newest = (clock.running, clock.running + clock.limit + grace)
        if measurement == nil { (measurement, bulkBytes) = (newest, 0) }
        if arrived == number { arrive(number, clock) }
    }

    mutating func arrive(_ number: UInt32, _ clock: HealthClock) {
        arrived = number
        // The newest link probe has arrived, so judge the link by that probe's deadline alone. If it is on time, the
        // link works now, even if earlier probes were late or lost.
        if number == announced, measurement != nil { measurement = newest }
        finish(clock)
    }

    mutating func check(_ clock: HealthClock) {
        if bulkBytes >= clock.probeBytes { finish(clock) }
        guard let measurement, clock.running > measurement.deadline else { return }
        blockedUntil = clock.running + clock.limit * 20
    }

    private mutating func finish(_ clock: HealthClock) {
        guard let (start, deadline) = measurement.take() else { return }
        if clock.running <= deadline { blockedUntil = .zero }
        verifiedUntil =
            clock.running - start <= clock.quick ? clock.running + clock.limit * 3 : .zero
    }
}

/// Paces the long messages that probe the link to one peer. It backs off on a bad link, so that probes do not fill it.
struct ProbeSender: Sendable {
    private(set) var number: UInt32 = 0
    private var pause: Interval = .seconds(0)
    private var next: MonotonicTime = .zero

    /// Returns true if a link probe is due. It then increments the probe ``number``, and schedules the next probe.
    mutating func takeDue(isFailing: Bool, _ clock: HealthClock) -> Bool {
        guard clock.now >= next else { return false }
        pause = max(clock.quick * 2, isFailing ? min(pause * 2, clock.limit * 12) : .seconds(0))
        (next, number) = (clock.now + pause, max(1, number &+ 1))
        return true
    }

    /// Brings the next link probe forward to `time`, if it is scheduled later.
    mutating func expedite(to time: MonotonicTime) { next = min(next, time) }
}
