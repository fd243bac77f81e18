// SPDX-License-Identifier: Apache-2.0

import Raft

/// Makes one host slow without stopping it, and requires that the healthy majority of each of its groups serves.
struct SickHostDrill {
    enum Sickness: CaseIterable {
        case dropsLongMessages, throttledLinks, slowApplying
    }

    let world: World

    private var timeout: Interval { world.profile.options.core.electionTimeoutMinimum }

    func run(_ random: inout SplitMix64) {
        let all: [Sickness] = world.network.profile.isOrdered ? Sickness.allCases : [.slowApplying]
        // The victim is the leader, except that one time in four it is any serving member.
        guard let group = random.pick(world.groups.filter { $0.leader != nil }),
            let sickness = random.pick(all),
            let victim = random.below(4) == 0
                ? random.pick(group.members.filter(\.isServing)) : group.leader
        else { return }
        run(sickness, on: victim.host)
    }

    func run(_ sickness: Sickness, on host: SimulatedHost) {
        let groups: [SimulatedGroup] = world.groups.filter {
            $0.leader != nil && $0.checks.logs.decides(healthy(in: $0, without: host).map(\.id))
        }
        guard !groups.isEmpty else { return }
        // Use the default control queue size. A tiny queue would be a fault of every member, because it drops each
        // health report that follows a heartbeat.
        let queueBytes: Int = exchange(
            &world.network.profile.controlQueueBytes, with: NetworkProfile().controlQueueBytes)
        defer { world.network.profile.controlQueueBytes = queueBytes }
        let end: MonotonicTime = world.primary.now + timeout * 24
        world.scheduler.log("host \(host.id) falls sick: \(sickness)")
        switch sickness {
        case .dropsLongMessages:
            restrictLinks(of: host, LinkBottleneck(kind: .size(limit: 1400), until: end))
        case .throttledLinks:
            restrictLinks(of: host, LinkBottleneck(kind: .rate(bytesPerSecond: 3000), until: end))
        case .slowApplying: host.applyDelay = timeout * 4
        }
        for _ in 0..<16 {
            for group in groups { _ = appendEntry(to: group) }
            world.scheduler.run(for: timeout)
        }
        let goals: [LogIndex?] = groups.map(appendEntry)
        world.scheduler.run(for: timeout * 3)
        for (group, goal) in zip(groups, goals) where !world.scheduler.isOver {
            check(group, goal, sickness, host)
        }
        host.applyDelay = nil
        world.scheduler.run(for: end - world.primary.now)
        restrictLinks(of: host, nil)
    }

    private func check(
        _ group: SimulatedGroup, _ goal: LogIndex?, _ sickness: Sickness, _ host: SimulatedHost
    ) {
        let applied: [LogIndex] = healthy(in: group, without: host).compactMap {
            $0.replica?.glance().applied
        }
        if let goal, group.leader?.host !== host, applied.allSatisfy({ $0 >= goal }) { return }
        group.fail(
            "a healthy majority serves beside a sick member",
            found:
                "with \(sickness) on host \(host.id), host \(group.leader?.host.id.description ?? "-") leads, and the others have applied \(applied)",
            expected:
                "a healthy leader, and entry \(goal?.description ?? "-") applied, within 19 election timeouts"
        )
    }

    private func healthy(in group: SimulatedGroup, without host: SimulatedHost) -> [SimulatedMember]
    {
        group.members.filter { $0.host !== host && $0.isServing && group.isMember($0) }
    }

    /// Appends a tick with 2,000 bytes of padding, which simulates a write for any state machine.
    /// - Returns: The end of the leader's log; nil if there is no leader.
    private func appendEntry(to group: SimulatedGroup) -> LogIndex? {
        guard let leader = group.leader, leader.isServing else { return nil }
        if leader.replica?.core.mayAppend == true {
            leader.replica?.append(
                .tick, commands: [ArraySlice(repeating: 0, count: 2000)],
                at: leader.moment(group.now))
            group.loops.wake(leader)
        }
        return leader.replica?.glance().log.lastIndex
    }

    private func restrictLinks(of host: SimulatedHost, _ bottleneck: LinkBottleneck?) {
        for other in world.hosts where other !== host {
            world.network.links[world.network.link(host.position, other.position)].bottleneck =
                bottleneck
            world.network.links[world.network.link(other.position, host.position)].bottleneck =
                bottleneck
        }
    }
}

extension SimulatedCluster where Machine: ~Copyable {
    /// Tests a healed, idle cluster against an impostor with a member's identity, and then against one slow host.
    package func runHostDrills() {
        var random: SplitMix64 = SplitMix64(seed: seed).split("sick host")
        demandRecovery()
        IdentityDrills(group: world.primary).startClone(&random)
        SickHostDrill(world: world).run(&random)
    }

    /// Requires that no healed member counts as degraded once its probation has ended. Until then it would not become leader.
    func demandRecovery() {
        func degraded() -> [MemberID] {
            world.groups.flatMap(\.members).filter { member in
                let broken: [MemberID] = member.group.members.filter { $0.primary.breakage != nil }
                    .map(\.id)
                let known: [DegradedMember] = member.replica?.groupHealth().degradedMembers ?? []
                return member.isServing && !broken.contains(member.id)
                    && known.contains { !broken.contains($0.member) }
            }.map(\.id)
        }
        for _ in 0..<400 where failure == nil {
            if degraded().isEmpty { return }
            run(for: group.profile.options.core.electionTimeoutMinimum)
        }
        guard failure == nil else { return }
        group.fail(
            "a healed member stops being degraded",
            found: "\(degraded()) know of a degraded member: \(states)", expected: "none")
    }
}
