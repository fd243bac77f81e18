// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Decides whether this node is fit for clients, and keeps its front ends' users current without the directory.
struct NodePresence {
    /// The groups whose local replicas have yet to catch up after the start. Later replicas do not count.
    private(set) var startingGroups: [GroupNumber] = []
    /// True once the process is shutting down.
    var isStopping: Bool = false

    private var hasStarted: Bool = false
    /// Since when each starting replica has had its files loaded but no leader, in milliseconds. Only looked up.
    private var leaderlessSince: [GroupNumber: UInt64] = [:]
    /// Newer users that a local replica has reported, and when in milliseconds.
    private var newerUsers: (table: UserTable, version: UInt64, era: UInt64, since: UInt64)?

    /// A directory with a majority delivers the same users sooner.
    private static var userDelay: UInt64 { 300 }
    /// Far longer than an election.
    private static var leaderTimeout: UInt64 { 10_000 }

    /// - Returns: True if clients should not be sent to this node.
    mutating func review(
        _ map: ClusterMap, _ backEnd: BackEnd, _ switchboard: Switchboard, _ health: NodeHealth
    ) -> Bool {
        let reports: [GroupReport] = switchboard.reports
        adoptUsers(from: reports, backEnd.member)
        if !hasStarted {
            let down: Set<MemberID> = Set(health.unreachable())
            let now: UInt64 = backEnd.member.now
            for report in reports {
                let isWaiting: Bool = report.status?.isLoading == false && report.leader == nil
                leaderlessSince[report.group] =
                    isWaiting ? leaderlessSince[report.group] ?? now : nil
            }
            // A group that waits for an operator must not keep the node from serving the other groups.
            startingGroups = map.groups.filter { group in
                let report: GroupReport? = reports.first { $0.group == group.id }
                return group.replica(on: switchboard.node)?.state == .created
                    && report?.isServing != true
                    && report?.status?.halt?.resolution.needsIntervention != true
                    && now < leaderlessSince[group.id, default: now] + Self.leaderTimeout
                    && group.hasMajority(without: down)
            }.map(\.id)
            hasStarted = backEnd.hasCaughtUp && startingGroups.isEmpty
        }
        return !hasStarted || isStopping || backEnd.view.diversion != nil
    }

    /// The groups refuse requests that older users have authorized.
    private mutating func adoptUsers(from reports: [GroupReport], _ member: MemberState) {
        // A replica of a standby, or one in an earlier era, may still have the users of a discarded history.
        guard !member.isStandby else { return newerUsers = nil }
        if let (table, version, era, since) = newerUsers, version > member.view.usersVersion,
            era >= member.usersEra
        {
            guard member.now >= since + Self.userDelay else { return }
            member.changeView { ($0.users, $0.usersVersion) = (table, version) }
        }
        newerUsers = reports.map(\.users).filter { $0.era >= member.usersEra }
            .max { $0.version < $1.version }.map {
                ($0.table, $0.version, $0.era, member.now)
            }
    }
}
