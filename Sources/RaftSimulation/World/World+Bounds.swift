// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Nothing grows without end: queues, logs, and what members say to each other.
extension World {
    /// A member's core is sound after a turn, and what waits in it is within its limits.
    func judgeBounds(of member: SimulatedMember, _ glance: Replica.Glance) {
        if let violation = member.replica?.glanceAtInvariants() {
            fail(
                "what a member's core knows fits together", found: "\(member.id): \(violation)",
                expected: "all invariants of the core hold")
        }
        guard let queues = member.replica?.glanceAtQueues() else { return }
        let limits = profile.options.core
        bound("reads", queues.reads, limits.waitingReads, member)
        // One more may tell that it is given up.
        bound("parts of a snapshot", queues.snapshotParts, 5, member)
        for place in glance.progress.indices {
            bound("appends", glance.progress[place].inflightCount, limits.inflightMessages, member)
        }
    }

    private func bound(
        _ what: StaticString, _ count: Int, _ limit: Int, _ member: SimulatedMember
    ) {
        guard count > limit else { return }
        fail(
            "every queue is within its bound",
            found: "\(count) \(what) are queued on member \(member.id)",
            expected: "at most \(limit)")
    }

    /// A member has taken a snapshot: its log is kept for those who are behind, but not for ever.
    func judgeCompaction(of member: SimulatedMember, through index: LogIndex, _ byteCount: Int) {
        member.snapshotBytes = byteCount
        // One of the same entry takes the other's place, and lets go of nothing.
        guard index != member.snapshots.last else { return }
        member.snapshots.append(index)
        // Manifests are frequent, so the log waits for a follower until it is as long as their content.
        let count = 8 + member.largestContentBytes / max(1, profile.options.snapshotLogBytes)
        guard let old = member.snapshots.dropLast(count).last,
            member.replica?.glanceAtSegments(before: old) == true
        else { return }
        fail(
            "the log that snapshots stand for goes",
            found: "\(member.id) has segments before \(old), \(count) snapshots after that one",
            expected: "none")
    }
}

extension SimulatedCluster where Machine: ~Copyable {
    /// At rest no log is much longer than the state, unless a snapshot has failed.
    func demandSnapshots(of core: [SimulatedMember]) {
        let least = world.profile.options.snapshotLogBytes
        func overgrown() -> [MemberID] {
            core.filter { member in
                guard !member.hadDiskTrouble, let state = member.snapshotBytes else { return false }
                return member.replica?.logBytes ?? 0 > 10 * max(least, state, member.manifestBytes)
            }.map(\.id)
        }
        guard failure == nil, !run(within: .seconds(10), until: { overgrown().isEmpty }),
            failure == nil
        else { return }
        world.fail(
            "a log that has outgrown the state brings a snapshot",
            found:
                "after 10 s idle, the logs of \(overgrown()) are ten times the size of the state",
            expected: "a snapshot")
    }

    /// Among members that are well, a heartbeat or an entry costs a few messages for each follower: nothing is said in circles.
    func demandEconomy(of core: [SimulatedMember]) {
        guard failure == nil else { return }
        func sent() -> Int { core.reduce(0) { $0 + $1.sentFrames } }
        let (frames, committed) = (sent(), world.logs.lastCommitted)
        let heartbeats = 10
        run(for: world.profile.options.core.heartbeatInterval * UInt64(heartbeats))
        let entries = world.logs.lastCommitted - committed
        let limit = 8 * world.members.count * (heartbeats + entries)
        guard failure == nil, sent() - frames > limit else { return }
        world.fail(
            "members that are well say little",
            found:
                "\(sent() - frames) messages for \(heartbeats) heartbeats and \(entries) entries",
            expected: "at most \(limit)")
    }
}
