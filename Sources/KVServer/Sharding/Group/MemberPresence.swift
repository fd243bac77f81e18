// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Decides which members of a data group have memory limits in the log that are current.
///
/// A member that returns still has the limit from before its absence, until it has logged a new one.
struct MemberPresence {
    /// When each member was last seen absent, in milliseconds. Only looked up.
    private var lastAbsence: [MemberID: UInt64] = [:]

    /// Long enough for a second attempt to log a limit.
    private static var graceMilliseconds: UInt64 { 2000 }

    /// Whether the leader withdraws a follower's limits, because that follower cannot keep them current.
    static func isAbsent(_ follower: FollowerStatus, downAfter: Interval) -> Bool {
        follower.silence > downAfter || follower.isSentSnapshot
    }

    /// Whether a member may be unable to log a new limit, even if its node is up.
    static func mayBeCutOff(
        _ member: MemberID, in status: NodeStatus, replicas: [ClusterMap.Replica]
    ) -> Bool {
        status.leader == nil
            || status.followers.contains { $0.member == member && $0.matchIndex == .zero }
            || replicas.contains { $0.member == member && $0.state == .lost }
    }

    /// - Parameters:
    ///   - members: The members of the group.
    ///   - unheard: The followers that have not acknowledged this leader. Their replicas may have stopped long ago.
    ///   - now: The time in milliseconds.
    ///   - isPresent: False if a member's node is down, or its limit is probably out of date.
    /// - Returns: The members whose limits count.
    mutating func review(
        _ members: [MemberID], unheard: [MemberID], at now: UInt64, isPresent: (MemberID) -> Bool
    ) -> [MemberID] {
        var recent: [MemberID: UInt64] = [:]
        for member in members {
            guard let time = isPresent(member) ? lastAbsence[member] : now else { continue }
            if now < time + Self.graceMilliseconds { recent[member] = time }
        }
        lastAbsence = recent
        return members.filter { recent[$0] == nil && !unheard.contains($0) }
    }
}
