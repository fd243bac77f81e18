// SPDX-License-Identifier: Apache-2.0

public import Raft

// The liveness checks after the faults have ended: the healed members must converge and serve,
// whatever the others do.
extension SimulatedCluster where Machine: ~Copyable {
    /// Heals the cluster in two stages and checks liveness after each.
    ///
    /// First, this method heals a random majority and leaves the other members broken. That
    /// majority must elect a leader, complete every call, converge on one state, serve requests on
    /// each member, and then become quiet. Next, it heals the other members and requires the same
    /// of the whole cluster, which must then stay stable.
    ///
    /// Members that lost their data are excluded. If no majority remains, only safety is checked.
    /// - Parameter time: The virtual time allowed for each of these conditions.
    public func settle(within time: Interval) {
        if group.isHosted, let primary = view(of: world.primary) {
            return primary.settle(within: time)
        }
        guard failure == nil else { return }
        world.isSettling = true
        world.healer.exposeDamage()
        _ = run(within: .seconds(5)) { !world.groups.contains(where: \.losses.isLossHidden) }
        var usable = usableMembers
        guard group.checks.logs.decides(usable.map(\.id)) else {
            world.healer.heal(usable)
            return run(for: .seconds(5))
        }
        let core = drawCore(of: usable)
        world.healer.heal(core)
        demand(of: core, within: time)
        if core.count < usable.count, failure == nil {
            world.healer.heal(usable)
            demand(of: usable, within: time)
        }
        demandFarewells(of: usable, within: time)
        usable = staying(usable)
        for hosted in hostedGroups { hosted.demandLiveness(on: usable.map(\.id), within: time) }
        demandRepair(of: usable, within: time)
        usable = usable.filter { !$0.isLost }
        demandRecovery()
        if group.profile.valueFiles.damagesMajority {
            group.values.scrub(usable)
            DamageDrill(self, random: group.random.split("values"))?.damageValuesAndStopSource()
            demand("damaged files are repaired", of: usable, time)
        }
        demandIdleness(of: usable)
        demandStability(of: usable)
        demandRise(of: usable)
        demandFreedValues(of: usable)
        runDrills(among: usable, within: time)
    }

    /// Runs until a condition holds, unless the run has already failed.
    /// - Returns: True if the time has passed without the condition, and without any other failure.
    func timesOut(after time: Interval, awaiting condition: () -> Bool) -> Bool {
        failure == nil && !run(within: time, until: condition) && failure == nil
    }

    /// Requires that an additional Raft group converges and serves, if the healed hosts have a majority of its members.
    private func demandLiveness(on hosts: [MemberID], within time: Interval) {
        let core: [SimulatedMember] = usableMembers.filter { hosts.contains($0.host.id) }
        guard decides(core) else { return }
        demand(of: core, within: time)
        demandIdleness(of: core)
    }

    /// Requires that each removed member learns of its removal and exits, even if it was unreachable at the time.
    ///
    /// A member is exempt if its configuration lists none of the remaining members.
    private func demandFarewells(of members: [SimulatedMember], within time: Interval) {
        let staying = staying(members).map(\.id)
        func unaware() -> [SimulatedMember] {
            members.filter { member in
                guard !group.isMember(member), case .running = member.state,
                    let known = member.replica?.core.configuration
                else { return false }
                return staying.contains(where: known.contains)
            }
        }
        guard timesOut(after: time, awaiting: { unaware().isEmpty }) else { return }
        group.fail(
            "who was removed learns of it",
            found: "removed members \(unaware().map(\.id)) are still running: \(states)",
            expected: "removed members exit")
    }

