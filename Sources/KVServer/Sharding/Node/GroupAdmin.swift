// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Answers `KV.GROUP`, and checks changes of the directory's members against the map.
final class GroupAdmin {
    /// nil unless the cluster is sharded.
    var map: ClusterMap?
    private unowned let member: MemberState
    private unowned let calls: GroupCalls
    private let switchboard: Switchboard

    /// Further nodes join the directory as learners. More voters would only slow it down.
    private static var maximumVoters: Int { 7 }

    init(_ member: MemberState, _ calls: GroupCalls, _ switchboard: Switchboard) {
        self.member = member
        self.calls = calls
        self.switchboard = switchboard
    }

    /// The latest reports of this node's replicas.
    var reports: [GroupReport] { switchboard.reports }

    /// Starts from the current map, or from the local one if the directory has no leader.
    func start(_ request: GroupRequest, _ ticket: Ticket) {
        member.node.read(NodeRead(consistency: .linearizable, timeout: .seconds(1))) {
            [weak self] _, _ in
            self?.answer(request, ticket, isCurrent: true)
            return true
        } failure: { [weak self] _ in
            self?.answer(request, ticket, isCurrent: false)
        }
    }

    private func answer(_ request: GroupRequest, _ ticket: Ticket, isCurrent: Bool) {
        switch request {
        case .list: list(ticket)
        case .status: ticket.send(.output(status))
        case .pause(let milliseconds):
            guard map != nil else { return ticket.refuse(Self.notSharded) }
            propose(.pause(until: member.clusterTime + milliseconds), answering: .ok, ticket) {}
        case .change(let change, let options):
            guard isCurrent else {
                return ticket.refuse(
                    "CLUSTERDOWN the directory has no leader: check that a majority of the nodes is reachable; not executed"
                )
            }
            do throws(KVError) {
                guard let map, map.initialGroupCount == 0 else {
                    return try enable(change, options, ticket)
                }
                let plan: ClusterPlan = try Self.plan(change, options, map)
                let steps: KVReply = .array(plan.steps(from: map).map(KVReply.text))
                guard !options.isDryRun else { return ticket.send(.output(steps)) }
                propose(.plan(plan), answering: steps, ticket) { [weak self] in
                    // Unless another plan came first, the same plan would be made and refused again.
                    guard self?.map?.planNumber != plan.replaces else {
                        return ticket.refuse(
                            "ERR the directory has refused the plan: check KV.GROUP STATUS; not executed"
                        )
                    }
                    self?.start(request, ticket)
                }
            } catch {
                ticket.refuse(error.text)
            }
        }
    }

    private static let notSharded: String =
        "ERR the cluster has only one group: add groups with kvcli group add"

    private static func plan(
        _ change: GroupRequest.Change, _ options: GroupRequest.Options, _ map: ClusterMap
    )
        throws(KVError) -> ClusterPlan
    {
        var planner: ClusterPlanner = ClusterPlanner(map)
        if let count = options.replicaCount { try planner.setReplicaCount(count) }
        switch change {
        case .add(let count): try planner.addGroups(count)
        case .remove(let group): try planner.remove(group)
        case .move(let slots, let group): try planner.move(slots, to: group)
        case .rebalance: try planner.rebalance()
        case .drain(let node, let isDraining): try planner.drain(node, isDraining)
        case .cancel: planner.cancel()
        }
        return planner.plan
    }

