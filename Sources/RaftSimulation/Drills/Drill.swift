// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A directed sequence of faults on a cluster that has converged and gets no writes.
///
/// Random faults seldom produce these sequences. And where writes keep coming, a later snapshot or election often hides
/// that a member would have waited for ever.
final class Drill {
    let group: SimulatedGroup
    var random: SplitMix64
    private let members: [SimulatedMember]
    /// Fails the run with the given property unless the given members converge.
    private let demand: (String, [SimulatedMember]) -> Void

    init(
        _ group: SimulatedGroup, among members: [SimulatedMember], random: SplitMix64,
        demand: @escaping (String, [SimulatedMember]) -> Void
    ) {
        (self.group, self.members, self.random, self.demand) = (group, members, random, demand)
    }

    /// The members that have been neither lost nor removed.
    var healthy: [SimulatedMember] { members.filter { !$0.isLost && group.isMember($0) } }

    /// The leader, unless the run has failed.
    var leader: SimulatedMember? { group.failure == nil ? group.leader : nil }

    /// True if every healthy member is serving, and none has lost data.
    var isIntact: Bool { healthy.allSatisfy { $0.isServing && $0.trouble.loss == nil } }

    /// Whether the other members have a majority without this one.
    func isDispensable(_ member: SimulatedMember) -> Bool {
        group.checks.logs.decides(healthy.filter { $0 !== member }.map(\.id))
    }

    func flip() -> Bool { random.below(2) == 0 }

    /// Picks a healthy member that is not the leader, and without which the others are still a quorum.
    func pickVictim(besides leader: SimulatedMember) -> SimulatedMember? {
        random.pick(healthy.filter { $0 !== leader && isDispensable($0) })
    }

    /// Damages a random part of a member's files, whatever the fault budget allows.
    /// - Returns: True if there was something to damage.
    @discardableResult
    func damage(_ member: SimulatedMember, _ kind: DiskDamage.Kind, _ place: DiskDamage.Place)
        -> Bool
    {
        group.troubles.damage(member, DiskDamage(kind, place, choice: random.next()))
    }

    /// Runs until a condition holds or the time is over, and returns whether the condition holds.
    @discardableResult
    func wait(_ time: Interval = .seconds(5), until condition: () -> Bool) -> Bool {
        let end = group.now + time
        while !condition() {
            guard group.scheduler.step(before: end) else { return condition() }
        }
        return true
    }

    /// Requires that the healthy members converge, except for one that is down on purpose.
    func converge(_ property: String, without absent: SimulatedMember? = nil) {
        demand(property, healthy.filter { $0 !== absent })
    }

    /// Has a member take a snapshot, and waits for it.
    func snapshot(_ member: SimulatedMember) {
        guard member.isServing else { return }
        group.snapshots.startSnapshot(on: member)
        let isDone = wait(.seconds(30)) { member.replica?.isTakingSnapshot != true }
        guard !isDone else { return }
        group.fail(
            "a requested snapshot is taken though nobody writes",
            found: "\(member.id) has not finished its snapshot after 30 s", expected: "a snapshot")
    }

    /// Appends an entry without a command, by transferring leadership to the given voter or to any other.
    func transfer(to wanted: SimulatedMember? = nil, without absent: SimulatedMember? = nil) {
        guard let leader else { return }
        let voters = healthy.filter { $0 !== leader && $0 !== absent && group.isVoter($0) }
        guard let successor = wanted ?? random.pick(voters), successor !== leader else { return }
        _ = group.transfers.transfer(asking: leader, to: .member(successor.id))
        wait { leader.transfers.isEmpty }
        converge("a leader is found after a transfer", without: absent)
    }

    /// Has the leader append an entry without a command, and waits until the healthy members have it on disk.
    func appendEntry() {
        guard let leader, leader.replica?.core.mayAppend == true else { return }
        leader.replica?.append(.tick, commands: [], at: leader.moment(group.now))
        group.loops.wake(leader)
        let last: LogIndex = leader.replica?.glance().log.lastIndex ?? .zero
        wait(.seconds(1)) {
            healthy.allSatisfy { $0.replica?.glance().durableIndex ?? last >= last }
        }
    }

