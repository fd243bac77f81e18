// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Decides whether a cluster has carried out its plan and cleaned up after it. It owns nothing.
struct SettlementChecker {
    let cluster: ShardedCluster

    private static var databases: Range<UInt8> { 0..<UInt8(KVStore.databaseCount) }

    /// Runs the cluster until it has settled, and reports a violation if it does not.
    @discardableResult
    func settle(within time: Interval = .seconds(60)) -> Bool {
        for _ in 0...time.nanoseconds / 100_000_000 where !cluster.scheduler.isOver {
            guard unfinishedWork != nil else { return true }
            cluster.scheduler.run(for: .milliseconds(100))
        }
        guard !cluster.scheduler.isOver else { return false }
        cluster.violations.report(
            "a healed cluster settles", found: unfinishedWork ?? "",
            expected: "the plan is carried out within \(time.nanoseconds / 1_000_000) ms")
        return false
    }

    /// Runs a read on the committed state of the group that owns its key, which is the command's first argument.
    func query(_ command: [String]) -> Value { query(command, in: 0) }

    func query(_ command: [String], in database: UInt8) -> Value {
        let slot: UInt16 = DatabaseKey(Array(command[1].utf8), in: database).slot
        return query(database, command, in: cluster.owner(of: slot))
    }

    private func query(_ database: UInt8, _ command: [String], in group: GroupNumber) -> Value {
        cluster.group(group)?.peekAtReference { $0.query(database, command) } ?? .error("NOGROUP")
    }

    /// Checks that no group stores staged keys, or keys of another group's slots.
    func checkKeys() {
        guard let map = cluster.groups.map else { return }
        for group in [.directory] + map.groups.map(\.id) {
            let staged: Int = cluster.group(group)?.peekAtReference { $0.stagedKeyCount } ?? 0
            let strays: [String] = Self.databases.flatMap { database in
                query(database, ["KEYS", "*"], in: group).texts.filter {
                    map.owners[DatabaseKey(Array($0.utf8), in: database).slot].group != group
                }
            }
            guard staged > 0 || !strays.isEmpty else { continue }
            cluster.violations.report(
                "a settled group stores only the keys of its slots",
                found: "group \(group) has \(staged) staged keys, and \(strays)",
                expected: "no such keys")
        }
    }

    /// The first thing that is left to do; nil if there is none.
    private var unfinishedWork: String? {
        if let node = cluster.nodeIDs.first(where: { cluster.processes[$0] == nil }) {
            return "node \(node) is down"
        }
        for node in cluster.nodeIDs {
            guard let gateway = cluster.processes[node]?.directory.gateway,
                gateway.backEnd.isServing, !gateway.frontEnds.allSatisfy(\.isServing)
            else { continue }
            return "a front end of node \(node) does not serve yet"
        }
        guard let map = cluster.groups.map else {
            return cluster.settings.groupCount > 1
                ? "the cluster is not sharded" : unfinishedWork(in: .directory)
        }
        guard map.isSettled else {
            return "steps remain: \(ClusterPlan(of: map).steps(from: map).prefix(4))"
        }
        for node in map.nodes {
            if node.isOffline == true { return "node \(node.id) is not announced" }
            let planned: [ReplicaName] = map.groups.compactMap { group in
                group.replica(on: node.id).map { ReplicaName(group: group.id, member: $0.member) }
            }
            guard let process = cluster.processes[node.id] else {
                return "node \(node.id) is down"
            }
            let stored: [ReplicaName] = process.directoryNames
            guard stored == planned, process.dataReplicas.map(\.name) == planned else {
                return
                    "node \(node.id) stores \(stored) and runs \(process.dataReplicas), but the map lists \(planned)"
            }
            guard process.directory.gateway.backEnd.isServing,
                process.directory.gateway.routing?.map == map
            else {
                return "node \(node.id) does not serve with the newest map"
            }
        }
        for group in [.directory] + map.groups.map(\.id) {
            if let work = unfinishedWork(in: group) { return work }
            guard let slots = cluster.groups.slots[group],
                Self.databases.allSatisfy({
                    slots.owners.digest(of: group, in: $0) == map.owners.digest(of: group, in: $0)
                })
            else { return "the slots or epochs of group \(group) differ from the map" }
            if slots.incoming?.isOpen == true { return "group \(group) has an open incoming move" }
            if slots.outgoing?.stage == .copying || slots.outgoing?.stage == .frozen {
                return "group \(group) has an open outgoing move"
            }
            guard let record = map.group(group), let leader = cluster.leader(of: group) else {
                continue
            }
            guard leader.nodeID == record.placement.nodes.first, leader.nodeID == record.leader
            else {
                return "\(leader) leads, but the plan is \(record.placement.nodes)"
            }
            // Full nodes get no replicas, so a run checks their number again after it has lifted the limit.
            guard
                cluster.settings.dataset.maximumBytes != nil
                    || record.replicas.count
                        >= min(map.replicaCount, map.nodes.count { !$0.isDraining })
            else {
                return "group \(group) has only \(record.replicas.count) replicas"
            }
            let status: NodeStatus = leader.status
            guard status.voters.sorted() == record.replicas.map(\.member).sorted(),
                status.learners.isEmpty
            else {
                return
                    "group \(group) has the voters \(status.voters) and the learners \(status.learners)"
            }
        }
        return nil
    }

    private func unfinishedWork(in group: GroupNumber) -> String? {
        guard let leader = cluster.leader(of: group)?.status else {
            return "group \(group) has no leader"
        }
        if cluster.group(group)?.peekAtReference({ $0.transactions?.hasOpenTransactions }) == true {
            return "group \(group) has a lock or a decision"
        }
        let members: [MemberID] = leader.configuration?.members.map(\.id) ?? []
        let behind: ReplicaServer? = cluster.replicas(of: group).first {
            members.contains($0.name.member)
                && ($0.appliedIndex < leader.lastIndex || $0.backEnd?.isServing != true)
        }
        return behind.map { "\($0) has not caught up" }
    }
}
