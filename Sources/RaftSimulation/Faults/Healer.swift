// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Ends the faults of some hosts, and leaves the others broken.
final class Healer: GroupPart {
    /// Heals all members and the network: starts every member, and ends all partitions, stalls and pauses.
    func heal() { heal(members) }

    /// Heals the given members and the network between them, and leaves each other member broken in a random way.
    func heal(_ core: [SimulatedMember]) {
        recorder?.heals(core.map(\.id), at: now)
        world.links.healAll()
        for group in world.groups { group.connections.streams.isCalm = true }
        world.pace = MemberProfile()
        for member in members {
            if core.contains(where: { $0 === member }) {
                mend(member)
            } else if member === group.values.intactMember {
                // Always heal the one member whose value files the simulator has left undamaged, because the others may
                // need its values for their repairs.
                mend(member)
            } else if member.trouble.loss != nil {
                // Heal a member that has lost data too. It is not required to make progress, but it must run so that
                // the safety checks still cover it.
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
        // The member may be in the middle of a graceful shutdown. If so, make it restart 10 ms after it has stopped.
        member.downAfterStop = .milliseconds(10)
        switch member.state {
        case .down: group.supervisor.start(member)
        case .running, .ended: break
        }
    }

    /// Whether a member has a disk job that ends more than 10 s from now, which would use up much of the time allowed
    /// for the final liveness checks.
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
        world.network.pause(member.position, until: now)
    }

    /// Restarts the members that may be damaged, with empty page caches, so that they must notice the damage.
    func exposeDamage() {
        for member in world.groups.flatMap(\.members) {
            guard case .damaged? = member.trouble.loss else { continue }
            group.supervisor.crash(member, .kill)
            member.disk.dropCaches()
            for path in member.trouble.damagedValues { member.disk.markAsSuspect(path) }
            mend(member.primary)
        }
    }

    /// Ends a disk stall, and lets the pending disk jobs complete at once.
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
        // Pause a leader or a candidate instead of stalling its disk. A leader with a stalled disk could keep leading
        // without accepting any command, and so block the healed members. So could a candidate whose term and vote are
        // already on disk, once it is elected.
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
            world.network.pause(position, until: Self.never)
        case .stalled: member.host.stalledUntil = Self.never
        case .isolated, .deaf, .mute:
            for other in others {
                if breakage != .deaf { world.network.cut(world.network.link(position, other)) }
                if breakage != .mute { world.network.cut(world.network.link(other, position)) }
            }
        }
    }

    /// A time after the end of any run.
    private static var never: MonotonicTime { MonotonicTime(nanoseconds: 1 << 62) }
}

/// The way in which a member stays broken while the others are healed.
enum Breakage: Hashable, CaseIterable {
    /// The member's process is down.
    case down
    /// The member's process is paused.
    case paused
    /// The member can neither send nor receive.
    case isolated
    /// The member can send but not receive.
    case deaf
    /// The member can receive but not send.
    case mute
    /// The member's disk is stalled.
    case stalled
}