    func restart(_ member: SimulatedMember, without absent: SimulatedMember? = nil) {
        group.supervisor.crash(member, flip() ? .kill : .powerCut(.draw(&random)))
        group.supervisor.start(member)
        converge("a member catches up after a restart", without: absent)
    }
}

extension SimulatedCluster where Machine: ~Copyable {
    /// Runs a few drills, if the profile asks for drills and every member that runs is healthy.
    func runDrills(among members: [SimulatedMember], within time: Interval) {
        guard failure == nil, group.profile.drills, !group.profile.faults.rates.isEmpty else {
            return
        }
        let drill = Drill(group, among: members, random: SplitMix64(seed: seed).split("drills")) {
            self.demand($0, of: $1, max(time, self.replayTime))
        }
        let healthy = drill.healthy
        guard drill.isIntact,
            group.members.allSatisfy({ member in !member.isUp || healthy.contains { $0 === member }
            }),
            group.checks.logs.decides(healthy.map(\.id)),
            let configuration = group.leader?.replica?.core.configuration,
            configuration.change == nil, configuration.joining.isEmpty
        else { return }
        drill.converge("a healed majority elects a leader, ends every call, and converges")
        runRepairRounds(drill)
        guard drill.isIntact else { return }
        switch drill.random.below(3) {
        case 0: MembershipDrills(drill).overwriteChange()
        case 1: MembershipDrills(drill).demoteAndPromote()
        default: MembershipDrills(drill).delaySuccessor()
        }
        // Do not damage the leader's snapshot if the state machine reads its state from that file, and would fail.
        let repairs = RepairDrills(drill: drill, mayDamageLeader: Machine._disk == nil)
        switch drill.random.below(4) {
        case 0: repairs.leaveFollowerBehind()
        case 1: repairs.damageMember()
        default:
            let corruption = CorruptionDrill(drill)
            if corruption.isPossible { corruption.run() } else { repairs.damageMember() }
        }
        if drill.random.below(4) == 0 { MembershipDrills(drill).removeAbsentMember() }
        guard drill.leader != nil, drill.isIntact else { return }
        switch drill.random.below(6) {
        case 0: RestartDrills(drill: drill).bootWithWrongClock()
        case 1: RestartDrills(drill: drill).damageMajority()
        case _:
            runHostDrills()
            drill.converge("a sick member catches up once it is well")
            IdentityDrills(group: group).wipeInitialMembers()
        }
    }

    /// Checks that an idle member counts no reads for log repairs as in progress.
    ///
    /// A leak would go unnoticed until the limit on such reads is reached, and then keep the member
    /// from helping with any repair.
    private func checkLentReads(of member: SimulatedMember) {
        guard member.isServing, member.readerJobs.isEmpty, member.inputs.isEmpty,
            let count = member.replica?.repairReadCount(), count > 0
        else { return }
        group.fail(
            "a finished read no longer counts against its limit",
            found: "\(member.id) counts \(count) reads for log repairs", expected: "none")
    }

    private func runRepairRounds(_ drill: Drill) {
        // Skip the drills that damage files if the state machine reads its state from the snapshot file, because
        // damaging that file would make it fail. Also skip them if the profile already damages a majority's value
        // files.
        guard Machine._disk == nil, !group.profile.valueFiles.damagesMajority else { return }
        var random: SplitMix64 = SplitMix64(seed: seed).split("repair rounds")
        for round in 0..<group.profile.repairRounds {
            guard let damage = DamageDrill(self, random: random.split("round", UInt64(round)))
            else { return }
            switch random.below(4) {
            case 0: damage.damageOpenFiles()
            case 1 where group.profile.valueFiles.isEnabled: damage.damageValuesAndStopSource()
            case _: damage.damageLogs()
            }
            let count: Int = drill.healthy.count
            drill.converge("damaged files are repaired")
            drill.healthy.forEach(checkLentReads)
            guard drill.healthy.count < count else { continue }
            group.fail(
                "damaged files are repaired", found: "a member has stopped for good: \(states)",
                expected: "all members serve")
        }
    }
}
