// SPDX-License-Identifier: Apache-2.0

import Raft

/// Drills in which all members stop, and something is wrong when they start again.
struct RestartDrills {
    let drill: Drill
    private var group: SimulatedGroup { drill.group }

    /// Restarts all members after a simulated outage of five hours. One has a wall clock that is
    /// wrong by a day, and another starts last.
    func bootWithWrongClock() {
        let members: [SimulatedMember] = drill.healthy
        guard let leader = drill.leader,
            let time = leader.replica?.currentClusterTime(at: leader.moment(group.now)),
            let victim = drill.random.pick(members.filter(drill.isDispensable)),
            let late = drill.random.pick(members.filter { $0 !== victim }),
            !group.profile.options.isClockJumpLimitExplicit
        else { return }
        for member in members {
            group.supervisor.crash(member, .kill)
            member.host.clock.wallOffset +=
                time.milliseconds + 5 * 3_600_000 - member.moment(group.now).wall.milliseconds
        }
        victim.host.clock.wallOffset += (drill.flip() ? 1 : -1) * 86_400_000
        for member in members where member !== late { group.supervisor.start(member) }
        drill.wait(.seconds(2)) { group.leader != nil }
        group.supervisor.start(late)
        drill.converge("a cluster starts although one clock is wrong")
        func offset() -> Int64 {
            let shown: ClusterTime? = group.leader.flatMap {
                $0.replica?.currentClusterTime(at: $0.moment(group.now))
            }
            return (shown ?? .zero).milliseconds - late.moment(group.now).wall.milliseconds
        }
        if !drill.wait(until: { offset() > -10_000 }), let leader = drill.leader {
            // Correct cluster time as an operator would. The leader does not move it forward by itself if a timer,
            // session or idempotency token would expire at once.
            leader.replica?.correctClock(at: leader.moment(group.now))
            group.loops.wake(leader)
        }
        guard group.failure == nil, abs(offset()) > 10_000 else { return }
        group.fail(
            "cluster time follows a majority of the wall clocks",
            found: "it is \(offset()) ms ahead", expected: "at most 10 s either way")
    }

    /// The logs of all members but one are damaged, so that there is no leader to repair them.
    func damageMajority() {
        let members: [SimulatedMember] = drill.healthy
        guard drill.leader != nil, members.allSatisfy({ $0.trouble.loss == nil }),
            let intact = drill.random.pick(members)
        else { return }
        // Wait until each idle log has written its sync watermark, which marks its end as durable.
        group.scheduler.run(for: .milliseconds(200))
        for member in members {
            group.supervisor.crash(member, .kill)
            if member !== intact { drill.damage(member, .rot, .log) }
            member.disk.dropCaches()
        }
        for member in members { group.supervisor.start(member) }
        group.scheduler.run(for: .seconds(1))
        // Require a repair only if the members that are still healthy are a quorum. The others have refused to start,
        // because the end of their log is damaged.
        guard group.checks.logs.decides(drill.healthy.map(\.id)) else { return }
        drill.converge("damaged logs are repaired without a leader")
    }
}
