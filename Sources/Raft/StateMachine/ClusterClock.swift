// SPDX-License-Identifier: Apache-2.0

/// One member's estimate of cluster time.
///
/// The leader's clock defines cluster time. A new leader starts its clock at the latest of the
/// log's last timestamp, its own estimate and the estimates of the members that elected it. The
/// clock then advances with the leader's boot clock.
///
/// A follower extrapolates from the times that the leader sends. So cluster time keeps advancing
/// while there is no leader, and the next leader continues from there.
///
/// Wall clocks set the time only if neither the new leader nor its voters have an estimate. That
/// happens when so many members start together that none of those has heard from a leader.
/// Otherwise, the median of the wall clocks only adjusts the clock's rate, by at most 500 parts per
/// million. ``Timekeeper`` decides when a majority of wall clocks may move the clock forward.
package struct ClusterClock: Sendable {
    /// The maximum adjustment of a leader's clock rate toward the wall clocks, in parts per
    /// million.
    static let steeringLimit: Int64 = 500
    /// The length of a window in which a follower keeps the highest cluster time received from the leader.
    ///
    /// This bounds how long the two members' clocks can drift apart unnoticed.
    static let hearingWindow = Interval.seconds(1)
    /// A follower's estimate of the leader's clock, from the times that the leader has sent.
    ///
    /// A delayed message understates the time, so the highest reading counts. Readings expire,
    /// because a follower whose clock runs faster than the leader's would otherwise drift ever
    /// further ahead.
    private struct Hearing: Sendable {
        var best: SteeredClock
        /// The highest cluster time received from the leader in the previous interval of about
        /// ``ClusterClock/hearingWindow``, which ended at ``begun``.
        var earlier: SteeredClock?
        var begun: MonotonicTime

        func time(at now: MonotonicTime) -> ClusterTime {
            max(best.time(at: now), earlier?.time(at: now) ?? .zero)
        }
    }

    private enum State: Sendable {
        /// The member has not heard from a leader since it started, so it has no estimate of cluster time.
        case unknown
        case following(Hearing)
        case leading(SteeredClock)
    }

    /// The latest clock readings received from another member.
    private struct Other: Sendable {
        let member: MemberID
        var estimate: SteeredClock?
        var wall: SteeredClock
        var heard: MonotonicTime
    }

    private var state = State.unknown
    private var others: [Other] = []
    /// True while this leader's clock, which began after a restart of the whole cluster, has not been compared
    /// with a majority of wall clocks that agree.
    var awaitsMajority = false
    /// An upper bound for the cluster time that a new leader takes from the wall clocks. See
    /// ``RaftNode/limitClockStart(to:)``.
    var startLimit: SteeredClock?
    /// The cluster time that this leader would have taken from the wall clocks without ``startLimit``.
    private var unlimitedStart: SteeredClock?

    /// Returns the current cluster time, or nil if this member has not known it since it started.
    func estimate(at now: MonotonicTime) -> ClusterTime? {
        switch state {
        case .unknown: nil
        case .following(let hearing): hearing.time(at: now)
        case .leading(let clock): clock.time(at: now)
        }
    }

    /// Whether this member has an estimate of cluster time.
    var isKnown: Bool {
        if case .unknown = state { return false }
        return true
    }

    /// Returns the monotonic time at which cluster time will reach `time`, or nil if this member is not the leader.
    func moment(showing time: ClusterTime) -> MonotonicTime? {
        guard case .leading(let clock) = state else { return nil }
        return clock.moment(showing: time)
    }

    /// Records the clock readings in a frame from another member.
    /// - Parameter recent: For how long a stored reading of cluster time is kept if later frames
    ///   have none.
    /// - Returns: Whether this is the first frame from that member.
    @discardableResult
    mutating func heard(
        _ header: FrameHeader, from member: MemberID, at now: MonotonicTime,
        keeping recent: Interval = Interval(nanoseconds: 0)
    ) -> Bool {
        let other = Other(
            member: member,
            estimate: header.clock.map { SteeredClock(showing: $0, at: now) },
            wall: SteeredClock(showing: header.wall, at: now), heard: now)
        guard let index = others.firstIndex(where: { $0.member == member }) else {
            others.append(other)
            return true
        }
        // A vote may just have brought the sender's estimate of cluster time. A delayed frame that carries no estimate
        // must not erase it.
        let known: Other = others[index]
        if other.estimate != nil || known.estimate == nil || now - known.heard > recent {
            others[index] = other
        }
        return false
    }

    /// Updates a follower's estimate of cluster time with a reading that the leader has sent.
    mutating func follow(_ leaderClock: ClusterTime, at now: MonotonicTime) {
        let heard = SteeredClock(showing: leaderClock, at: now)
        switch state {
        case .leading: return
        case .unknown:
            state = .following(Hearing(best: heard, begun: now))
        case .following(var hearing):
            if now - hearing.begun >= Self.hearingWindow {
                hearing = Hearing(best: heard, earlier: hearing.best, begun: now)
            } else if leaderClock > hearing.best.time(at: now) {
                hearing.best = heard
            }
            state = .following(hearing)
        }
    }

    /// Turns a former leader's clock into a follower's estimate of cluster time, whose rate is no
    /// longer adjusted toward the wall clocks.
    mutating func stopLeading(at now: MonotonicTime) {
        guard case .leading(var clock) = state else { return }
        clock.steer(by: 0, at: now)
        awaitsMajority = false
        state = .following(Hearing(best: clock, begun: now))
    }
}

