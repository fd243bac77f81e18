// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Injects the faults of one member's disk, process and clocks.
final class MachineFaults: GroupPart {
    /// The pending fault that partitions the next leader that reads uncommitted entries from disk for a follower.
    var plannedFall: PlannedFall?

    /// Frees a member's disk if its disk-full fault has expired, and performs a planned crash that is due.
    func handleDeadline(_ member: SimulatedMember) {
        if now >= member.host.fullUntil { fill(member.primary, nil) }
        if let crash = member.trouble.plannedCrash, now >= crash.time {
            member.trouble.plannedCrash = nil
            group.supervisor.takeDown(member, crash.kind, for: crash.downFor)
        }
    }

    /// Ends the disk and clock faults of a member's host, and cancels planned crashes. Damaged data stays damaged.
    func repairMachine(of member: SimulatedMember) {
        for member in world.members(on: member.host) {
            member.disk.state.failures.removeAll()
            member.trouble.plannedCrash = nil
        }
        fill(member, nil)
        member.host.fullUntil = now
        member.host.slowness = (1, now)
        member.host.clock.thaw()
        setDrift(of: member, 0)
    }

    func planCrash(
        of member: SimulatedMember, _ kind: CrashKind, within limit: Interval,
        downFor time: Interval
    ) -> Bool {
        guard member.isUp else { return false }
        member.trouble.plannedCrash = MachineTrouble.PlannedCrash(
            kind: kind, downFor: time, time: now + limit)
        group.schedule(.trouble(member: member.position), at: now + limit)
        return true
    }

    /// Plans a brief crash of a member for when its disk has performed `count` operations in total.
    func planCrash(of member: SimulatedMember, _ kind: CrashKind, afterOperations count: Int) {
        member.disk.stop(after: count)
        member.trouble.crashBetweenOperations = kind
    }

    /// Crashes a member whose disk has reached the planned number of operations.
    /// - Returns: True if the member was taken down.
    func crashBetweenOperations(_ member: SimulatedMember) -> Bool {
        guard let kind = member.trouble.crashBetweenOperations, member.disk.isStopped else {
            return false
        }
        member.trouble.crashBetweenOperations = nil
        // The disk has reached the operation count at which the crash was planned. Drop the pending disk jobs, because
        // the crash would otherwise run a part of them.
        member.logTaken.removeAll()
        member.readerJobs.removeAll()
        member.values.jobs.removeAll()
        group.supervisor.takeDown(member, kind, for: .milliseconds(1))
        return true
    }

    /// Moves a planned crash to a random moment within the log write that begins now and ends at `time`.
    func crashWhileWriting(_ member: SimulatedMember, before time: MonotonicTime) {
        guard let crash = member.trouble.plannedCrash, !crash.isDue else { return }
        let delay = world.nemesis.next(below: (time - now).nanoseconds + 1)
        let due = min(crash.time, now + Interval(nanoseconds: delay))
        member.trouble.plannedCrash?.isDue = true
        member.trouble.plannedCrash?.time = due
        group.schedule(.trouble(member: member.position), at: due)
    }

    /// Triggers the planned partitions if a leader begins to read uncommitted entries for a follower.
    /// - Returns: The duration of the read if the fault was triggered; otherwise nil.
    func fallWhileReading(_ read: ReplicaLogRead, _ member: SimulatedMember) -> Interval? {
        guard let fall = plannedFall, !world.isSettling, case .follower(let peer) = read.purpose,
            let commit = member.replica?.core.commitIndex, read.job.through > commit
        else { return nil }
        plannedFall = nil
        guard now < fall.until else { return nil }
        mark(.fellReading)
        func time(_ shortest: UInt64, _ width: UInt64) -> Interval {
            .milliseconds(shortest + world.nemesis.next(below: width))
        }
        group.faults.plan([
            DatedFault(
                at: time(0, 20), .partition(.isolate(.member(member.id)), lasting: time(450, 450))),
            // Cut the follower off too, but reconnect it before the leader's log read ends, so that it asks for the
            // same entries again.
            DatedFault(
                at: time(0, 20),
                .partition(
                    .isolate(.member(peer)),
                    lasting: Interval(nanoseconds: fall.reading.nanoseconds / 4 * 3))),
            DatedFault(at: time(900, 500), .partition(.isolate(.leader), lasting: time(700, 700))),
        ])
        return fall.reading
    }

    func fillDisk(
        of member: SimulatedMember, _ fullness: FullDisk, for time: Interval
    ) -> Bool {
        guard !member.isSpare else { return false }
        fill(member, fullness)
        member.host.fullUntil = max(member.host.fullUntil, now + time)
        group.schedule(.trouble(member: member.position), at: member.host.fullUntil)
        return true
    }

    private func fill(_ member: SimulatedMember, _ fullness: FullDisk?) {
        member.disk.fill(fullness)
        member.host.volume.fullness = fullness
    }

    /// The duration of a disk job that takes `time` on a healthy disk, given the current slowness of the host.
    func slowed(_ time: Interval, _ member: SimulatedMember) -> Interval {
        let slowness = member.host.slowness
        return now < slowness.until ? time * slowness.factor : time
    }

    func strike(_ member: SimulatedMember, _ damage: DiskDamage) -> Bool {
        (!damage.isDestroying || group.losses.mayDestroy(member)) && self.damage(member, damage)
    }

    /// Damages a member's disk, regardless of the fault budget.
    /// - Returns: False if the disk has no such data.
    func damage(_ member: SimulatedMember, _ damage: DiskDamage) -> Bool {
        let paths = member.disk.damage(damage)
        guard !paths.isEmpty else { return false }
        guard damage.isDestroying else { return true }
        member.trouble.noteDamage(to: paths)
        return true
    }

    func strikeWipe(_ member: SimulatedMember, downFor time: Interval) -> Bool {
        // Never wipe the last initial member that has its data; ``IdentityDrills`` tests that case. If all initial
        // members are wiped, they bootstrap a new cluster unless a member that joined later connects to them, and a
        // partition can prevent that.
        guard group.losses.mayDestroy(member), !member.trouble.isWiped, profile.members > 1,
            members.prefix(profile.members).contains(where: {
                $0 !== member && !$0.trouble.isWiped
            })
        else { return false }
        group.supervisor.crash(member, .kill)
        group.supervisor.wipe(member)
        group.supervisor.planRestart(member.primary, after: time)
        return true
    }

    func freezeClock(of member: SimulatedMember, for time: Interval) {
        member.host.clock.freeze(at: now, until: now + time)
        mark(.clockFroze)
    }

    func driftClock(of member: SimulatedMember, _ drift: Int64) {
        setDrift(of: member, drift)
        mark(.clockDrifted)
    }

    private func setDrift(of member: SimulatedMember, _ drift: Int64) {
        member.host.clock.setDrift(drift, at: now)
        for group in world.groups { group.checks.times.crystals(drift: world.drifts, at: now) }
        // With the new drift, a deadline may come before the timer that was set for it.
        for member in world.members(on: member.host) {
            let loops: EventLoops = member.group.loops
            if let deadline = loops.deadline(of: member) {
                loops.setTimer(of: member, to: deadline)
            }
        }
    }
}
