// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Ends the faults of some hosts, and leaves the others broken.
final class Healer: GroupPart {
    /// Mends everything: all run, nothing is cut, stalled or paused, the network is calm.
    func heal() { heal(members) }

    /// Mends some members, and the network between them; breaks the others for good, each in a way of its
    /// own.
    func heal(_ core: [SimulatedMember]) {
        recorder?.heals(core.map(\.id), at: now)
        world.links.healAll()
        for group in world.groups { group.connections.streams.isCalm = true }
        world.pace = MemberProfile()
        for member in members {
            if core.contains(where: { $0 === member }) {
                mend(member)
            } else if member === group.values.intactMember {
                // The others may need its values.
                mend(member)
            } else if member.trouble.loss != nil {
                // Nothing is asked of it, and it must not do what it must not.
                mend(member)
            } else {
                leaveBroken(member)
            }
        }
    }

    private func mend(_ member: SimulatedMember) {
        member.breakage = nil
        group.troubles.repairMachine(of: member)
        let hosted: [SimulatedMember] = world.members(on: member.host)
        if member.host.stalledUntil > now || hosted.contains(where: hasSlowDiskJob) {
            for member in hosted { unstall(member) }
        }
        resume(member)
        // It may be about to end as it was asked to.
        member.downAfterStop = .milliseconds(10)
        switch member.state {
        case .down: group.supervisor.start(member)
        case .running, .ended: break
        }
    }

    /// Whether a job that began on a slow disk would use up much of the time allowed for settling.
    private func hasSlowDiskJob(_ member: SimulatedMember) -> Bool {
        let limit: MonotonicTime = now + .seconds(10)
        return (member.logDoneTime ?? now) > limit || (member.readerDoneTime ?? now) > limit
            || member.values.jobs.contains { $0.due > limit }
    }

    /// Ends the pause of a member's process.
    func resume(_ member: SimulatedMember) {
        guard member.host.pausedUntil > now else { return }
        member.host.pausedUntil = now
        for member in [member] + (member.host.process?.replicas ?? []) {
            member.turnTime = nil
            member.group.loops.plan(member, after: Interval(nanoseconds: 0))
        }
        world.network.pause(member.position, until: now, into: &scheduler.heap)
    }

    /// Starts members that may be damaged anew, with nothing in their caches: they have to notice.
    func exposeDamage() {
        for member in world.groups.flatMap(\.members) {
            guard case .damaged? = member.trouble.loss else { continue }
            group.supervisor.crash(member, .kill)
            member.disk.dropCaches()
            for path in member.trouble.damagedValues { member.disk.markAsSuspect(path) }
            mend(member.primary)
        }
    }

    /// What the disk has been asked for is done after all.
    private func unstall(_ member: SimulatedMember) {
        member.host.stalledUntil = now
        let soon = now + Interval(nanoseconds: 1000)
        if !member.logTaken.isEmpty {
            member.group.disks.planLogDone(member, at: soon)
        }
        if !member.readerJobs.isEmpty {
            member.group.disks.planReaderDone(member, at: soon)
        }
        for position in member.values.jobs.indices {
            member.group.values.postponeValueJob(position, of: member, until: now)
        }
    }

    private func leaveBroken(_ member: SimulatedMember) {
        let all = Breakage.allCases
        var breakage = all[Int(world.nemesis.next(below: UInt64(all.count)))]
        // A leader with a disk that hangs goes on leading, and takes nothing more, and so does a candidate that
        // is elected with what its disk has by then: leadership that follows the disk's health is a step to
        // come.
        if breakage == .stalled {
            switch member.standing?.role {
            case .leader?, .candidate?: breakage = .paused
            case .follower?, .preCandidate?, nil: break
            }
        }
        member.breakage = breakage
        recorder?.breaks(member, breakage, at: now)
        let position = member.position
        let others = members.indices.filter { $0 != position }
        switch breakage {
        case .down: group.supervisor.crash(member, .kill)
        case .paused:
            member.host.pausedUntil = Self.never
            world.network.pause(position, until: Self.never, into: &scheduler.heap)
        case .stalled: member.host.stalledUntil = Self.never
        case .isolated, .deaf, .mute:
            for other in others {
                if breakage != .deaf {
                    world.network.cut(
                        world.network.link(position, other), at: now, into: &scheduler.heap)
                }
                if breakage != .mute {
                    world.network.cut(
                        world.network.link(other, position), at: now, into: &scheduler.heap)
                }
            }
        }
    }

    /// Later than any run lasts.
    private static var never: MonotonicTime { MonotonicTime(nanoseconds: 1 << 62) }
}

/// What is wrong with a member that is not healed when the others are.
enum Breakage: Hashable, CaseIterable {
    /// It does not run.
    case down
    /// It stands still.
    case paused
    /// It reaches nobody, and nobody it.
    case isolated
    /// It hears nobody, and everybody hears it.
    case deaf
    /// It hears everybody, and nobody hears it.
    case mute
    /// Its disk does nothing.
    case stalled
}
