// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Sends test reads to members that may be out of date: deposed leaders, their followers, and members that have just
/// started.
///
/// Clients soon leave such members, but those are where a bug in the read protocol would return stale data. Only the
/// checkers see the replies.
final class Probes: GroupPart {
    /// Schedules reads on the other members after an election, while they may not know of the new term yet.
    func probeOthers(than newest: SimulatedMember) {
        guard profile.probes else { return }
        for member in members where member !== newest && member.isServing {
            planProbes(3, of: member, within: .milliseconds(500))
        }
    }

    /// Sometimes schedules reads on the other members when a follower is the first to commit an entry.
    func probeAfterCommit(by follower: SimulatedMember) {
        guard profile.probes, world.nemesis.next(below: 16) == 0 else { return }
        for member in members where member !== follower && member.isServing {
            planProbes(1, of: member, within: Interval(nanoseconds: 20_000))
        }
    }

    /// Schedules reads on a restarted member, which may still get replies to the requests of its
    /// previous incarnation.
    func probe(newLife member: SimulatedMember) {
        guard profile.probes else { return }
        planProbes(world.nemesis.next(below: 8), of: member, within: .milliseconds(1500))
    }

    private func planProbes(_ count: UInt64, of member: SimulatedMember, within time: Interval) {
        guard group.clients.haveStarted else { return }
        for _ in 0..<count {
            let delay = Interval(nanoseconds: world.nemesis.next(below: time.nanoseconds))
            group.schedule(.probe(member: member.position, life: member.life), at: now + delay)
        }
    }

    func probe(_ member: SimulatedMember) {
        guard !world.isSettling, member.isServing, let term = member.standing?.term else { return }
        if let newest = group.leader?.standing?.term, term < newest { mark(.probedOutOfDate) }
        scheduler.events += 1
        _ = group.requests.read(.linearizable, on: member, for: .probe)
    }
}
