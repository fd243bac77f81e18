// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Writes the replies to `KV.GROUP LIST` and `KV.GROUP STATUS`. It owns nothing.
struct ClusterReport {
    /// nil unless the cluster is sharded.
    let map: ClusterMap?
    let member: MemberState
    let calls: GroupCalls
    let health: NodeHealth
    let replaceAfter: Interval?
    /// This node's replicas.
    let replicas: [GroupReport]

    /// Asks every group for its number of keys, and replies when all have answered or failed.
    func list(_ ticket: Ticket) {
        let nodes: [MemberID] = member.status?.configuration?.members.map(\.id) ?? []
        let owners: SlotOwners = map?.owners ?? SlotOwners(.directory)
        var groups: [(id: GroupNumber, leader: MemberID?, members: [MemberID])] =
            (map?.groups ?? []).map {
                (
                    $0.id, member.view.routing?[$0.id]?.leader,
                    $0.replicas.filter { $0.state != .planned }.map(\.node)
                )
            }
        if owners.count(of: .directory) > 0 || hasDatabases && owners.includes(.directory) {
            groups.insert((.directory, member.status?.leader, nodes), at: 0)
        }
        var rows: [KVReply?] = Array(repeating: nil, count: groups.count)
        for (index, group) in groups.enumerated() {
            let isUp: Bool = isServed(group.id, by: group.leader)
            calls.call(group.id, nil) { keys in
                let slots: [KVReply] = owners.slots(of: group.id).map {
                    .array([.number($0.lowerBound), .number($0.upperBound)])
                }
                rows[index] = .map([
                    "id": .number(group.id), "slots": .array(slots),
                    "leader": isUp ? group.leader.map { .number($0.rawValue) } ?? .null : .null,
                    "members": .array(group.members.map { .number($0.rawValue) }),
                    "keys": keys ?? .null,
                    "databases": .array(owners.databases(of: group.id).map { .number($0) }),
                ])
                if !rows.contains(nil) { ticket.send(.output(.array(rows.compactMap { $0 }))) }
            }
        }
    }

    /// - Parameter transactions: The rows of a ``TransactionSurvey``.
    func status(transactions: [KVReply]) -> KVReply {
        let moves: [KVReply] = (map?.moves ?? []).map {
            .map([
                "id": .number($0.id), "first": .number($0.slots.lowerBound),
                "last": .number($0.slots.upperBound),
                "source": .number($0.source), "target": .number($0.target),
                "database": .number($0.slots.database),
            ])
        }
        let nodes: [KVReply] = (map?.nodes ?? []).map { node in
            let groups: [ClusterMap.Group] =
                map?.groups.filter { $0.replica(on: node.id) != nil } ?? []
            let led: [ClusterMap.Group] =
                groups.filter { $0.leader == node.id && isServed($0.id, by: node.id) }
            return .map([
                "id": .number(node.id.rawValue), "zone": .text(node.zone),
                "draining": .number(node.isDraining ? 1 : 0),
                "groups": .array(groups.map { .number($0.id) }),
                "leads": .array(led.map { .number($0.id) }),
            ])
        }
        let databases: [SlotOwners.Run] = hasDatabases ? map?.owners.databaseRuns ?? [] : []
        var steps: [String] = map.map { ClusterPlan(of: $0).steps(from: $0) } ?? []
        if awaitsDatabasePlan { steps.append("choose groups for the databases 1 to 15") }
        if let count = map?.initialGroupCount, count > 0 { steps = ["plan \(count) groups"] }
        if steps.isEmpty {
            steps = (map?.moves ?? []).map { "end the cancelled move of \($0.slots.name)" }
        }
        return .map([
            "sharded": .number(map == nil ? 0 : 1),
            "settled": .number(map?.isSettled == false || awaitsDatabasePlan ? 0 : 1),
            "replicas": .number(map?.replicaCount ?? member.status?.voters.count ?? 0),
            "slots_planned": .number(map?.plannedSlotCount ?? 0),
            "slots_remaining": .number(map?.remainingSlotCount ?? 0),
            "last_move": .number(map?.lastMove ?? 0),
            "paused": .number(map?.pausedUntil ?? 0 > member.clusterTime ? 1 : 0),
            "moves": .array(moves),
            "nodes": .array(nodes), "steps": .array(steps.map(KVReply.text)),
            "warnings": .array(warnings.map(KVReply.text)), "transactions": .array(transactions),
            "databases": .array(
                databases.map {
                    .map(["db": .number($0.slots.database), "group": .number($0.group)])
                }),
        ])
    }

    private var hasDatabases: Bool { member.view.supports(.shardedDatabases) }

    /// True from an upgrade until the ``MapCoordinator`` has planned to move the databases out of the directory.
    private var awaitsDatabasePlan: Bool {
        guard let goal = map?.goal, hasDatabases, !member.isStandby else { return false }
        return !goal.hasAssignedDatabases && goal.count(of: .directory) == 0
    }

    /// The map names a group's last leader, also after the group has stopped.
    private func isServed(_ group: GroupNumber, by leader: MemberID?) -> Bool {
        let down: Set<MemberID> = Set(health.unreachable())
        return leader.map(down.contains) == false
            && map?.group(group)?.hasMajority(without: down) != false
    }

    private var warnings: [String] {
        guard let map, let status = member.status else { return [] }
        let (newest, down): (MachineVersion, [MemberID]) = (
            status.machineVersions.upperBound, health.unreachable()
        )
        let offline: [ClusterMap.Node] = map.nodes.filter {
            $0.isOffline == true && !down.contains($0.id)
        }
        // A node that fails just after the directory has switched holds its groups back.
        let isActive: Bool =
            member.view.supports(newest)
            && replicas.allSatisfy {
                !$0.isServing || $0.status?.machineVersion ?? newest >= newest
            }
        return ClusterWarnings(
            map: map, downNodes: down, deadNodes: replaceAfter.map(health.unreachable) ?? [],
            replaceAfter: replaceAfter, voters: status.voters,
            knowsDirectoryLeader: status.leader != nil,
            awaitedVersion: isActive ? nil : newest
        ).all + offline.map { "node \($0.id) is starting, stopping or not responding" }
    }
}
