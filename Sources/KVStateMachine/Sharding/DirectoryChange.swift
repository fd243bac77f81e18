// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A command of the directory's log, which changes the ``ClusterMap``. The names are part of the log format.
///
/// Any node may propose one from a stale map, and more than once. A change that no longer applies is refused.
package enum DirectoryChange: Codable, Equatable, Sendable {
    /// Turns an unsharded cluster into a sharded one, whose slots all belong to the directory at first.
    case enable(groups: Int, replicas: Int, cluster: UInt64? = nil)
    /// Adopts the map of a backup: it keeps the groups, slots and moves, and forgets the nodes and replicas.
    case restore(cluster: UInt64)
    case node(MemberID, zone: String)
    case nodeRemoved(MemberID)
    case plan(ClusterPlan)
    /// A group's leader has added a member.
    case replicaAdded(group: GroupNumber, ClusterMap.Replica)
    case replicaState(group: GroupNumber, member: MemberID, ClusterMap.Replica.State)
    /// A group has committed the removal of a member.
    case replicaRemoved(group: GroupNumber, member: MemberID)
    case leader(group: GroupNumber, node: MemberID, term: UInt64)
    case groupRemoved(GroupNumber)
    case startMove(SlotRange)
    /// The source's log has decided a move, and after a release the target owns the slots.
    case finishMove(id: UInt32, MoveOutcome)
    /// No move starts before this cluster time.
    case pause(until: Int64)
    /// The leader of a term reports that a member votes. A leaving or lost member that is running counts again.
    case replicaVotes(group: GroupNumber, member: MemberID, term: UInt64, plan: UInt64)
    case nodeOffline(MemberID, Bool)
    case repair(RepairPlan)
    /// For a standby: creates the groups into which it is about to copy those of its primary.
    case prepareCopy([GroupNumber])
    /// Pauses moves for a duration that counts from the time of this log entry.
    ///
    /// An absolute time would be unreliable. A node's estimate of cluster time can be far ahead, after it has followed
    /// a leader with a wrong clock whose entries were never committed.
    case pauseFor(milliseconds: UInt32)
    case nodeOwedVote(MemberID, Bool)
    /// A planned replica has a data directory, with this ``ClusterMap/Replica/tag``.
    case replicaCreated(group: GroupNumber, member: MemberID, tag: UInt64)

    /// The first machine version that has the change.
    var version: MachineVersion {
        switch self {
        case .enable, .restore, .node, .nodeRemoved, .plan, .replicaAdded, .replicaState,
            .replicaRemoved, .leader, .groupRemoved, .startMove, .finishMove, .pause:
            StoreFeature.sharding.version
        case .replicaVotes, .nodeOffline, .repair: StoreFeature.selfHealing.version
        case .prepareCopy: StoreFeature.regions.version
        case .nodeOwedVote: StoreFeature.shardedGuarantees.version
        case .pauseFor: StoreFeature.release4Commands.version
        case .replicaCreated: StoreFeature.replicaTags.version
        }
    }
}

/// How a move has ended.
package enum MoveOutcome: Codable, Equatable, Sendable {
    case moved(SlotRange)
    /// The source keeps the slots. Those that it had frozen have a new epoch.
    case aborted(thawed: SlotRange?)
}

/// Where all groups and slots should be.
package struct ClusterPlan: Codable, Equatable, Sendable {
    /// The ``ClusterMap/planNumber`` that it was made from.
    package let replaces: UInt64
    /// One for each group, sorted. Numbers above ``ClusterMap/lastGroup`` create groups.
    package var placements: [ClusterMap.Placement]
    package var goal: SlotOwners
    package var drainingNodes: [MemberID]
    package var replicaCount: Int

    /// The current plan.
    package init(of map: ClusterMap) {
        replaces = map.planNumber
        placements = map.groups.map(\.placement)
        goal = map.goal
        drainingNodes = map.nodes.filter(\.isDraining).map(\.id)
        replicaCount = map.replicaCount
    }
}

