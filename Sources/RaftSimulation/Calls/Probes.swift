// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Reads from members that may be out of date: deposed leaders, their followers, and members that have just started.
///
/// Clients soon leave such members, but a broken read rule shows there. Only the checkers see the replies.
final class Probes: GroupPart {
    /// A member leads a new term: for a while others may not have heard of it.
    func probeOthers(than newest: SimulatedMember) {
        guard profile.probes else { return }
        for member in members where member !== newest && member.isServing {
            planProbes(3, of: member, within: .milliseconds(500))
        }
    }

    /// A follower has committed an entry, and no other member knows of that yet.
    func probeAfterCommit(by follower: SimulatedMember) {
        guard profile.probes, world.nemesis.next(below: 16) == 0 else { return }
        for member in members where member !== follower && member.isServing {
            planProbes(1, of: member, within: Interval(nanoseconds: 20_000))
        }
    }

    /// A member has come up, and remembers nothing of what it asked in its last life.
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
