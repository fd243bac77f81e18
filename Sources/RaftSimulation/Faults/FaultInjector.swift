// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns a group's schedule of faults, and injects them.
final class FaultInjector: GroupPart {
    private(set) var schedule: [DatedFault] = []
    /// Overrides the member that `FaultTarget.leader` resolves to, only while a fault is being injected. It is the
    /// member on the host that runs the leader of the Raft group at which the fault is aimed.
    private(set) var aimedLeader: SimulatedMember?

    /// Schedules faults at times relative to now.
    func plan(_ faults: [DatedFault]) {
        for fault in faults {
            schedule.append(fault)
            group.schedule(.fault(schedule.count - 1), at: now + fault.time)
        }
    }

    func strike(_ index: Int) {
        guard !world.isSettling else { return }
        trace.add(.fault, nil, at: now, UInt64(index))
        strike(schedule[index].fault)
    }

    /// Injects a fault now, and counts it if it had an effect.
    /// - Parameter target: The group whose leader or member the fault is aimed at; nil for any group.
    func strike(_ fault: Fault, for target: SimulatedGroup? = nil) {
        aimedLeader = target == nil ? world.hosting?.drawLeader() : target?.leader?.primary
        defer { aimedLeader = nil }
        if inject(fault, for: target) { world.tally.faultCount += 1 }
    }

    /// Injects a fault into this group, or passes it on to another Raft group on the same hosts.
    /// - Returns: True if the fault had an effect.
    func inject(_ fault: Fault, for target: SimulatedGroup? = nil) -> Bool {
        recorder?.strikes(fault, leader: group.resolve(.leader).id, at: now)
        if !group.isHosted, let hasHit = world.hosting?.passOn(fault, to: target) { return hasHit }
        return hit(fault)
    }

    /// Performs a fault on this group's members, their hosts or the network.
    /// - Returns: True if the fault had an effect. For example, crashing a member that is already down has none.
    private func hit(_ fault: Fault) -> Bool {
        switch fault {
        case .crash(let target, let kind, let time):
            let member = group.resolve(target)
            guard member.isUp else { return false }
            group.supervisor.takeDown(member, kind, for: time)
            return true
        case .crashAll(let kind, let time): return crashAll(kind, downFor: time)
        case .pause(let target, let time): return pause(group.resolve(target), for: time)
        case .partition(let partition, let time): return world.links.strike(partition, time)
        case .flap(let partition, let down, let up, let time):
            return world.links.strike(flapping: partition, down: down, up: up, time)
        case .clog(let from, let to, let time): return world.links.strike(clog: from, to, time)
        case .slow(let from, let to, let factor, let time):
            return world.links.strike(slow: from, to, by: factor, time)
        case .reset(let from, let to):
            return world.transports.reset(group.resolve(from).position, group.resolve(to).position)
        case .wrongAddress(let target, let other, let time):
            return world.links.strike(wrongAddressOf: target, reaching: other, time)
        case .foreignCluster(let targets, let time):
            return world.links.strike(foreignClusterAt: targets, time)
        case .stallDisk(let target, let time):
            let member = group.resolve(target)
            guard member.host.stalledUntil < now + time else { return false }
            member.host.stalledUntil = now + time
            return true
        case .failDisk(let target, let operation, let reason, let time):
            let member = group.resolve(target)
            guard member.isServing else { return false }
            member.downAfterFault = time
            member.disk.fail(
                operation, with: reason, partial: Int(world.nemesis.next(below: 1000)))
            return true
        case .stepClock(let target, let step):
            group.resolve(target).host.clock.wallOffset += step
            return step != 0
        case .crashWriting(let target, let kind, let limit, let time):
            return group.troubles.planCrash(
                of: group.resolve(target), kind, within: limit, downFor: time)
        case .fallReading(let limit, let time):
            // This only arms the fault, so report no effect yet. The partitions that it later triggers are counted when
            // they occur.
            group.troubles.plannedFall = PlannedFall(until: now + limit, reading: time)
            return false
        case .wipe(let target, let time):
            return group.troubles.strikeWipe(group.resolve(target), downFor: time)
        case .damageDisk(let target, let damage):
            return group.values.strikeValues(of: group.resolve(target), damage)
                || group.troubles.strike(group.resolve(target), damage)
        case .fillDisk(let target, let fullness, let time):
            return group.troubles.fillDisk(of: group.resolve(target), fullness, for: time)
        case .slowDisk(let target, let factor, let time):
            group.resolve(target).host.slowness = (max(1, factor), now + time)
            return true
        case .driftClock(let target, let drift):
            group.troubles.driftClock(of: group.resolve(target), drift)
            return true
        case .freezeClock(let target, let time):
            group.troubles.freezeClock(of: group.resolve(target), for: time)
            return true
        case .startTwice(let target): return group.supervisor.startTwice(group.resolve(target))
        case .lie(let target): return group.forgeries.lie(to: group.resolve(target))
        case .transfer(let target, let successor):
            return group.transfers.transfer(asking: group.resolve(target), to: successor)
        case .changeMembers(let target, let count, let isLearning, let removed, let turned):
            return group.changes.changeMembers(
                asking: group.resolve(target), adding: count, learning: isLearning,
                removing: removed,
                turning: turned)
        case .upgrade(let target, let change, let time):
            // Look the member up directly, because `resolve` may redirect a fault away from a spare, which is not in
            // the group yet. A spare must be upgraded too, or it would later join with an old program.
            let named: SimulatedMember? = members.first { target == .member($0.id) }
            return group.upgrades.upgrade(named ?? group.resolve(target), by: change, downFor: time)
        }
    }

    private func crashAll(_ kind: CrashKind, downFor time: Interval) -> Bool {
        let victims = members.filter(\.isUp)
        for member in victims {
            group.supervisor.takeDown(
                member, kind,
                for: Interval(nanoseconds: 1 + world.nemesis.next(below: time.nanoseconds + 1)))
        }
        return !victims.isEmpty
    }

    private func pause(_ member: SimulatedMember, for time: Interval) -> Bool {
        guard member.isUp else { return false }
        member.host.pausedUntil = max(member.host.pausedUntil, now + time)
        group.loops.plan(member, after: time)
        world.network.pause(member.position, until: member.host.pausedUntil)
        return true
    }
}
