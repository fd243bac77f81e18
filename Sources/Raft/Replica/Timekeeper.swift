// SPDX-License-Identifier: Apache-2.0

/// Keeps a replica's cluster time: it timestamps entries, paces ticks, and raises an alarm about wrong clocks.
package struct Timekeeper: Sendable {
    private var clock: ClusterClock = ClusterClock()
    /// The latest timestamp in the log. No later entry gets an earlier one.
    private(set) var lastStamp: ClusterTime
    /// Where the starting value of cluster time came from when this member last became leader, such as the wall clocks.
    package private(set) var beginning: ClusterClock.Beginning?
    private(set) var alarm: ClockAlarm?
    /// When cluster time is next compared with the wall clocks, in ``checkClocks(_:_:at:events:)``.
    private(set) var nextCheck: MonotonicTime = .zero
    private var lastTick: MonotonicTime = .zero
    /// The cluster time at which a read was last confirmed. That read waits until the state machine's timers that were
    /// due by then have fired, so the ticks that fire them are urgent.
    var lastRead: ClusterTime = .zero
    /// The offset in milliseconds that the application subtracts from cluster time, because cluster time is ahead and
    /// cannot go back. The clock alarm takes it into account. See ``RaftNode/setClockLead(milliseconds:)``.
    var lead: Int64 = 0
    /// True if cluster time should jump forward, provided that this ends no timer, session or idempotency token early.
    var wantsCorrection: Bool = false
    var mayCorrect: Bool = true
    /// The number of consecutive clock checks that have found cluster time behind the wall clocks of a majority.
    private var behindCount: Int = 0
    private var hasCommandsSinceStart: Bool = false

    init(lastStamp: ClusterTime) { self.lastStamp = lastStamp }

    /// Whether cluster time is known, because this member has heard from a leader or has led since it started.
    var isKnown: Bool { clock.isKnown }

    /// This member's best estimate of cluster time.
    func clusterTime(at now: Moment) -> ClusterTime {
        max(lastStamp, clock.estimate(at: now.monotonic) ?? .zero)
    }

    /// The cluster time to tell other members; nil if it is not known.
    func reading(at now: Moment) -> ClusterTime? {
        clock.estimate(at: now.monotonic).map { max(lastStamp, $0) }
    }

    /// By how many milliseconds the wall clock is ahead of cluster time; nil if that is not known.
    func wallClockOffset(at now: Moment) -> Int64? {
        reading(at: now).map { now.wall.milliseconds - $0.milliseconds + lead }
    }

    /// Returns the timestamp for the next entry.
    mutating func stamp(at now: Moment) -> ClusterTime {
        lastStamp = clusterTime(at: now)
        return lastStamp
    }

    mutating func appended(_ entry: LogEntry) {
        lastStamp = max(lastStamp, entry.time)
        if entry.kind == .commands { hasCommandsSinceStart = true }
    }

    /// Rejects a message with a time that is implausibly far ahead. Once accepted, it would stay in the log and expire data.
    func check(
        _ header: FrameHeader, _ message: WireMessage, hasLeader: Bool, at now: Moment
    ) throws(DecodingFailure) {
        var latest: ClusterTime = header.clock ?? .zero
        if case .entries(_, let entries) = message, let last = entries.last {
            latest = max(latest, last.time)
        }
        // Allow the message's time to be far further ahead while no leader is known: this member may have been down for
        // long, and its wall clock may never have been set.
        let lead: Interval =
            clock.isKnown && hasLeader ? .seconds(30 * 86_400) : .seconds(100 * 365 * 86_400)
        let known: Int64 = max(clusterTime(at: now), now.wall).milliseconds
        guard latest.milliseconds - known > Int64(lead.nanoseconds / 1_000_000) else { return }
        throw DecodingFailure("a time near \(known), not \(latest)", at: 12)
    }

    /// Records the clock readings in a peer's frame.
    /// A new peer may complete the majority of wall clocks that a leader awaits after a restart of the whole cluster.
    mutating func heard(
        _ header: FrameHeader, from peer: MemberID, at now: MonotonicTime, keeping recent: Interval
    ) {
        let isFirstContact: Bool = clock.heard(header, from: peer, at: now, keeping: recent)
        if isFirstContact, clock.awaitsMajority { nextCheck = now }
    }

    mutating func follow(_ time: ClusterTime, at now: MonotonicTime) { clock.follow(time, at: now) }

    mutating func stepDown(at now: MonotonicTime) { clock.stopLeading(at: now) }

    mutating func limitStart(to time: ClusterTime?, at now: MonotonicTime) {
        let latest: ClusterTime = ClusterTime(milliseconds: FrameHeader.clockRange.upperBound)
        clock.startLimit = time.map { SteeredClock(showing: min(max(.zero, $0), latest), at: now) }
    }

    /// Moves a leader's clock forward if the upper bound on its starting time has been raised since the clock started.
    ///
    /// It does so only until the first command is logged, so the jump expires nothing early.
    /// - Returns: Whether the clock moved.
    mutating func reviseStart(
        _ core: RaftCore, _ options: ReplicaOptions, at now: Moment, events: inout [ClockEvent]
    ) -> Bool {
        guard core.mayAppend, !hasCommandsSinceStart else { return false }
        if case .log = beginning { return catchUp(core, options, at: now, &events) }
        guard let time = clock.takeRevisedStart(at: now.monotonic), time > clusterTime(at: now)
        else { return false }
        jump(to: time, at: now, events: &events)
        return true
    }

    /// Starts a new leader's clock.
    mutating func lead(
        _ core: RaftCore, _ options: ReplicaOptions, at now: Moment, events: inout [ClockEvent]
    ) {
        let beginning: ClusterClock.Beginning = clock.lead(
            after: lastStamp, at: now, recent: Self.recent(core), jumpLimit: options.clockJumpLimit)
        self.beginning = beginning
        if catchUp(core, options, at: now, &events) { return }
        switch beginning {
        case .own, .others: break
        case .wallClocks: events.append(.setByWallClocks(clusterTime(at: now)))
        case .log(let ahead): raise(.jumpRefused(milliseconds: ahead), &events)
        }
    }

    /// Steers a leader's clock by the wall clocks, and raises or clears the clock alarm. Call it once a second.
    mutating func checkClocks(
        _ core: RaftCore, _ options: ReplicaOptions, at now: Moment, events: inout [ClockEvent]
    ) {
        nextCheck = now.monotonic + .seconds(1)
        // Groups that share one cluster time (`correctsClock` is off) do not jump forward in `catchUp` if their time
        // started from the wall clocks. A group can jump only until its first command, so only some would, and the
        // groups' times would differ.
        if options.correctsClock || beginning != .wallClocks {
            _ = catchUp(core, options, at: now, &events)
        }
        if core.role == .leader {
            let quorum: Int = Configuration.quorum(of: core.configuration.voters)
            clock.discipline(at: now, quorum: quorum, recent: Self.recent(core))
        }
        let isBehind: Bool =
            core.role == .leader && options.correctsClock && mayCorrect
            && agreedTime(core, options, at: now).map { mayJump(to: $0, options, at: now) } == true
        behindCount = isBehind ? behindCount + 1 : 0
        // No other member confirms a sole voter's wall clock. So a sole voter corrects cluster time only after 60
        // checks in a row have found it behind, to ignore a brief step of the wall clock.
        wantsCorrection = behindCount >= (core.configuration.voters.count > 1 ? 3 : 60)
        guard let offset = wallClockOffset(at: now) else { return }
        let limit: Int64 = Int64(options.clockAlarmOffset.nanoseconds / 1_000_000)
        switch alarm {
        case nil:
            if abs(offset) > limit { raise(.wallClockIsOff(milliseconds: offset), &events) }
        case .wallClockIsOff, .jumpRefused:
            // The lower threshold keeps an offset near the limit from raising the alarm repeatedly.
            guard abs(offset) <= limit / 2 else { return }
            alarm = nil
            events.append(.cleared)
        }
    }

    /// Returns whether to append an empty entry now to fire a state machine timer.
    /// Such ticks are at least `interval` apart.
    mutating func takeTick(for timer: ClusterTime, interval: Interval, at now: Moment) -> Bool {
        guard clusterTime(at: now) >= timer, now.monotonic >= lastTick + interval else {
            return false
        }
        lastTick = now.monotonic
        return true
    }

    /// When to append the empty entry that fires a state machine timer; nil if this member does not lead.
    func nextTick(for timer: ClusterTime, interval: Interval, at now: Moment) -> MonotonicTime? {
        clock.moment(showing: timer).map { max($0, now.monotonic, lastTick + interval) }
    }

    /// How long a peer's clock reading stays valid. It is long enough to include the votes that elected the leader.
    private static func recent(_ core: RaftCore) -> Interval {
        core.options.electionTimeoutMaximum * 2
    }

    /// After a start of the whole cluster, moves the leader's clock forward once a majority's wall clocks agree.
    ///
    /// It does so only until the first command is logged, so the jump expires nothing early.
    /// - Returns: Whether the clock moved.
    private mutating func catchUp(
        _ core: RaftCore, _ options: ReplicaOptions, at now: Moment, _ events: inout [ClockEvent]
    ) -> Bool {
        guard clock.awaitsMajority, !hasCommandsSinceStart else { return false }
        var time: ClusterTime? = agreedTime(core, options, at: now)
        if time != nil {
            // Keep comparing cluster time with the wall clocks while the application limits its starting value
            // (`RaftNode.limitClockStart`), because the application may still raise that limit.
            clock.awaitsMajority = clock.startLimit != nil
        } else if case .log = beginning {
            // Cluster time resumed from the last log entry, far behind the wall clocks. Accept wall clocks that agree
            // only to within an hour, because they may have drifted apart while the cluster was down for weeks.
            time = clock.agreedTime(
                as: core.id, in: core.configuration, within: .seconds(3600), at: now,
                recent: Self.recent(core))
        }
        guard let time = time.map({ clock.limited($0, at: now.monotonic) }),
            mayJump(to: time, options, at: now)
        else { return false }
        jump(to: time, at: now, events: &events)
        return true
    }

    private func mayJump(to time: ClusterTime, _ options: ReplicaOptions, at now: Moment) -> Bool {
        let gap: Interval = Interval(time - clusterTime(at: now))
        return gap > options.clockAlarmOffset
            && (!options.isClockJumpLimitExplicit || gap <= options.clockJumpLimit)
    }

    /// The time on which the wall clocks of a majority agree, if they do.
    func agreedTime(_ core: RaftCore, _ options: ReplicaOptions, at now: Moment) -> ClusterTime? {
        clock.agreedTime(
            as: core.id, in: core.configuration, within: options.clockAlarmOffset, at: now,
            recent: Self.recent(core) * 2)
    }

    /// By how many milliseconds the wall clocks of a majority are ahead of cluster time; nil if no majority agrees, or
    /// cluster time is not known.
    func agreedOffset(_ core: RaftCore, _ options: ReplicaOptions, at now: Moment) -> Int64? {
        guard let time = reading(at: now), let agreed = agreedTime(core, options, at: now) else {
            return nil
        }
        return agreed.milliseconds - time.milliseconds
    }

    /// The furthest that a leader may move cluster time forward from `time` in one jump. Followers may reject a longer
    /// jump unless their own wall clocks confirm it.
    static func jumpLimit(from time: ClusterTime) -> ClusterTime {
        ClusterTime(milliseconds: time.milliseconds + 25 * 86_400_000)
    }

    mutating func jump(to time: ClusterTime, at now: Moment) {
        clock.jump(to: time, at: now.monotonic)
    }

    mutating func jump(to time: ClusterTime, at now: Moment, events: inout [ClockEvent]) {
        jump(to: time, at: now)
        events.append(.setByWallClocks(time))
    }

    private mutating func raise(_ alarm: ClockAlarm, _ events: inout [ClockEvent]) {
        self.alarm = alarm
        events.append(.raised(alarm))
    }
}