    /// Takes a change while the cluster has no data groups.
    private func enable(
        _ change: GroupRequest.Change, _ options: GroupRequest.Options, _ ticket: Ticket
    )
        throws(KVError)
    {
        guard map == nil else {
            throw KVError("TRYAGAIN the first groups are being planned: retry; not executed")
        }
        guard case .add(let count) = change else {
            // One group is always balanced.
            if case .rebalance = change, options.replicaCount == nil {
                return ticket.send(.output(.array([])))
            }
            if case .drain = change {
                throw KVError("ERR the cluster is not sharded: use kvcli member remove")
            }
            throw KVError(Self.notSharded)
        }
        guard member.view.supports(KVStore.shardingVersion) else {
            throw KVError(ErrorText.notInForce("kv.group", KVStore.shardingVersion))
        }
        guard 1..<ClusterMap.maximumGroups ~= count else {
            throw KVError(
                "ERR cannot add \(count) groups: a cluster has 1 to \(ClusterMap.maximumGroups)")
        }
        guard member.node.inspect({ $0.keyspace.allSatisfy { $0.database == 0 } }) else {
            throw .otherDatabasesInUse
        }
        let nodeCount: Int = member.status?.configuration?.members.count ?? 1
        let replicas: Int = options.replicaCount ?? min(3, nodeCount)
        try ClusterPlanner.check(replicaCount: replicas, nodeCount: nodeCount)
        let steps: KVReply = .array([
            .text("create \(count + 1) groups with \(replicas) replicas each"),
            .text("move all slots to them"),
        ])
        guard !options.isDryRun else { return ticket.send(.output(steps)) }
        guard options.isConfirmed else { throw KVError(Self.confirmation) }
        let cluster: UInt64? = member.status?.cluster?.high
        propose(
            .enable(groups: count + 1, replicas: replicas, cluster: cluster), answering: steps,
            ticket
        ) {
            ticket.refuse("ERR the cluster has just been sharded by another command; not executed")
        }
    }

    private static let confirmation: String =
        "CONFIRM sharding cannot be undone, and closes all client connections once."
        + " Clients then have to use Redis Cluster mode, or the proxy port."
        + " These stop working: commands, transactions and scripts with keys in different slots;"
        + " access to keys from scripts that declare none;"
        + " SELECT of other databases, MOVE, SWAPDB and COPY with DB;"
        + " KEYS, SCAN, DBSIZE, RANDOMKEY, flushes, SCRIPT and FUNCTION inside MULTI;"
        + " CLIENT TRACKING, CLIENT UNBLOCK, WAIT, WAITAOF, SENTINEL, SYNC, SAVE, BGSAVE and BGREWRITEAOF;"
        + " backups over HTTP."
        + " Repeat the command with CONFIRM to proceed"

    /// - Parameter whenOutdated: Called if another change came first.
    private func propose(
        _ change: DirectoryChange, answering answer: KVReply, _ ticket: Ticket,
        whenOutdated: @escaping () -> Void
    ) {
        calls.change(change) { reply in
            switch reply {
            case .ok: ticket.send(.output(answer))
            case .error(.outdatedStep): whenOutdated()
            case let reply?: ticket.send(.output(reply))
            case nil:
                ticket.refuse(
                    "INDOUBT the change may or may not take effect: check KV.GROUP STATUS")
            }
        }
    }

    // MARK: Descriptions

    /// Asks every group for its number of keys, and replies when all have answered or failed.
    private func list(_ ticket: Ticket) {
        let nodes: [MemberID] = member.status?.configuration?.members.map(\.id) ?? []
        let owners: SlotOwners = map?.owners ?? SlotOwners(.directory)
        var groups: [(id: GroupNumber, leader: MemberID?, members: [MemberID])] =
            (map?.groups ?? []).map {
                (
                    $0.id, member.view.routing?[$0.id]?.leader,
                    $0.replicas.filter { $0.state != .planned }.map(\.node)
                )
            }
        if owners.count(of: .directory) > 0 {
            groups.insert((.directory, member.status?.leader, nodes), at: 0)
        }
        var rows: [KVReply?] = Array(repeating: nil, count: groups.count)
        for (index, group) in groups.enumerated() {
            let isUp: Bool = !isDown(group.leader)
            calls.call(group.id, nil) { keys in
                let slots: [KVReply] = owners.slots(of: group.id).map {
                    .array([.number($0.lowerBound), .number($0.upperBound)])
                }
                rows[index] = .map([
                    "id": .number(group.id), "slots": .array(slots),
                    "leader": isUp ? group.leader.map { .number($0.rawValue) } ?? .null : .null,
                    "members": .array(group.members.map { .number($0.rawValue) }),
                    "keys": keys ?? .null,
                ])
                if !rows.contains(nil) { ticket.send(.output(.array(rows.compactMap { $0 }))) }
            }
        }
    }