extension ClusterMap {
    /// Applies a change. The groups that it creates start at this cluster time, and in this version.
    mutating func apply(_ change: DirectoryChange, at now: Int64, in version: MachineVersion)
        -> Bool
    {
        if case .pauseFor(let time) = change { return apply(.pause(until: now &+ Int64(time))) }
        let last: GroupNumber = lastGroup
        guard apply(change) else { return false }
        let isPlan: Bool = if case .plan = change { true } else { false }
        guard isPlan || lastGroup > last else { return true }
        for index in groups.indices where groups[index].createdAt == 0 {
            groups[index].createdAt = now
            if version >= StoreFeature.groupVersions.version {
                groups[index].createdIn = version.rawValue
            }
        }
        return true
    }

    /// - Returns: False if the change does not apply. The map is then unchanged.
    package mutating func apply(_ change: DirectoryChange) -> Bool {
        switch change {
        case .enable, .prepareCopy, .pauseFor: return false
        case .restore(let id): return restore(in: id)
        case .node(let id, let zone):
            var node: Node = node(id) ?? Node(id: id, zone: zone)
            node.zone = zone
            nodes = (nodes.filter { $0.id != id } + [node]).sorted { $0.id < $1.id }
        case .nodeRemoved(let id): nodes.removeAll { $0.id == id }
        case .plan(let plan): return adopt(plan)
        case .replicaAdded(let group, let replica): return self.change(group) { $0.add(replica) }
        case .replicaState(let group, let member, let state):
            return self.change(group) { $0.advance(member, to: state) }
        case .replicaCreated(let group, let member, let tag):
            return self.change(group) { $0.advance(member, to: .created, tag: tag) }
        case .replicaRemoved(let group, let member):
            return self.change(group) {
                $0.replicas.removeAll { $0.member == member }
                return true
            }
        case .leader(let group, let node, let term):
            return self.change(group) {
                guard term > $0.term else { return false }
                ($0.leader, $0.term, $0.repair) = (node, term, nil)
                return true
            }
        case .groupRemoved(let id):
            guard canRemove(id) else { return false }
            groups.removeAll { $0.id == id }
            planNumber += 1
        case .startMove(let slots): return startMove(slots)
        case .finishMove(let id, let outcome): return finishMove(id, outcome)
        case .pause(let time): pausedUntil = time
        case .replicaVotes(let group, let member, let term, let plan):
            return plan == planNumber
                && self.change(group) { term >= $0.term && $0.confirm(member) }
        case .nodeOffline(let id, let isOffline):
            guard let index = nodes.firstIndex(where: { $0.id == id }) else { return false }
            nodes[index].isOffline = isOffline ? true : nil
        case .nodeOwedVote(let id, let isOwed):
            guard let index = nodes.firstIndex(where: { $0.id == id }) else { return false }
            nodes[index].isOwedVote = isOwed ? true : nil
        case .repair(let plan): return plan.apply(to: &self)
        }
        return true
    }

    /// True if a retiring group has handed over all of its slots.
    package func canRemove(_ id: GroupNumber) -> Bool {
        group(id)?.placement.isRetiring == true && !owners.includes(id) && !goal.includes(id)
            && move(involving: id) == nil
    }

    private mutating func change(_ id: GroupNumber, _ body: (inout Group) -> Bool) -> Bool {
        guard let index = groups.firstIndex(where: { $0.id == id }) else { return false }
        return body(&groups[index])
    }

    private mutating func restore(in id: UInt64) -> Bool {
        guard cluster != id else { return false }
        let restored: [GroupNumber] = groupsWithData.map(\.id)
        groups = groups.map { old in
            var placement: Placement = old.placement
            placement.nodes = []
            return Group(placement, isRestored: restored.contains(old.id))
        }
        (cluster, nodes, pausedUntil) = (id, [], 0)
        initialGroupCount = max(initialGroupCount, groups.count)
        planNumber += 1
        return true
    }