// A leader's clock.
extension ClusterClock {
    /// The source of the time at which a leader's clock started.
    package enum Beginning: Sendable, Hashable {
        /// The clock started from the new leader's own estimate of cluster time, or from its last log entry's time,
        /// because no other member had a later time.
        case own
        /// Another member's estimate of cluster time, which was later than the new leader's.
        case others
        /// The median of the wall clocks, or the last log entry's time if that is later. No member
        /// had an estimate of cluster time.
        case wallClocks
        /// The last log entry's time, because no member had an estimate of cluster time, and the
        /// wall clocks were further ahead than the jump limit allows.
        ///
        /// They were `ahead` milliseconds ahead of the log.
        case log(ahead: Int64)
    }

    /// Starts a new leader's clock.
    /// - Parameters:
    ///   - stamp: The time of the last entry in the log; zero if there is none.
    ///   - recent: The maximum age of another member's readings. It covers the members that just
    ///     voted.
    ///   - jumpLimit: How far ahead of the log wall clocks may set the time.
    mutating func lead(
        after stamp: ClusterTime, at now: Moment, recent: Interval, jumpLimit: Interval
    ) -> Beginning {
        let own = estimate(at: now.monotonic)
        let others = heard(within: recent, at: now.monotonic)
        let theirs = others.compactMap { $0.estimate?.time(at: now.monotonic) }.max()
        var time = max(stamp, own ?? .zero, theirs ?? .zero)
        var beginning: Beginning = theirs ?? .zero > max(stamp, own ?? .zero) ? .others : .own
        unlimitedStart = nil
        if own == nil, theirs == nil {
            awaitsMajority = true
            let walls = (others.map { $0.wall.time(at: now.monotonic) } + [now.wall]).sorted()
            // With an even count, take the lower median: a clock that is behind is safer than one
            // that is ahead.
            let median = walls[(walls.count - 1) / 2]
            let ahead = median.milliseconds - stamp.milliseconds
            if stamp > .zero, ahead > Int64(jumpLimit.nanoseconds / 1_000_000) {
                beginning = .log(ahead: ahead)
            } else {
                beginning = .wallClocks
                unlimitedStart = SteeredClock(showing: median, at: now.monotonic)
                time = max(stamp, limited(median, at: now.monotonic))
            }
        }
        state = .leading(SteeredClock(showing: time, at: now.monotonic))
        return beginning
    }

    /// Caps a time from the wall clocks at ``startLimit``, the latest cluster time at which a leader may start.
    func limited(_ time: ClusterTime, at now: MonotonicTime) -> ClusterTime {
        min(time, startLimit?.time(at: now) ?? time)
    }

    /// Returns the cluster time that this leader would have now if the present ``startLimit`` had applied when it set
    /// its clock from the wall clocks. The service may set that limit only after the election.
    ///
    /// Returns nil on later calls, and if the clock did not start from the wall clocks.
    mutating func takeRevisedStart(at now: MonotonicTime) -> ClusterTime? {
        unlimitedStart.take().map { limited($0.time(at: now), at: now) }
    }

    /// The latest time that the wall clocks of a majority of the voters show to within `tolerance`; nil if they disagree.
    func agreedTime(
        as member: MemberID, in configuration: Configuration, within tolerance: Interval,
        at now: Moment, recent: Interval
    ) -> ClusterTime? {
        let walls: [(member: MemberID, time: Int64)] =
            [(member, now.wall.milliseconds)]
            + heard(within: recent, at: now.monotonic).map {
                ($0.member, $0.wall.time(at: now.monotonic).milliseconds)
            }
        let width: Int64 = Int64(tolerance.nanoseconds / 1_000_000)
        return walls.map(\.time).sorted(by: >).first { time in
            configuration.quorumSatisfies { voter in
                walls.contains { $0.member == voter && 0...width ~= $0.time &- time }
            }
        }.map { ClusterTime(milliseconds: $0) }
    }

    /// Sets a leader's cluster time to `time` at once.
    mutating func jump(to time: ClusterTime, at now: MonotonicTime) {
        state = .leading(SteeredClock(showing: time, at: now))
    }

    /// Steers a leader's clock toward the median of the members' wall clocks.
    ///
    /// An even number of clocks has two medians. The clock is then steered only if both are on the
    /// same side of it, and toward the nearer one.
    /// - Parameters:
    ///   - quorum: The minimum number of known wall clocks. With fewer, the clock is not steered.
    ///   - recent: The maximum age of another member's reading.
    mutating func discipline(at now: Moment, quorum: Int, recent: Interval) {
        guard case .leading(var clock) = state else { return }
        let time = clock.time(at: now.monotonic).milliseconds
        let walls = heard(within: recent, at: now.monotonic).map { $0.wall.time(at: now.monotonic) }
        let offsets = (walls + [now.wall]).map { $0.milliseconds - time }.sorted()
        var steering: Int64 = 0
        if offsets.count >= quorum {
            let low = offsets[(offsets.count - 1) / 2]
            let high = offsets[offsets.count / 2]
            let offset = max(low, min(high, 0))
            // This clock rate corrects an offset from the wall clocks of up to five milliseconds in
            // ten seconds. Larger offsets take longer.
            steering = max(-5, min(5, offset)) * (Self.steeringLimit / 5)
        }
        guard steering != clock.steering else { return }
        clock.steer(by: steering, at: now.monotonic)
        state = .leading(clock)
    }

    private func heard(within recent: Interval, at now: MonotonicTime) -> [Other] {
        others.filter { now - $0.heard <= recent }
    }
}
