// SPDX-License-Identifier: Apache-2.0

/// Appends ticks: entries without commands that fire the state machine's timers or move cluster time.
/// ``Timekeeper`` has the clock.
enum ClockHandler {
    /// Whether this leader has applied its whole log, so that only an empty entry (a tick) would fire the next timer.
    @inline(__always)
    static func needsTick(_ core: RaftCore, _ queue: ApplyQueue) -> Bool {
        core.mayAppend && core.hasCommittedInTerm && queue.applied == core.log.lastIndex
    }

    @inline(__always)
    static func tickIfDue(
        _ timekeeper: inout Timekeeper, _ core: RaftCore, _ queue: ApplyQueue,
        _ options: ReplicaOptions, at now: Moment, into output: inout ReplicaOutput
    ) {
        guard let timer = queue.machineDeadline, needsTick(core, queue) else { return }
        let interval: Interval = interval(before: timer, timekeeper, queue, options)
        guard timekeeper.takeTick(for: timer, interval: interval, at: now) else { return }
        output.request(.appendUrgentTick)
    }

    @inline(__always)
    static func deadline(
        _ timekeeper: Timekeeper, _ core: RaftCore, _ queue: ApplyQueue, _ options: ReplicaOptions,
        at now: Moment
    ) -> MonotonicTime? {
        guard let timer = queue.machineDeadline, needsTick(core, queue) else { return nil }
        let interval: Interval = interval(before: timer, timekeeper, queue, options)
        return timekeeper.nextTick(for: timer, interval: interval, at: now)
    }

    /// The minimum time from the leader's previous tick (an empty entry that advances cluster time) to the tick that
    /// fires the state machine's next timer. It may be longer if the timer is not overdue and no read waits for it.
    @inline(__always)
    private static func interval(
        before timer: ClusterTime, _ timekeeper: Timekeeper, _ queue: ApplyQueue,
        _ options: ReplicaOptions
    ) -> Interval {
        let isUrgent: Bool = timer <= max(queue.appliedTime, timekeeper.lastRead)
        return isUrgent ? options.tickInterval : max(options.tickInterval, options.idleTickInterval)
    }

    /// The leader's cluster time when it confirmed a read.
    /// - Parameter leaderClock: The clock in the message that brought the confirmation, if a message did.
    static func leaderTime(
        _ leaderClock: ClusterTime?, _ timekeeper: Timekeeper, _ core: RaftCore, at now: Moment
    ) -> ClusterTime {
        let own: ClusterTime = timekeeper.clusterTime(at: now)
        // On a leader, the message that confirms a read is a follower's reply. It does not carry the leader's clock, so
        // the leader uses its own.
        return core.role == .leader ? own : leaderClock ?? own
    }

    static func advance(
        _ timekeeper: inout Timekeeper, to time: ClusterTime, _ core: RaftCore, at now: Moment,
        into output: inout ReplicaOutput
    ) {
        let current: ClusterTime = timekeeper.clusterTime(at: now)
        guard core.mayAppend, time > current, FrameHeader.clockRange.contains(time.milliseconds)
        else { return }
        let limit: ClusterTime = Timekeeper.jumpLimit(from: current)
        guard time <= limit || core.commitIndex == core.log.lastIndex else { return }
        timekeeper.jump(to: min(time, limit), at: now)
        output.request(.appendUrgentTick)
    }

    static func correct(
        _ timekeeper: inout Timekeeper, sparingTimers sparesTimers: Bool, _ core: RaftCore,
        _ queue: ApplyQueue, _ options: ReplicaOptions, at now: Moment,
        into output: inout ReplicaOutput
    ) {
        guard sparesTimers ? needsTick(core, queue) : core.mayAppend,
            let time = timekeeper.agreedTime(core, options, at: now),
            time > timekeeper.clusterTime(at: now), !sparesTimers || queue.machineDeadline == nil
        else { return }
        timekeeper.jump(to: time, at: now, events: &output.clockEvents)
        output.request(.appendUrgentTick)
    }
}

extension Message {
    /// True if the message gives a follower a read index, together with the leader's clock.
    @inline(__always)
    var confirmsRead: Bool {
        if case .syncNotice(let notice) = self { return notice.readID != 0 }
        if case .readIndexReply = self { return true }
        return false
    }
}
