// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Rebalances a healthy, settled cluster for `--auto-rebalance`, on the directory's leader.
final class AutoRebalancer {
    private let member: MemberState
    private let calls: GroupCalls
    private let survey: CapacitySurvey
    private let onPlan: (ClusterPlan) -> Void
    /// The times in milliseconds of the next check, and before which no slots are planned.
    private var nextCheck: UInt64 = 0
    private var restsUntil: UInt64 = 0
    /// The checks in a row that have found an imbalance.
    private var unevenCount: Int = 0
    /// It doubles with each attempt, so that a load that wanders or cannot be spread causes fewer and fewer moves.
    private var rest: UInt64 = AutoRebalancer.rests.lowerBound

    private static var interval: UInt64 { 5000 }
    private static var rests: ClosedRange<UInt64> { 30_000...1_920_000 }
    /// Well above ``SlotBalancer/tolerance``, which a plan reaches.
    private static var trigger: Double { 0.2 }

    init(_ member: MemberState, _ calls: GroupCalls, onPlan: @escaping (ClusterPlan) -> Void) {
        (self.member, self.calls, self.onPlan) = (member, calls, onPlan)
        survey = CapacitySurvey(member, calls)
    }

    /// - Parameter failing: Nodes that get no replicas, because healing would take them away again.
    func review(_ map: ClusterMap, absent: Set<MemberID>, failing: Set<MemberID>) {
        guard map.isSettled, map.owners.count(of: .directory) == 0,
            member.clusterTime >= map.pausedUntil,
            !map.groups.contains(where: { $0.placement.nodes.contains(where: absent.contains) })
        else { return (nextCheck, unevenCount) = (member.now + Self.interval, 0) }
        guard member.now >= nextCheck, let table = calls.table,
            survey.refresh(map.nodes.map(\.id).filter { !absent.contains($0) })
        else { return }
        nextCheck = member.now + Self.interval
        var planner: ClusterPlanner = ClusterPlanner(map, absent: absent)
        planner.room = survey.room
        // A later plan gives each group an equal share, so a small group needs the room for that.
        let total: Double = map.groups.reduce(0) { $0 + survey.room.sizes[$1.id, default: 0] }
        for group in map.groups {
            planner.room.expect(total / Double(map.groups.count), in: group.id)
        }
        planner.balanceReplicas(skipping: failing, mayEvict: false)
        guard !planner.hasChanges else { return onPlan(planner.plan) }
        // Balancing would move the databases that an operator has left in the directory.
        guard member.now >= restsUntil, member.view.supports(.selfHealing),
            !table.mayHaveKeys(.directory)
        else { return }
        SlotUsage.gather(measuresSlots: false, table, calls) { [weak self] in
            self?.check($0.ifComplete, map, table)
        }
    }

    private func check(_ usage: SlotUsage?, _ map: ClusterMap, _ table: RoutingTable) {
        let balancer: SlotBalancer? = usage.flatMap {
            SlotBalancer($0, among: map.groups.map(\.id))
        }
        let isUneven: Bool =
            balancer.map {
                $0.imbalance(of: map.owners) > Self.trigger
                    || $0.databases.balanced(map.owners) != map.owners
            } ?? false
        unevenCount = isUneven ? unevenCount + 1 : 0
        guard unevenCount >= 3 else { return }
        if member.now > restsUntil + 2 * rest { rest = Self.rests.lowerBound }
        (unevenCount, restsUntil, rest) = (
            0, member.now + rest, min(2 * rest, Self.rests.upperBound)
        )
        SlotUsage.gather(measuresSlots: true, table, calls) { [onPlan, room = survey.room] usage in
            guard let usage = usage.ifComplete else { return }
            var planner: ClusterPlanner = ClusterPlanner(map)
            planner.room = room
            planner.balanceSlotsWithinRoom(usage)
            if !planner.plan.goal.differences(from: map.owners).isEmpty { onPlan(planner.plan) }
        }
    }
}
