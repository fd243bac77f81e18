// SPDX-License-Identifier: Apache-2.0

// Cluster time in messages and reads, and the ticks for the state machine's timers. ``Timekeeper`` has the clock.
extension Replica {
    /// What cluster time it is, as far as this member can tell.
    package func clusterTime(at now: Moment) -> ClusterTime { timekeeper.clusterTime(at: now) }

    @inline(__always)
    func frameHeader(at now: Moment) -> FrameHeader {
        var header: FrameHeader = FrameHeader(
            group: group, clock: timekeeper.reading(at: now), wall: now.wall,
            isFull: isFull(at: now))
        header.takesHealthReports = true
        header.takesSyncNotices = true
        if header.isFull {
            header.logSpace = core.role == .leader ? disks.logSpace(core) : disks.logBudget.space
        }
        return header
    }

    /// What the leader's clock shows, where its word on a read has just come.
    /// - Parameter leaderClock: By its message, if one has brought that word.
    func leaderTime(_ leaderClock: ClusterTime?, at now: Moment) -> ClusterTime {
        let own = clusterTime(at: now)
        // A leader's own clock counts, whatever the follower believed whose answer was the last it needed.
        return core.role == .leader ? own : leaderClock ?? own
    }

    /// Whether only a tick would bring the state machine's timers on: nothing else is under way.
    @inline(__always)
    var needsTick: Bool {
        core.mayAppend && core.hasCommittedInTerm && applyQueue.applied == core.log.lastIndex
    }

    mutating func appendTickIfDue(at now: Moment) {
        guard let timer = applyQueue.machineDeadline, needsTick,
            timekeeper.takeTick(for: timer, interval: options.tickInterval, at: now)
        else { return }
        append(.tick, at: now)
        announcer.expedite(core.log.lastIndex)
    }

    @inline(__always)
    func tickDeadline(at now: Moment) -> MonotonicTime? {
        guard let timer = applyQueue.machineDeadline, needsTick else { return nil }
        return timekeeper.nextTick(for: timer, interval: options.tickInterval, at: now)
    }

    /// See ``RaftNode/advanceClock(to:)``.
    package mutating func advanceClock(to time: ClusterTime, at now: Moment) {
        let current: ClusterTime = clusterTime(at: now)
        guard core.mayAppend, time > current, FrameHeader.clockRange.contains(time.milliseconds)
        else { return }
        let limit: ClusterTime = Timekeeper.jumpLimit(from: current)
        guard time <= limit || core.commitIndex == core.log.lastIndex else { return }
        timekeeper.jump(to: min(time, limit), at: now)
        append(.tick, at: now)
        announcer.expedite(core.log.lastIndex)
    }

    /// Moves a leader's cluster time forward to the wall clocks of a majority.
    /// - Parameter sparesTimers: Whether to do nothing if a timer of the state machine would fire.
    package mutating func correctClock(sparingTimers sparesTimers: Bool = false, at now: Moment) {
        guard sparesTimers ? needsTick : core.mayAppend,
            let time = timekeeper.agreedTime(core, options, at: now),
            time > clusterTime(at: now), !sparesTimers || time <= applyQueue.settledTime
        else { return }
        timekeeper.jump(to: time, at: now, events: &output.clockEvents)
        append(.tick, at: now)
        announcer.expedite(core.log.lastIndex)
    }
}
