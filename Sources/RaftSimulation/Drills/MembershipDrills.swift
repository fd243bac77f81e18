// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Drills for membership changes and leadership transfers. They need no spare members.
struct MembershipDrills {
    private let drill: Drill
    private var group: SimulatedGroup { drill.group }

    init(_ drill: Drill) { self.drill = drill }

    /// A leader that cannot send appends a membership change. The next leader overwrites it, and
    /// the old leader restarts.
    func overwriteChange() {
        guard let leader = drill.leader, drill.isDispensable(leader),
            let subject = drill.random.pick(drill.healthy.filter { $0 !== leader }),
            let term = leader.standing?.term
        else { return }
        let target = FaultTarget.member(leader.id)
        group.faults.strike(
            .partition(drill.flip() ? .mute(target) : .isolate(target), lasting: .seconds(2)),
            for: group)
        let change: MembershipChange =
            group.isVoter(subject) && drill.flip() ? .demote(subject.id) : .remove(subject.id)
        // In one run in three, a disk error makes the leader exit while the membership change is uncommitted. The term
        // decides that instead of a random draw, so that later draws stay the same.
        if term.rawValue.isMultiple(of: 3) {
            group.faults.strike(
                .failDisk(target, .sync, .inputOutput, downFor: .milliseconds(10)), for: group)
        }
        _ = try? group.changes.beginChange([change], asking: leader)
        group.scheduler.run(for: .milliseconds(50))
        if drill.flip() { drill.snapshot(leader) }
        drill.wait { leader.standing?.term != term }
        drill.converge("an uncommitted membership change is overwritten")
        if group.isMember(leader) { drill.restart(leader) }
    }

    /// A voter becomes a learner, serves a read, and is promoted while another voter is paused.
    func demoteAndPromote() {
        let voters = drill.healthy.filter(group.isVoter)
        guard drill.leader != nil, voters.count > 1, let subject = drill.random.pick(voters),
            let asked = drill.random.pick(drill.healthy)
        else { return }
        change(.demote(subject.id), asking: asked)
        _ = group.requests.read(.linearizable, on: subject, for: .probe)
        drill.converge("a learner serves reads")
        if drill.flip() {
            drill.snapshot(subject)
            drill.restart(subject)
        }
        guard let leader = drill.leader else { return }
        if let slow = drill.random.pick(voters.filter { $0 !== leader && $0 !== subject }) {
            group.faults.strike(.pause(.member(slow.id), lasting: .milliseconds(200)), for: group)
        }
        change(.promote(subject.id), asking: leader)
    }

    /// Pauses the target of a transfer for so long that the leader abandons the transfer before TimeoutNow arrives.
    func delaySuccessor() {
        guard let leader = drill.leader,
            let successor = drill.random.pick(
                drill.healthy.filter { $0 !== leader && group.isVoter($0) })
        else { return }
        let pause = group.profile.options.core.electionTimeoutMinimum * 2
        group.faults.strike(.pause(.member(successor.id), lasting: pause), for: group)
        _ = group.transfers.transfer(asking: leader, to: .member(successor.id))
        // Send client reads while the successor is paused. They must not keep the leader from abandoning the leadership
        // transfer.
        for _ in 0..<8 {
            _ = group.requests.read(.linearizable, on: leader, for: .probe)
            group.scheduler.run(for: Interval(nanoseconds: pause.nanoseconds / 7))
        }
        drill.converge("a leader is found after a transfer")
    }

    /// A member is removed while it is down, and comes back, sometimes with a damaged log.
    func removeAbsentMember() {
        guard let leader = drill.leader, let subject = drill.pickVictim(besides: leader)
        else { return }
        group.supervisor.crash(subject, .kill)
        _ = try? group.changes.beginChange([.remove(subject.id)], asking: leader)
        drill.wait { leader.membershipCalls.isEmpty }
        drill.converge("a membership change that has begun is finished", without: subject)
        // Wait until the leader stops replicating to the removed member, which does not answer.
        group.scheduler.run(for: group.profile.options.core.electionTimeoutMaximum)
        if drill.flip() { drill.damage(subject, .rot, .log) }
        group.supervisor.start(subject)
        guard !group.isMember(subject), !drill.wait(.seconds(30), until: { !subject.isUp }) else {
            return
        }
        group.fail(
            "who was removed learns of it",
            found: "removed member \(subject.id) is still running after 30 s",
            expected: "the member exits")
    }

    private func change(_ change: MembershipChange, asking member: SimulatedMember) {
        guard drill.leader != nil else { return }
        _ = try? group.changes.beginChange([change], asking: member)
        drill.wait { member.membershipCalls.isEmpty }
        drill.converge("a membership change that has begun is finished")
    }
}
