// SPDX-License-Identifier: Apache-2.0

internal import Raft

// What a cluster at rest owes: timers that go off, a leader that one bad link does not depose, none that goes on
// without being heard, and another one when it is wanted.
extension SimulatedCluster where Machine: ~Copyable {
    /// Demands all of it, of members that have come to rest and are all that are usable.
    func demandStability(of core: [SimulatedMember]) {
        demandTimers(of: core)
        demandTolerance(of: core)
        demandAbdication(of: core)
        demandMarks(of: core)
        demandRoom(of: core)
        demandTransfer(of: core)
        demandSnapshots(of: core)
        demandEconomy(of: core)
    }

    private var electionTimeout: Interval { group.profile.options.core.electionTimeoutMaximum }

    /// When a deadline of the state machine passes, an entry brings the time to it, load or no load.
    private func demandTimers(of core: [SimulatedMember]) {
        guard failure == nil, !run(within: .seconds(2), until: { !self.isOverdue(core) }),
            failure == nil
        else { return }
        let deadlines = core.map { member in
            let deadline = machines.nextDeadline(member.position)
            return "\(member.id) \(deadline.map { "\($0)" } ?? "none")"
        }
        group.fail(
            "a timer of the state machine goes off",
            found: "deadlines after 2 s idle: \(deadlines.joined(separator: ", "))",
            expected: "later than the leader's \(clusterTime.map { "\($0)" } ?? "unknown time")")
    }

    private var clusterTime: ClusterTime? {
        group.leader.flatMap { $0.replica?.clusterTime(at: $0.moment(group.now)) }
    }

    private func isOverdue(_ core: [SimulatedMember]) -> Bool {
        guard let clusterTime else { return false }
        return core.contains {
            machines.nextDeadline($0.position).map { $0 < clusterTime } ?? false
        }
    }

    /// A member that does not hear the leader, while a majority does, must not depose it: neither by what
    /// it asks the others meanwhile (dissertation §4.2.3) nor by its term when it is back (§9.6).
    private func demandTolerance(of core: [SimulatedMember]) {
        var random = SplitMix64(seed: seed).split("bad link")
        guard failure == nil, let leader = group.leader, let term = leader.standing?.term,
            let victim = random.pick(core.filter { $0 !== leader }),
            group.checks.logs.decides(core.map(\.id).filter { $0 != victim.id })
        else { return }
        world.links.cut(leader, victim, electionTimeout * 3)
        run(for: electionTimeout * 5)
        guard failure == nil else { return }
        if group.leader === leader, leader.standing?.term == term { return }
        if awaitTransfer(from: term, among: core) { return demandTolerance(of: core) }
        group.fail(
            "a leader that a majority hears stays",
            found: "leader \(leader.id) of term \(term), cut off from \(victim.id): \(states)",
            expected: "\(leader.id) remains leader in term \(term)")
    }

    /// A leader that hears nobody steps down within an election timeout (dissertation §6.2), and another
    /// one is found within ten.
    private func demandAbdication(of core: [SimulatedMember]) {
        guard failure == nil, core.count > 1, let leader = group.leader,
            let term = leader.standing?.term, !group.checks.logs.decides([leader.id])
        else { return }
        let heartbeat = group.profile.options.core.heartbeatInterval
        let patience = Interval(
            nanoseconds: electionTimeout.nanoseconds + 3 * heartbeat.nanoseconds)
        // Whoever runs, those apart that were destroyed without a trace so far: they answer too.
        for member in group.members where member !== leader {
            world.links.cut(member, leader, patience)
        }
        run(for: patience)
        guard failure == nil else { return }
        if leader.standing?.role == .leader, leader.standing?.term == term {
            return group.fail(
                "a leader that hears no majority steps down",
                found: "\(leader.id) leads in term \(term) without contact to any peer for "
                    + "\(patience.nanoseconds / 1_000_000) ms",
                expected: "a follower after \(electionTimeout.nanoseconds / 1_000_000) ms")
        }
        demand("a leader is found within ten election timeouts", of: core, electionTimeout * 10)
    }

    /// Among members that are well, whoever is wanted leads the next term (dissertation §3.10): in one attempt of ten
    /// at least, as any of them may meet a slow disk.
    private func demandTransfer(of core: [SimulatedMember]) {
        guard failure == nil, core.count > 1 else { return }
        var random = SplitMix64(seed: seed).split("transfer")
        for _ in 0..<10 {
            guard let leader = group.leader, let term = leader.standing?.term,
                let successor = random.pick(core.filter { $0 !== leader && mayLead($0) }),
                let asked = random.pick(core)
            else { return }
            _ = group.transfers.transfer(asking: asked, to: .member(successor.id))
            _ = run(within: electionTimeout * 3) { asked.transfers.isEmpty }
            demand("a leader is found after a transfer", of: core, electionTimeout * 10)
            guard failure == nil else { return }
            if group.leader === successor, successor.standing?.term == term.next { return }
        }
        group.fail(
            "leadership goes to whoever is wanted", found: "10 transfer attempts failed: \(states)",
            expected: "the transfer target leads the next term")
    }

    private func mayLead(_ member: SimulatedMember) -> Bool {
        group.checks.logs.electorate.sets.allSatisfy { $0.contains(member.id) }
    }

    /// Where all disks have room, nobody goes on refusing what makes the data grow.
    private func demandRoom(of core: [SimulatedMember]) {
        func refusing() -> [MemberID] { core.map(\.id).filter(refusesGrowth) }
        guard failure == nil, !run(within: .seconds(5), until: { refusing().isEmpty }),
            failure == nil
        else { return }
        group.fail(
            "data may grow where there is room",
            found: "after 5 s idle, \(refusing()) still refuse writes that add data",
            expected: "none of \(core.map(\.id))")
    }

    /// A log that nothing is written to for a while says how far it is durable.
    private func demandMarks(of core: [SimulatedMember]) {
        guard failure == nil else { return }
        let syncs = core.map { $0.disk.count(of: .sync) }
        run(for: .milliseconds(200))
        let resting = zip(core, syncs).filter { $0.disk.count(of: .sync) == $1 }.map(\.0)
        var random = SplitMix64(seed: seed).split("marks")
        guard failure == nil, let member = random.pick(resting) else { return }
        group.losses.requireMark(of: member, &random)
    }
}
