// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// What a standby needs to place its own groups. The names are part of the log format.
package struct StandbySettings: Codable, Equatable, Sendable {
    /// See ``ClusterMap/cluster``.
    package var cluster: UInt64?
    package var replicaCount: Int = 1

    package init() {}
}

/// Owns the cluster map of a standby, which places the source's groups and slots on the standby's own nodes.
///
/// The names of the properties are part of the snapshot format.
final class StandbyDirectory: Codable {
    private let settings: StandbySettings
    /// The standby's nodes and replicas. The slot owners in it may be stale, and are copied from the source on each
    /// use.
    private var own: ClusterMap?

    init(_ settings: StandbySettings, map: ClusterMap?) { (self.settings, own) = (settings, map) }

    func map(following source: ClusterMap) -> ClusterMap {
        var map: ClusterMap =
            own ?? ClusterMap(replicaCount: settings.replicaCount, initialGroupCount: 0)
        map.cluster = map.cluster ?? settings.cluster
        (map.owners, map.goal, map.moves, map.lastMove) = (
            source.owners, source.goal, source.moves, source.lastMove
        )
        (map.plannedSlotCount, map.repairCount) = (source.plannedSlotCount, source.repairCount)
        // Keep groups numbered above the source's last one: a copy may need them, and a group number is never reused.
        map.groups.removeAll { $0.id <= source.lastGroup && source.group($0.id) == nil }
        Self.add(source.groups.map(\.id), to: &map)
        for (index, group) in map.groups.enumerated() {
            map.groups[index].placement.isRetiring =
                source.group(group.id)?.placement.isRetiring ?? false
        }
        return map
    }

    /// - Returns: nil if only a primary can make the change.
    func apply(
        _ change: DirectoryChange, at now: Int64, in version: MachineVersion,
        to store: inout KVStore
    ) -> KVReply? {
        if case .prepareCopy(let groups) = change {
            // The store is at the machine version of the source's last entry, which a snapshot does not record.
            // So use the version of the standby's own entry for this change.
            let ofSource: MachineVersion = store.version
            if version >= StoreFeature.groupVersions.version { store.clock.version = version }
            defer { store.clock.version = ofSource }
            return prepareCopy(of: groups, in: &store)
        }
        guard let sharding = store.sharding, var map = sharding.map.map(map(following:)),
            Self.isLocal(change)
        else {
            return nil
        }
        if case .plan(let plan) = change,
            plan.goal != map.goal
                || plan.placements.map(\.isRetiring) != map.groups.map(\.placement.isRetiring)
        {
            return .error(.outdatedStep)
        }
        guard map.apply(change, at: now, in: version) else { return .error(.outdatedStep) }
        own = map
        sharding.mapChanges += 1
        return .ok
    }

    func promotedMap(from source: ClusterMap, keeping groups: [GroupNumber]?) -> ClusterMap {
        var map: ClusterMap = map(following: source)
        map.groups.removeAll { source.group($0.id) == nil || groups?.contains($0.id) == false }
        for (slots, owner, target) in map.owners.differences(from: map.goal)
        where map.group(target) == nil {
            map.goal.assign(slots, to: owner)
        }
        map.initialGroupCount =
            map.groups.isEmpty ? max(source.initialGroupCount, source.groups.count) : 0
        (map.lastGroup, map.pausedUntil) = (max(map.lastGroup, source.lastGroup), 0)
        map.planNumber += 2
        return map
    }

    /// Creates the groups that a new copy needs. An unsharded old copy becomes a directory that owns all slots.
    private func prepareCopy(of groups: [GroupNumber], in store: inout KVStore) -> KVReply {
        if store.sharding == nil {
            do throws(KVError) {
                var (work, steps): (any StoreWork, Int) = (
                    try ShardCommands.apply(
                        .enable(groups: max(1, groups.count), replicas: 1), to: &store), .max
                )
                _ = work.proceed(&steps, on: &store)
            } catch {
                return .error(error)
            }
        }
        guard var map = store.sourceMap.map(map(following:)) else { return .error(.outdatedStep) }
        Self.add(groups, to: &map)
        own = map
        store.sharding?.mapChanges += 1
        return .ok
    }

    /// Adds groups without nodes. The next plan places them, as after a restore.
    private static func add(_ groups: [GroupNumber], to map: inout ClusterMap) {
        for id in groups
        where id > map.lastGroup && id != .elsewhere && map.groups.count < ClusterMap.maximumGroups
        {
            map.groups.append(
                ClusterMap.Group(ClusterMap.Placement(group: id, nodes: []), isRestored: false))
            map.lastGroup = id
        }
        map.initialGroupCount = map.groups.count { $0.initialNodes.isEmpty }
    }

    private static func isLocal(_ change: DirectoryChange) -> Bool {
        switch change {
        case .restore, .node, .nodeRemoved, .plan, .replicaAdded, .replicaState, .replicaRemoved,
            .leader, .replicaVotes, .replicaCreated,
            .nodeOwedVote, .nodeOffline, .prepareCopy:
            true
        case .enable, .groupRemoved, .startMove, .finishMove, .pause, .pauseFor, .repair: false
        }
    }
}