    /// Damages a member's disk, restarts the member, and requires that the other members repair it.
    ///
    /// The clients have stopped writing, so only the repair can make the other members take a new snapshot. Sometimes
    /// the leader's newest snapshot is damaged too.
    private func demandRepair(of members: [SimulatedMember], within time: Interval) {
        var random = SplitMix64(seed: seed).split("repair")
        guard failure == nil, random.next(below: 2) == 0, let victim = random.pick(members),
            let leader = group.leader,
            group.checks.logs.decides(members.filter { $0 !== victim }.map(\.id))
        else { return }
        func damage(_ member: SimulatedMember, _ place: DiskDamage.Place) -> Bool {
            group.troubles.strike(member, DiskDamage(.rot, place, choice: random.next()))
        }
        guard damage(victim, random.next(below: 4) == 0 ? .snapshot : .log) else { return }
        world.healer.exposeDamage()
        // Damage the leader's snapshot only if it can be repaired. Without an earlier snapshot, the leader needs an
        // intact peer for that, or an intact majority if it has value files.
        let intact: [MemberID] = members.filter { $0 !== victim && $0 !== leader }.map(\.id)
        let mayDamageLeader =
            leader.ownSnapshots > 1 || group.checks.logs.decides(intact)
            || !group.profile.valueFiles.isEnabled && !intact.isEmpty
        if victim !== leader, mayDamageLeader { _ = damage(leader, .snapshot) }
        _ = run(within: .seconds(5)) { !group.losses.isLossHidden }
        let others = members.filter { !$0.isLost }
        demand("a damaged member is mended though nobody writes", of: others, time)
        world.healer.exposeDamage()
        demand("a damaged member is mended though nobody writes", of: others, time)
    }

    /// Requires that the workload's servers have answered every request, even those of clients that have disconnected.
    ///
    /// The checker of the clients' history then inspects the state of one member of the idle cluster.
    private func demandIdleness(of core: [SimulatedMember]) {
        guard failure == nil, let front = machines.front else { return }
        func busy() -> [SimulatedMember] {
            core.filter { machines.seats[$0.position].server?.isIdle == false }
        }
        if timesOut(after: .seconds(5), awaiting: { busy().isEmpty }) {
            return group.fail(
                "a server answers all it was asked",
                found: "after 5 s idle, \(busy().map(\.id)) still have unanswered requests",
                expected: "none")
        }
        var random = SplitMix64(seed: seed).split("look")
        let member = core[Int(random.next(below: UInt64(core.count)))]
        let called = group.now
        _ = read(.linearizable, on: member.id) { [scheduler] machine in
            front.look(at: machine, called: called, now: scheduler.now)
            return ""
        }
        demand("a read of a cluster at rest ends", of: core, .seconds(5))
    }

    private var usableMembers: [SimulatedMember] {
        let lost = group.losses.lost
        return group.members.filter { member in
            !member.isSpare && !lost.contains { $0 === member }
        }
    }

    /// The given members that have not been removed.
    private func staying(_ members: [SimulatedMember]) -> [SimulatedMember] {
        members.filter(group.isMember)
    }

    /// Picks a random quorum of the usable members.
    ///
    /// Returns all usable members while one of them has not joined, because the bootstrap needs every initial member.
    private func drawCore(of usable: [SimulatedMember]) -> [SimulatedMember] {
        guard usable.allSatisfy(\.hasJoined) else { return usable }
        var random = SplitMix64(seed: seed).split("core")
        var core = usable
        for _ in 0..<random.next(below: UInt64(usable.count)) {
            let member = core.remove(at: random.below(core.count))
            if !decides(core) { core.append(member) }
        }
        return core.sorted { $0.id < $1.id }
    }

    /// Whether the given members form a quorum in the committed configuration, and in any configuration that a pending
    /// membership change may lead to.
    private func decides(_ core: [SimulatedMember]) -> Bool {
        let ids = core.map(\.id)
        return group.checks.logs.decides(ids)
            && group.members.allSatisfy { member in
                guard let members = member.replica?.core.configuration else { return true }
                let voters = members.change?.voters ?? members.voters
                return [members.voters, voters, voters + members.joining].allSatisfy {
                    $0.count(where: ids.contains) >= Configuration.quorum(of: $0)
                }
            }
    }

