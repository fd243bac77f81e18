// SPDX-License-Identifier: Apache-2.0

extension RaftNode where Machine: ~Copyable {
    /// Sets the observer of the group's health: degraded members, missing connections and lost committed entries.
    /// - Parameter observer: Called on the event loop when ``NodeStatus/health`` may have changed. It replaces the
    ///   previous observer.
    public func observeHealth(_ observer: @escaping @Sendable (GroupHealth) -> Void) {
        lane.healthObserver.withLock { $0 = observer }
    }

    /// Moves cluster time forward to the time on which the wall clocks of a majority agree.
    ///
    /// It has no effect unless this member leads and ``NodeStatus/agreedClockOffsetMilliseconds`` is positive.
    /// - Warning: Timers, client sessions and idempotency tokens that end within the skipped time end at once.
    public func correctClock() {
        eventLoop.perform { [lane] in
            if lane.member.isParticipating { lane.member.replica?.correctClock(at: lane.moment) }
            lane.wake()
        }
    }

    /// Moves cluster time forward, for a state machine that has taken over timers from a group with a later time.
    ///
    /// It has no effect unless this member leads, and it moves time by at most 25 days. So repeat
    /// it while cluster time is behind.
    /// - Parameter time: The time to reach.
    /// - Warning: Timers, client sessions and idempotency tokens that end within the skipped time end at once.
    public func advanceClock(to time: ClusterTime) {
        eventLoop.perform { [lane] in
            if lane.member.isParticipating {
                lane.member.replica?.advanceClock(to: time, at: lane.moment)
            }
            lane.wake()
        }
    }

    /// Keeps this member from activating a higher machine version than `limit` returns.
    ///
    /// Use it if programs outside the group have to read the group's outputs. Call it on every
    /// member's event loop, before the node runs.
    /// - Parameter limit: A leader calls it on the event loop while its program supports a newer version than the active one.
    public func limitMachineVersion(_ limit: @escaping @Sendable () -> MachineVersion) {
        lane.member.versionLimit = limit
    }

    /// Declares that your service subtracts an offset from cluster time, because cluster time is ahead and cannot go back.
    ///
    /// ``NodeStatus/wallClockOffsetMilliseconds`` and the clock alarm then refer to the corrected time. Call
    /// this method again after the node has loaded a state. Outside the event loop, it takes effect in the next iteration.
    /// - Parameter milliseconds: The offset. It is negative if your service adds to cluster time.
    public func setClockLead(milliseconds: Int64) {
        guard eventLoop.isCurrent else {
            return eventLoop.perform { self.setClockLead(milliseconds: milliseconds) }
        }
        lane.member.replica?.setClockLead(milliseconds: milliseconds)
    }

    /// Limits the cluster time at which the group resumes after all its members have restarted.
    ///
    /// Use it if your service knows the current time from another group.
    ///
    /// Without a limit, cluster time resumes at the time of the members' wall clocks, so clocks that are ahead make
    /// timers fire early. Set ``ReplicaOptions/clockStartTimeout``, and call this method once the
    /// node has loaded its state. If a leader was elected before the call, it then moves cluster time forward, unless
    /// it has already logged a command. Outside the event loop, the call takes effect in the next iteration.
    /// - Parameter time: The latest time that the group can have now; nil to rely on the wall clocks.
    public func limitClockStart(to time: ClusterTime?) {
        guard eventLoop.isCurrent else {
            return eventLoop.perform { self.limitClockStart(to: time) }
        }
        lane.member.replica?.limitClockStart(to: time, at: lane.moment)
        lane.wake()
    }

    /// Overrides ``ReplicaOptions/correctsClock``, so that this member no longer corrects cluster
    /// time automatically.
    ///
    /// Use it for a group that has begun to share its time with other groups. Outside the event
    /// loop, it takes effect in the next iteration.
    public func stopCorrectingClock() {
        guard eventLoop.isCurrent else { return eventLoop.perform { self.stopCorrectingClock() } }
        lane.member.replica?.timekeeper.mayCorrect = false
    }

    /// Reports the status like ``status(_:)``, but on a degraded member does not wait for a partly
    /// applied entry.
    ///
    /// Outside the event loop, it is the same as ``status(_:)``.
    /// - Parameter body: Called once on the event loop, possibly before this method returns. The
    ///   status may have no state hash.
    @_documentation(visibility: internal)
    public func promptStatus(_ body: @escaping @Sendable (NodeStatus) -> Void) {
        guard eventLoop.isCurrent, lane.isHalfway, lane.member.replica?.health.symptom != nil else {
            return status(body)
        }
        body(lane.status(at: lane.moment))
    }
}