    private var status: KVReply {
        let moves: [KVReply] = (map?.moves ?? []).map {
            .map([
                "id": .number($0.id), "first": .number($0.slots.lowerBound),
                "last": .number($0.slots.upperBound),
                "source": .number($0.source), "target": .number($0.target),
            ])
        }
        let down: [MemberID] = (map?.nodes ?? []).map(\.id).filter(isDown)
        let nodes: [KVReply] = (map?.nodes ?? []).map { node in
            let groups: [ClusterMap.Group] =
                map?.groups.filter { $0.replica(on: node.id) != nil } ?? []
            let led: [ClusterMap.Group] =
                down.contains(node.id) ? [] : groups.filter { $0.leader == node.id }
            return .map([
                "id": .number(node.id.rawValue), "zone": .text(node.zone),
                "draining": .number(node.isDraining ? 1 : 0),
                "groups": .array(groups.map { .number($0.id) }),
                "leads": .array(led.map { .number($0.id) }),
            ])
        }
        var steps: [String] = map.map { ClusterPlan(of: $0).steps(from: $0) } ?? []
        if let count = map?.initialGroupCount, count > 0 { steps = ["plan \(count) groups"] }
        if steps.isEmpty {
            steps = (map?.moves ?? []).map { "end the cancelled move of slots \($0.slots.text)" }
        }
        return .map([
            "sharded": .number(map == nil ? 0 : 1),
            "settled": .number(map?.isSettled == false ? 0 : 1),
            "replicas": .number(map?.replicaCount ?? member.status?.voters.count ?? 0),
            "slots_planned": .number(map?.plannedSlotCount ?? 0),
            "slots_remaining": .number(map?.remainingSlotCount ?? 0),
            "last_move": .number(map?.lastMove ?? 0),
            "paused": .number(map?.pausedUntil ?? 0 > member.clusterTime ? 1 : 0),
            "moves": .array(moves),
            "nodes": .array(nodes), "steps": .array(steps.map(KVReply.text)),
            "warnings": .array((map?.warnings(downNodes: down) ?? []).map(KVReply.text)),
        ])
    }

    private func isDown(_ node: MemberID?) -> Bool {
        member.view.routing?.place(of: node)?.isDown == true
    }

    /// The clients that wait in a blocking command at this node's replicas of data groups.
    var blockedCount: Int {
        switchboard.reports.filter { $0.group != .directory }.reduce(0) { $0 + $1.blockedCount }
    }

    /// The sum over this node's replicas, for `INFO`; nil unless the cluster is sharded.
    func statistics(ofLeadersOnly: Bool) -> KVStore.Statistics? {
        guard map != nil else { return nil }
        var sum: KVStore.Statistics = KVStore.Statistics()
        for report in switchboard.reports where !ofLeadersOnly || report.leader == switchboard.node
        {
            sum.keys += report.statistics.keys
            sum.keysWithDeadline += report.statistics.keysWithDeadline
            sum.payloadBytes += report.statistics.payloadBytes
            sum.keyBytes += report.statistics.keyBytes
            sum.allocatedBytes += report.statistics.allocatedBytes
            sum.expired += report.statistics.expired
            sum.evicted += report.statistics.evicted
        }
        return sum
    }

    var counters: ReplicaCounters { switchboard.counters }

    /// For `CONFIG RESETSTAT`.
    func resetStatistics() { switchboard.resetLookups() }

    // MARK: Members of the directory

    /// The error for removing a node that a group cannot spare; nil if the changes are safe.
    func refusal(of changes: [MembershipChange]) -> String? {
        guard let map else { return nil }
        for case .remove(let node) in changes {
            for group in map.groups where group.replica(on: node) != nil {
                let rest: Int = group.replicas.count {
                    $0.node != node && $0.state == .created && map.node($0.node) != nil
                }
                guard 2 * rest <= group.replicas.count(where: { $0.state != .planned }) else {
                    continue
                }
                let advice: String =
                    isDown(node)
                    ? "restart node \(node), and then drain it" : "run kvcli drain \(node) first"
                return "ERR group \(group.id) would lose its majority: \(advice)"
            }
        }
        return nil
    }

    func adjusted(_ changes: [MembershipChange]) -> [MembershipChange] {
        guard map != nil, member.status?.voters.count ?? 0 >= Self.maximumVoters else {
            return changes
        }
        return changes.map { change in
            guard case .add(let address, _) = change,
                member.status?.configuration?.members.contains(where: { $0.address == address })
                    == false
            else { return change }
            return .add(address: address, isLearner: true)
        }
    }
}