    private func demand(of core: [SimulatedMember], within time: Interval) {
        demand("a healed majority elects a leader, ends every call, and converges", of: core, time)
        demandService(of: core, within: time)
        demandPeace(of: staying(core))
    }

    func demand(_ property: String, of core: [SimulatedMember], _ time: Interval) {
        let isAtRest = { self.hasEndedCalls(of: core) && self.isConverged(core) }
        guard timesOut(after: time, awaiting: isAtRest) else { return }
        let positions: [Int] = core.filter(\.isServing).map(\.position)
        if Set(positions.map { machines.applied($0).index }).count == 1,
            Set(positions.map { machines.stateHash($0) }).count > 1
        {
            return group.docket.noteDifference(
                "the same entries give the same state", found: "different state hashes",
                expected: "one hash on \(core.map(\.id))")
        }
        group.fail(
            property, found: "after \(time.nanoseconds / 1_000_000) ms: \(states)",
            expected:
                "one leader that \(core.map(\.id)) follow, no pending calls, equal index and state")
    }

    private func hasEndedCalls(of core: [SimulatedMember]) -> Bool {
        group.clients.openUserCalls == 0 && core.allSatisfy { $0.transfers.isEmpty }
            && core.allSatisfy { group.requests.calls.openCounts[$0.position] == 0 }
    }

    /// Whether one member leads, all others follow it, and all have applied the whole log.
    ///
    /// Members that lost their data are ignored.
    public var isConverged: Bool { isConverged(usableMembers) }

    private func isConverged(_ core: [SimulatedMember]) -> Bool {
        // The leader need not be one of the healed members (`core`): it may be a member whose disk damage has not been
        // detected yet.
        guard let leader = group.leader, let log = leader.replica?.core.log else { return false }
        let hash = machines.stateHash(leader.position)
        let core = staying(core)
        return isFollowed(leader, by: core) && !isChanging(leader, among: core)
            && core.allSatisfy { member in
                machines.applied(member.position).index == log.lastIndex
                    && machines.stateHash(member.position) == hash
            }
    }

    /// Whether a membership change is in progress that the healed members (`core`) can complete by themselves.
    private func isChanging(_ leader: SimulatedMember, among core: [SimulatedMember]) -> Bool {
        guard let members = leader.replica?.core.configuration else { return false }
        guard let change = members.change else {
            return members.joining.contains { newcomer in core.contains { $0.id == newcomer } }
        }
        let reached = change.voters.filter { voter in core.contains { $0.id == voter } }
        return change.isJoint
            || reached.count >= Configuration.quorum(of: change.voters)
                && change.voters.allSatisfy { members.voters.contains($0) || reached.contains($0) }
    }

    private func isFollowed(_ leader: SimulatedMember, by core: [SimulatedMember]) -> Bool {
        guard let term = leader.standing?.term else { return false }
        // A member does not count as following if it is shutting down, because it takes no more calls, or if a write to
        // its log has failed, because it exits as soon as it learns of that.
        return core.allSatisfy {
            $0.isServing && $0.logWriter?.failure == nil && $0.standing?.term == term
                && $0.standing?.leader == leader.id
        }
    }

    /// Requires that every member answers a linearizable read.
    private func demandService(of core: [SimulatedMember], within time: Interval) {
        guard failure == nil else { return }
        let property = "a healed majority serves on each of its members"
        // Read from each member that has not been removed. The reads are only for the checkers, so the run's report
        // does not count them as client calls.
        let core = staying(core)
        let lastStray: MonotonicTime = world.network.lastStrayArrival
        let expectsStrays: Bool = group.now < lastStray
        let reads = core.map {
            CallID(rawValue: group.requests.read(.linearizable, on: $0, for: .probe))
        }
        demand(property, of: core, time)
        for (member, read) in zip(core, reads) where failure == nil {
            if case .answered = outcome(of: read) { continue }
            // Retry a failed read if delayed frames were still in flight. Such a frame can end the term, or keep
            // members following a leader that is paused.
            if expectsStrays {
                if group.now < lastStray { run(for: lastStray - group.now) }
                demand(property, of: core, time)
                return demandService(of: core, within: time)
            }
            group.fail(
                property, found: "a read on \(member.id) is \(outcome(of: read)): \(states)",
                expected: "a successful read")
        }
    }

