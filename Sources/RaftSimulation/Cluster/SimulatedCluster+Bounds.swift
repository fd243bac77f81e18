// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension SimulatedCluster where Machine: ~Copyable {
    /// Requires that no log of an idle cluster is much larger than the state, unless a snapshot has failed.
    func demandSnapshots(of core: [SimulatedMember]) {
        let least = group.profile.options.snapshotLogBytes
        func overgrown() -> [MemberID] {
            core.filter { member in
                guard !member.hadDiskTrouble, let state = member.snapshotBytes else { return false }
                return member.replica?.logBytes ?? 0 > 10 * max(least, state, member.manifestBytes)
            }.map(\.id)
        }
        guard timesOut(after: .seconds(10), awaiting: { overgrown().isEmpty }) else { return }
        group.fail(
            "a log that has outgrown the state brings a snapshot",
            found:
                "after 10 s idle, the logs of \(overgrown()) are ten times the size of the state",
            expected: "a snapshot")
    }

    /// Requires that a heartbeat or an entry costs only a few messages per follower in a healthy cluster.
    ///
    /// This detects messages that trigger each other in a loop.
    func demandEconomy(of core: [SimulatedMember]) {
        guard failure == nil else { return }
        func sent() -> Int { core.reduce(0) { $0 + $1.sentFrames } }
        let (frames, committed) = (sent(), group.checks.logs.lastCommitted)
        let heartbeats = 10
        run(for: group.profile.options.core.heartbeatInterval * UInt64(heartbeats))
        let entries = group.checks.logs.lastCommitted - committed
        let limit = 8 * group.members.count * (heartbeats + entries)
        guard failure == nil, sent() - frames > limit else { return }
        group.fail(
            "members that are well say little",
            found:
                "\(sent() - frames) messages for \(heartbeats) heartbeats and \(entries) entries",
            expected: "at most \(limit)")
    }
}
