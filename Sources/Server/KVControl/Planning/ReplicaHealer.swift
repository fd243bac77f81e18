// SPDX-License-Identifier: Apache-2.0

internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Plans other nodes for the replicas of nodes that are dead or removed, or that cannot store them.
struct ReplicaHealer {
    private struct Place: Hashable {
        let group: GroupNumber
        let node: MemberID
    }

    /// nil if nodes never count as dead.
    private let replaceAfter: Interval?
    private let survey: CapacitySurvey
    /// Since when each planned replica has had no working directory, in milliseconds. Only looked up.
    private var missingSince: [Place: UInt64] = [:]
    /// The nodes that have failed to store a replica since they were last absent. Only looked up.
    private(set) var failingNodes: Set<MemberID> = []

    /// The most replicas that healing lets one node copy at a time.
    static var rebuildsPerNode: Int { 2 }
    /// A node that works creates a directory within this time, even if it has to try again.
    private static var creationMilliseconds: UInt64 { 10_000 }

    init(replaceAfter: Interval?, _ survey: CapacitySurvey) {
        (self.replaceAfter, self.survey) = (replaceAfter, survey)
    }

    /// - Parameter mayCreateGroups: False on a standby.
    /// - Returns: The new plan; nil if nothing has to change.
    mutating func review(
        _ map: ClusterMap, _ health: NodeHealth, at now: UInt64, mayCreateGroups: Bool = true
    ) -> ClusterPlan? {
        failingNodes.subtract(health.absent)
        var planner: ClusterPlanner = ClusterPlanner(map, absent: health.absent)
        for succession in health.successions where map.node(succession.new) != nil {
            for group in map.groups {
                planner.replace(succession.old, by: succession.new, in: group.id)
            }
            // The old node's replicas have already been rebuilt elsewhere.
            if !planner.hasChanges, map.isSettled { planner.balanceReplicas(mayEvict: true) }
        }
        guard !planner.hasChanges else { return planner.plan }
        guard health.successions.allSatisfy({ map.node($0.new) != nil }) else { return nil }
        let present: [MemberID] = map.nodes.map(\.id).filter { !health.absent.contains($0) }
        if planner.needsRepair, survey.refresh(present) {
            planner.room = survey.room.expectingMoves(of: map)
            guard !planner.repair() else { return planner.plan }
        }

        let dead: [MemberID] = replaceAfter.map(health.unreachable) ?? []
        let gone: Set<MemberID> = health.absent.subtracting(map.nodes.map(\.id)).union(dead)
        for group in map.groups
        where mayCreateGroups && !group.placement.isRetiring && group.cannotStart(without: gone)
            && survey.refresh(present)
        {
            planner.room = survey.room.expectingMoves(of: map)
            planner.recreate(group.id, without: gone)
        }
        var rebuilds: [MemberID] = map.groups.filter { $0.hasMajority(without: health.absent) }
            .flatMap(\.copyingNodes)
        for place in failedPlaces(map, dead: dead, absent: health.absent, at: now)
        where survey.refresh(present) {
            planner.room = survey.room.expectingMoves(of: map)
            guard let new = planner.replacement(for: place.node, in: place.group),
                rebuilds.count(where: { $0 == new }) < Self.rebuildsPerNode
            else { continue }
            planner.replace(place.node, by: new, in: place.group)
            rebuilds.append(new)
            if !health.absent.contains(place.node) { failingNodes.insert(place.node) }
        }
        return planner.hasChanges ? planner.plan : nil
    }

    /// A group without a majority keeps all of its nodes, because it needs them back.
    private mutating func failedPlaces(
        _ map: ClusterMap, dead: [MemberID], absent: Set<MemberID>, at now: UInt64
    ) -> [Place] {
        guard let replaceAfter else { return [] }
        let limit: UInt64 = max(Self.creationMilliseconds, replaceAfter.nanoseconds / 1_000_000)
        var (failed, missing): ([Place], [Place: UInt64]) = ([], [:])
        for group in map.groups where group.hasMajority(without: absent) {
            for node in group.placement.nodes {
                let place: Place = Place(group: group.id, node: node)
                let state: ClusterMap.Replica.State? = group.replica(on: node)?.state
                // The timer runs on while one new directory after another fails before its member votes.
                let isRetrying: Bool =
                    missingSince[place] != nil && group.replica(on: node)?.isKnownVoter != true
                let isMissing: Bool = state == .planned || state == .lost
                if isMissing || isRetrying { missing[place] = missingSince[place] ?? now }
                if dead.contains(node) || isMissing && now - missing[place, default: now] >= limit {
                    failed.append(place)
                }
            }
        }
        missingSince = missing
        return failed
    }
}

extension ClusterMap.Group {
    /// The planned nodes whose replicas have yet to catch up.
    fileprivate var copyingNodes: [MemberID] {
        isSettled ? [] : placement.nodes.filter { replica(on: $0)?.isKnownVoter != true }
    }
}