    private mutating func adopt(_ plan: ClusterPlan) -> Bool {
        let ids: [GroupNumber] = plan.placements.map(\.group)
        guard plan.replaces == planNumber, plan.goal.isSound, plan.replicaCount > 0,
            ids.filter({ $0 <= lastGroup }) == groups.map(\.id), ids.count <= Self.maximumGroups,
            zip(ids, ids.dropFirst() + [.elsewhere]).allSatisfy({ $0 < $1 }),
            plan.placements.allSatisfy({
                !$0.nodes.isEmpty && Set($0.nodes).count == $0.nodes.count
            }),
            (plan.goal.runs + plan.goal.databaseRuns).allSatisfy({
                $0.group == .directory || ids.contains($0.group)
            })
        else { return false }
        groups = plan.placements.map { placement in
            let known: Group? = group(placement.group)
            guard var placed = known, !placed.initialNodes.isEmpty else {
                return Group(placement, isRestored: known?.isRestored ?? false)
            }
            placed.placement = placement
            return placed
        }
        lastGroup = max(lastGroup, ids.last ?? 0)
        for index in nodes.indices {
            nodes[index].isDraining = plan.drainingNodes.contains(nodes[index].id)
        }
        if plan.goal != goal {
            goal = plan.goal
            plannedSlotCount = remainingSlotCount
        }
        for index in moves.indices where !goal.areAll(moves[index].slots, of: moves[index].target) {
            moves[index].isCancelled = true
        }
        replicaCount = plan.replicaCount
        initialGroupCount = 0
        planNumber += 1
        return true
    }

    private mutating func startMove(_ slots: SlotRange) -> Bool {
        let source: GroupNumber = owners[slots.lowerBound].group
        let target: GroupNumber = goal[slots.lowerBound].group
        guard source != target, owners.areAll(slots, of: source), goal.areAll(slots, of: target),
            group(target)?.leader != nil, move(involving: source) == nil,
            move(involving: target) == nil,
            // Only one database moves at a time, because a plan leaves free space for only one copy.
            slots.database == 0 || moves.allSatisfy({ $0.slots.database == 0 })
        else { return false }
        lastMove += 1
        moves.append(Move(id: lastMove, slots: slots, source: source, target: target))
        return true
    }

    private mutating func finishMove(_ id: UInt32, _ outcome: MoveOutcome) -> Bool {
        guard let move = moves.first(where: { $0.id == id }) else { return false }
        switch outcome {
        case .moved(let slots):
            guard move.slots.contains(slots) else { return false }
            owners.assign(slots, to: move.target, epoch: id)
            // The move may have been cancelled too late, and slots never return to the directory.
            for kept in goal.holdings(of: .directory) where kept.overlaps(slots) {
                goal.assign(kept.clamped(to: slots), to: move.target)
            }
        case .aborted(let slots?):
            guard move.slots.contains(slots) else { return false }
            owners.assign(slots, to: move.source, epoch: id)
        case .aborted(nil): break
        }
        moves.removeAll { $0.id == id }
        return true
    }
}

extension ClusterMap.Group {
    /// A new group, whose initial members are on the planned nodes.
    init(_ placement: ClusterMap.Placement, isRestored: Bool) {
        let nodes: [MemberID] = placement.nodes.sorted()
        let replicas: [ClusterMap.Replica] = nodes.indices.compactMap { index in
            MemberID(UInt64(index + 1)).map {
                ClusterMap.Replica(node: nodes[index], member: $0, addedAt: 0, invitation: [])
            }
        }
        self.init(
            placement: placement, initialNodes: nodes, replicas: replicas, isRestored: isRestored)
    }

    fileprivate mutating func add(_ replica: ClusterMap.Replica) -> Bool {
        // Member ids only grow. A late duplicate must not bring back a member whose directory has been deleted.
        guard !hasHad(replica.member) else {
            return false
        }
        lastMember = replica.member.rawValue
        replicas = (replicas.filter { $0.node != replica.node } + [replica]).sorted {
            $0.node < $1.node
        }
        return true
    }

    fileprivate mutating func confirm(_ member: MemberID) -> Bool {
        guard
            let index = replicas.firstIndex(where: { $0.member == member && $0.state != .planned })
        else { return false }
        (replicas[index].state, replicas[index].hasVote) = (.created, true)
        return true
    }

    fileprivate mutating func advance(
        _ member: MemberID, to state: ClusterMap.Replica.State, tag: UInt64? = nil
    ) -> Bool {
        guard let index = replicas.firstIndex(where: { $0.member == member }),
            state.rawValue > replicas[index].state.rawValue
        else { return false }
        replicas[index].state = state
        replicas[index].invitation = []
        if let tag { replicas[index].tag = tag }
        return true
    }
}
