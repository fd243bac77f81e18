// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Drills in which a member needs a snapshot from the leader, and the first attempt fails.
struct RepairDrills {
    let drill: Drill
    let mayDamageLeader: Bool
    private var group: SimulatedGroup { drill.group }

    /// A follower's log or newest snapshot is damaged, and the follower restarts.
    func damageMember() {
        guard let leader = drill.leader, let victim = drill.pickVictim(besides: leader)
        else { return }
        // Take up to two snapshots with no entry in between. A repeated snapshot at the same index must not make the
        // member delete the log that follows its older snapshot.
        for _ in 0..<drill.random.below(3) { drill.snapshot(victim) }
        if drill.flip() { drill.snapshot(leader) }
        if drill.flip() { drill.transfer(without: victim) }
        drill.converge("a leader is found after a transfer")
        guard drill.leader != nil, drill.leader !== victim else { return }
        if drill.random.below(3) == 0, mayDamageLeader, drill.damage(victim, .rot, .snapshot) {
            group.snapshots.checkBackup(of: victim, &drill.random)
            if drill.flip() {
                // The member's newest snapshot is now damaged. Fill its disk, which must not make it delete the older
                // snapshot, its only intact one.
                group.faults.strike(
                    .fillDisk(.member(victim.id), .everything, lasting: .seconds(1)), for: group)
                drill.transfer(without: victim)
                group.scheduler.run(for: .seconds(1))
            }
        } else {
            guard drill.damage(victim, .rot, .log) else { return }
        }
        group.supervisor.crash(victim, .kill)
        victim.disk.dropCaches()
        drill.converge("the other members go on without a damaged one", without: victim)
        bringBack(victim)
    }

    /// Makes the leader compact entries that a stopped follower lacks, and then restarts that follower.
    func leaveFollowerBehind() {
        guard let leader = drill.leader, let victim = drill.pickVictim(besides: leader)
        else { return }
        group.supervisor.crash(victim, .kill)
        drill.transfer(without: victim)
        drill.snapshot(leader)
        // Restart the leader after a pause. A restart begins a new log segment, so that the next snapshot can delete
        // the earlier segments, which hold the entries that the stopped follower lacks.
        group.scheduler.run(for: .milliseconds(200))
        drill.restart(leader, without: victim)
        if drill.leader === leader { drill.transfer(without: victim) }
        drill.transfer(to: leader, without: victim)
        // Wait out the two seconds for which the leader keeps entries for an absent follower before it compacts them.
        group.scheduler.run(for: .milliseconds(2100))
        drill.snapshot(leader)
        bringBack(victim)
    }

    /// Starts a member that may need a snapshot, and either damages that snapshot or interrupts its transfer.
    private func bringBack(_ victim: SimulatedMember) {
        guard let leader = drill.leader else { return }
        let isInterrupted = !mayDamageLeader || drill.flip()
        if !isInterrupted {
            drill.snapshot(leader)
            drill.damage(leader, drill.flip() ? .rot : .unreadable, .snapshot)
        }
        let parts = victim.rules.snapshots.acceptedParts + drill.random.below(2)
        group.supervisor.start(victim)
        if isInterrupted,
            drill.wait(.seconds(1), until: { victim.rules.snapshots.acceptedParts > parts }),
            let (_, fault) = drill.random.pick(
                Maintenance.interruptions(of: victim.id, &drill.random))
        {
            // Start a read, so that the member keeps running for a while if the fault asks it to shut down: it waits
            // for pending reads.
            _ = group.requests.read(.linearizable, on: victim, for: .probe)
            group.scheduler.run(for: Interval(nanoseconds: drill.random.next(below: 200_000)))
            group.faults.strike(fault, for: group)
        }
        drill.wait(.seconds(2)) { victim.isLost || victim.isServing }
        drill.converge("a member gets a snapshot from the leader though nobody writes")
    }
}
