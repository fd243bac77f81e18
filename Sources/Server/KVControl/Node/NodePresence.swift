// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Decides whether this node is fit for clients.
struct NodePresence {
    /// The groups whose local replicas have yet to catch up and build their indexes after the start. Later replicas do not count.
    private(set) var startingGroups: [GroupNumber] = []
    /// True once the process is shutting down.
    var isStopping: Bool = false

    private var hasStarted: Bool = false
    /// Since when each starting replica has had its files loaded but no leader, in milliseconds. Only looked up.
    private var leaderlessSince: [GroupNumber: UInt64] = [:]

    /// Far longer than an election.
    private static var leaderTimeout: UInt64 { 10_000 }

    /// - Returns: True if clients should not be sent to this node.
    mutating func review(
        _ map: ClusterMap, _ backEnd: BackEnd, _ switchboard: Switchboard, _ health: NodeHealth
    ) -> Bool {
        if !hasStarted {
            let reports: [GroupReport] = switchboard.reports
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
                if report?.isServing == true { return report?.indexes.isRestoring == true }
                return group.replica(on: switchboard.node)?.state == .created
                    && report?.status?.halt?.resolution.needsIntervention != true
                    && now < leaderlessSince[group.id, default: now] + Self.leaderTimeout
                    && group.hasMajority(without: down)
            }.map(\.id)
            hasStarted = backEnd.hasCaughtUp && startingGroups.isEmpty
        }
        return !hasStarted || isStopping || backEnd.view.diversion != nil
    }
}
