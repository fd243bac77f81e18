// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A drill in which one member's state is silently corrupted. The member must notice that, and rebuild its state.
struct CorruptionDrill {
    private let drill: Drill
    private var group: SimulatedGroup { drill.group }
    private var interval: Interval { group.profile.options.stateCheckInterval }

    init(_ drill: Drill) { self.drill = drill }

    /// Whether this corruption test can run: the members must compare state checksums often, and after any entry.
    var isPossible: Bool {
        guard let leader = drill.leader, canSendChecksums else { return false }
        return interval <= .seconds(2) && group.machines.wholeState(leader.position)?.hash != nil
            && drill.healthy.count(where: group.isVoter) > 1
    }

    /// False if the control queue may not hold two frames. A leader sends its state checksum right after its commit
    /// index, so the checksum would be dropped.
    private var canSendChecksums: Bool {
        !group.profile.network.isOrdered || group.profile.network.controlQueueBytes >= 256
    }

    func run() {
        guard let victim = drill.random.pick(drill.healthy.filter(drill.isDispensable)) else {
            return
        }
        if drill.flip() { drill.snapshot(victim) }
        compareStates()
        if drill.flip() { drill.snapshot(victim) }
        group.corruption = StateCorruption(
            of: victim.id, from: group.checks.logs.lastCommitted.next, docket: group.docket)
        for _ in 0..<drill.random.below(3) {
            drill.transfer()
            drill.snapshot(victim)
        }
        if group.corruption?.hasCorruptSnapshot == true, drill.random.below(3) == 0 {
            group.corruption?.interruptRebuild()
            drill.restart(victim)
        }
        // There may be no leader, because the corrupted member may have led and already begun to rebuild its state.
        if drill.leader == nil { drill.converge("a leader is found after a rebuild") }
        // Try up to ten comparisons, because a state checksum message may be lost, and a leadership transfer may fail.
        for _ in 0..<10 where group.corruption?.isActive == true && drill.leader != nil {
            compareStates(snapshotting: drill.flip() ? victim : nil)
        }
        if group.corruption?.isActive == true {
            return group.fail(
                "a member with a corrupt state notices that, and rebuilds its state",
                found: "\(victim.id) still has the corrupt state after 10 comparisons",
                expected: "the state of the other members")
        }
        if drill.flip() { drill.snapshot(victim) }
        drill.restart(victim)
    }

    /// Appends the first entry of a new state check interval, after which the members compare their state checksums.
    /// - Parameter member: A member that takes a snapshot as soon as it has applied that entry.
    private func compareStates(snapshotting member: SimulatedMember? = nil) {
        group.scheduler.run(for: interval)
        if let member, let leader = drill.leader {
            let index = group.checks.logs.lastCommitted
            _ = group.transfers.transfer(asking: leader, to: nil)
            drill.wait(.seconds(1)) { group.machines.applied(member.position).index > index }
            group.snapshots.startSnapshot(on: member)
        } else {
            drill.transfer()
        }
        group.scheduler.run(for: .milliseconds(100))
        drill.converge("a member with a corrupt state notices that, and rebuilds its state")
    }
}
