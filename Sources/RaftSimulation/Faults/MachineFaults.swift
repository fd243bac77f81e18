// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Injects the faults of one member's disk, process and clocks.
final class MachineFaults: GroupPart {
    /// The fault that waits for a leader to read its log.
    var plannedFall: PlannedFall?

    /// A trouble's time is over, or has come.
    func handleDeadline(_ member: SimulatedMember) {
        if now >= member.host.fullUntil { fill(member.primary, nil) }
        if let crash = member.trouble.plannedCrash, now >= crash.time {
            member.trouble.plannedCrash = nil
            group.supervisor.takeDown(member, crash.kind, for: crash.downFor)
        }
    }

    /// Mends what can be mended.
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

    /// Has a member go down for a moment when its disk has done so many operations in all.
    func planCrash(of member: SimulatedMember, _ kind: CrashKind, afterOperations count: Int) {
        member.disk.stop(after: count)
        member.trouble.crashBetweenOperations = kind
    }

    /// - Returns: Whether the log lane has come to where its member was to go down.
    func crashBetweenOperations(_ member: SimulatedMember) -> Bool {
        guard let kind = member.trouble.crashBetweenOperations, member.disk.isStopped else {
            return false
        }
        member.trouble.crashBetweenOperations = nil
        // It has done what it was to get done.
        member.logTaken.removeAll()
        member.readerJobs.removeAll()
        member.values.jobs.removeAll()
        group.supervisor.takeDown(member, kind, for: .milliseconds(1))
        return true
    }

    /// The log lane begins something that ends at `time`: a crash that waits for that comes before.
    func crashWhileWriting(_ member: SimulatedMember, before time: MonotonicTime) {
        guard let crash = member.trouble.plannedCrash, !crash.isDue else { return }
        let delay = world.nemesis.next(below: (time - now).nanoseconds + 1)
        let due = min(crash.time, now + Interval(nanoseconds: delay))
        member.trouble.plannedCrash?.isDue = true
        member.trouble.plannedCrash?.time = due
        group.schedule(.trouble(member: member.position), at: due)
    }

    /// A member begins to read: if that is what a fall waits for, it comes now.
    /// - Returns: How long it reads, if that is not what it would be.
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
            // The follower is back some time before the end of the reading, to ask for the same again.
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

    /// How long something takes on a member's disk that would take `time` if it were in order.
    func slowed(_ time: Interval, _ member: SimulatedMember) -> Interval {
        let slowness = member.host.slowness
        return now < slowness.until ? time * slowness.factor : time
    }

    func strike(_ member: SimulatedMember, _ damage: DiskDamage) -> Bool {
        (!damage.isDestroying || group.losses.mayDestroy(member)) && self.damage(member, damage)
    }

    /// Damages a member's disk, whatever the fault budget allows.
    /// - Returns: False if the disk has no such data.
    func damage(_ member: SimulatedMember, _ damage: DiskDamage) -> Bool {
        let paths = member.disk.damage(damage)
        guard !paths.isEmpty else { return false }
        guard damage.isDestroying else { return true }
        member.trouble.noteDamage(to: paths)
        return true
    }

    func strikeWipe(_ member: SimulatedMember, downFor time: Interval) -> Bool {
        // Only calls of later members keep wiped initial members from bootstrapping, and a partition can prevent those.
        // So ``IdentityDrills`` wipes the last one.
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
        // A deadline may now come earlier than it was looked for.
        for member in world.members(on: member.host) {
            let loops: EventLoops = member.group.loops
            if let deadline = loops.deadline(of: member) {
                loops.setTimer(of: member, to: deadline)
            }
        }
    }
}