    /// Requires that the healed members keep their leader, whatever the members that are still broken send.
    private func demandPeace(of core: [SimulatedMember]) {
        let patience = group.profile.options.core.electionTimeoutMaximum * 4
        // A host process may have begun to shut down before the faults were healed, and may still be waiting for one of
        // its replicas to stop. Let it finish first.
        let stopping: [HostProcess] = core.compactMap(\.host.process).filter(\.isStopping)
        if !stopping.isEmpty {
            cover(.lateShutdown)
            _ = run(within: .seconds(10)) { stopping.allSatisfy { $0.host.process !== $0 } }
            demand("a leader is found after a late shutdown", of: core, .seconds(10))
        }
        // Wait for a stable term first. The messages of an election that began before healing may arrive only now.
        _ = run(within: patience) { self.isTermNewest && !self.isLeaderTransferring }
        guard failure == nil, let term = group.leader?.standing?.term else { return }
        let successorsTold = group.checks.logs.successorsTold
        run(for: patience)
        guard failure == nil else { return }
        // Repeat this check if a leadership transfer has begun meanwhile. Its request may have been delayed since
        // before the faults were healed.
        if group.checks.logs.successorsTold > successorsTold { return demandPeace(of: core) }
        // A request to remove a member may have been delayed since before healing, so only the
        // remaining members must follow the leader.
        if let leader = group.leader, leader.standing?.term == term,
            isFollowed(leader, by: staying(core))
        {
            return
        }
        if awaitTransfer(from: term, among: core) { return demandPeace(of: core) }
        group.fail(
            "without faults a leader stays", found: "term \(term) is over: \(states)",
            expected: "term \(term)")
    }

    /// Waits for the next leader, if a leadership transfer has ended the given term.
    ///
    /// A TimeoutNow or a transfer request that was sent before the faults were healed can arrive seconds later, and is
    /// still valid in its term.
    /// - Returns: Whether the caller should repeat its check. That happens at most once for each transfer.
    func awaitTransfer(from term: Term, among core: [SimulatedMember]) -> Bool {
        guard group.checks.logs.hasToldSuccessor(in: term),
            core.contains(where: { $0.standing?.term ?? term > term })
        else { return false }
        let timeout: Interval = group.profile.options.core.electionTimeoutMaximum * 10
        demand("a leader is found after a transfer", of: core, timeout)
        return true
    }

    /// True while a requested leadership transfer is in progress, which ends the term without any fault.
    private var isLeaderTransferring: Bool {
        group.leader?.replica?.glance().isTransferringLeadership ?? false
    }

    private var isTermNewest: Bool {
        guard let term = group.leader?.standing?.term else { return false }
        return !group.members.contains { $0.standing?.term ?? term > term }
    }

    /// A summary of every member's state.
    public var states: String {
        let members = group.members.map { member -> String in
            let breakage = member.breakage.map { " (\($0))" } ?? ""
            guard let core = member.replica?.core else {
                return "\(member.id)\(breakage) \(member.state)"
            }
            return "\(member.id)\(breakage) \(core.role) term \(core.term) leader "
                + "\(core.leader.map { "\($0)" } ?? "-") log \(core.log.lastIndex) durable "
                + "\(core.durability.durableIndex) commit \(core.commitIndex) applied "
                + "\(machines.applied(member.position).index)"
                + (group.profile.spares > 0 ? " members \(core.configuration)" : "")
        }
        return members.joined(separator: "; ")
            + "; \(group.requests.calls.openCount) calls pending, "
            + "\(group.clients.openUserCalls) user calls pending"
    }
}
