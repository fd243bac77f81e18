// SPDX-License-Identifier: Apache-2.0

internal import Raft

// The checks of a settled cluster: timers fire, one bad link does not depose the leader, a leader
// that hears no majority steps down, and a leadership transfer succeeds.
extension SimulatedCluster where Machine: ~Copyable {
    /// Runs all checks that a healed cluster stays stable. `core` must hold every member that has not lost its data,
    /// and those members must have converged.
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

    /// Requires that an entry advances cluster time past each deadline of the state machine, even
    /// without client writes.
    private func demandTimers(of core: [SimulatedMember]) {
        guard timesOut(after: .seconds(2), awaiting: { !self.isOverdue(core) }) else { return }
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

    /// Requires that a member which is cut off from the leader cannot depose it, as long as a majority still hears the
    /// leader.
    ///
    /// Neither that member's vote requests while the link is cut (dissertation §4.2.3) nor its term after the link is
    /// restored (§9.6) may end the leader's term.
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

    /// Requires that a leader which hears no peer steps down within an election timeout (dissertation §6.2).
    ///
    /// A new leader must then be elected within ten election timeouts.
    private func demandAbdication(of core: [SimulatedMember]) {
        guard failure == nil, core.count > 1, let leader = group.leader,
            let term = leader.standing?.term, !group.checks.logs.decides([leader.id])
        else { return }
        let heartbeat = group.profile.options.core.heartbeatInterval
        let patience = Interval(
            nanoseconds: electionTimeout.nanoseconds + 3 * heartbeat.nanoseconds)
        // Cut the links from all members to the leader, not only from the healthy ones. A member
        // with undetected disk damage still replies.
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

    /// Requires that the target of a leadership transfer leads the next term (dissertation §3.10).
    ///
    /// One success in ten attempts is enough, because a slow disk can make any single attempt fail.
    private func demandTransfer(of core: [SimulatedMember]) {
        guard failure == nil, core.count > 1 else { return }
        var random = SplitMix64(seed: seed).split("transfer")
        for _ in 0..<10 {
            guard let leader = group.leader, let term = leader.standing?.term,
                let successor = random.pick(core.filter { $0 !== leader && group.isVoter($0) }),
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

    /// Requires that no member keeps refusing writes that add data once all disks have free space.
    private func demandRoom(of core: [SimulatedMember]) {
        func refusing() -> [MemberID] { core.map(\.id).filter(refusesGrowth) }
        guard timesOut(after: .seconds(5), awaiting: { refusing().isEmpty }) else { return }
        group.fail(
            "data may grow where there is room",
            found: "after 5 s idle, \(refusing()) still refuse writes that add data",
            expected: "none of \(core.map(\.id))")
    }

    /// Requires that an idle log has written its sync watermark, which records how far the log is durable.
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
