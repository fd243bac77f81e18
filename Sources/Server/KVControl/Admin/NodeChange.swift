// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Carries out one `KV.MEMBER` change in a sharded cluster, unless it would cost a group its majority.
///
/// A removal first marks its node as draining, by a plan that applies only to the plan that was checked. From then on,
/// no plan gives the node a replica, and no group's leader counts on it. The membership change in turn applies only to
/// the configuration that was checked. If either has changed, the check starts again.
struct NodeChange {
    let changes: [MembershipChange]
    let ticket: Ticket
    /// The nodes that this change has marked as draining.
    var marked: [MemberID] = []
    var attemptCount: Int = 0
    /// The nodes that did not answer when this change began; nil until they have been asked.
    var silent: Set<MemberID>?
    var room: NodeRoom = .unlimited

    private static var maximumAttempts: Int { 16 }

    func start(_ admin: GroupAdmin) {
        guard attemptCount < Self.maximumAttempts else {
            return refuse("TRYAGAIN the cluster keeps changing: retry; not executed", admin)
        }
        var next: NodeChange = self
        next.attemptCount += 1
        admin.refresh { [next] in next.check($0, isCurrent: $1) }
    }

    private func check(_ admin: GroupAdmin, isCurrent: Bool) {
        guard isCurrent, let status = admin.member.status, let configuration = status.configuration
        else {
            return refuse(GroupAdmin.noLeader, admin)
        }
        guard let map = admin.map else { return submit(changes, after: nil, admin) }
        let removed: [MemberID] = changes.compactMap {
            if case .remove(let node) = $0 { node } else { nil }
        }
        .filter(configuration.contains)
        // A node that joins at the address of an unreachable one removes that one.
        let replaced: [MemberID] = configuration.members.filter { peer in
            changes.contains { if case .add(peer.address, _) = $0 { true } else { false } }
        }.map(\.id)
        // A move stops the process at the old address, unless it is the only one.
        let moved: [MemberID] = configuration.members.filter { peer in
            configuration.members.count > 1
                && changes.contains {
                    guard case .move(peer.id, let address) = $0 else { return false }
                    return address != peer.address
                }
        }.map(\.id)
        if silent == nil, !(removed + replaced + moved).isEmpty {
            return probe(admin.presentNodes(of: map), admin)
        }
        let absent: Set<MemberID> = admin.health.absent.union(silent ?? [])
        for node in removed + replaced {
            if let text = Self.refusal(toRemove: node, from: map, absent: absent) {
                return refuse(text, admin)
            }
        }
        for node in moved {
            if let text = Self.refusal(toMove: node, in: map, absent: absent) {
                return refuse(text, admin)
            }
        }
        var planner: ClusterPlanner = ClusterPlanner(map, absent: absent)
        planner.room = room
        for node in removed {
            if !absent.contains(node), let group = planner.groupsWithoutRoom(vacating: node).first {
                return refuse(
                    "ERR no other node has room for the replica of group \(group): add a node, or run kvcli drain \(node) first",
                    admin)
            }
            planner.vacate(node)
        }
        guard !planner.hasChanges else { return mark(removed, by: planner.plan, in: map, admin) }
        let voters: DirectoryVoters = DirectoryVoters(
            configuration.futureVoters, in: map, absent: absent)
        submit(
            replaced.isEmpty ? adjusted(to: voters) : changes,
            after: (removed + replaced).isEmpty ? nil : status.configuredAt, admin)
    }

    /// A node that has only just stopped answering still counts as present, so a removal needs an answer from each.
    private func probe(_ nodes: [MemberID], _ admin: GroupAdmin) {
        var (next, silent): (NodeChange, Set<MemberID>) = (self, [])
        let all: Countdown = Countdown { [weak admin] in
            next.silent = silent
            if let admin { next.start(admin) }
        }
        for node in nodes {
            all.enter()
            // Every release answers a request for the number of keys, so this also works during an upgrade.
            admin.calls.call(.directory, on: node, nil, timeout: 1000) { reply in
                if reply == nil { silent.insert(node) }
                all.leave()
            }
        }
        CapacitySurvey.ask(nodes, admin.member, admin.calls) { room in
            next.room = room
            all.leave()
        }
    }

    /// The error for removing a node that a group cannot spare; nil if all can.
    static func refusal(toRemove node: MemberID, from map: ClusterMap, absent: Set<MemberID>)
        -> String?
    {
        guard let group = group(needing: node, in: map, absent: absent) else { return nil }
        let down: [MemberID] = group.replicas.map(\.node).filter {
            absent.contains($0) && map.node($0)?.isDraining == false
        }
        if group.leader != nil, !group.hasMajority(without: absent) {
            return
                "ERR group \(group.id) has no majority: restart its nodes, or if they are lost for good, run kvcli group repair \(group.id) first"
        }
        let other: String =
            down.first { $0 != node }.map { "node \($0) is down; restart it, or " } ?? ""
        return
            "ERR group \(group.id) would lose its majority: \(other)run kvcli drain \(node) first"
    }

    /// The error for moving a node that a group cannot spare; nil if all can.
    static func refusal(toMove node: MemberID, in map: ClusterMap, absent: Set<MemberID>) -> String?
    {
        // Nodes that miss the move would go on counting the process at the old address.
        let split: ClusterMap.Group? = map.groups.first { group in
            let others: Int = group.replicas.count { $0.node != node && absent.contains($0.node) }
            let working: Int = group.replicas.count {
                $0.node != node && !absent.contains($0.node) && $0.isKnownVoter && $0.state != .lost
            }
            return group.replica(on: node) != nil && others > 0 && others + 1 > working
        }
        if let split {
            return
                "ERR group \(split.id) would lose its majority, because other nodes of it are down: start them at their logged addresses first, or if that is impossible, stop all nodes and use kvd recover"
        }
        guard !absent.contains(node), let group = group(needing: node, in: map, absent: absent)
        else { return nil }
        return
            "ERR group \(group.id) would lose its majority, because the move stops node \(node): stop that node first"
    }

    /// A group that has no certain majority without a node.
    private static func group(needing node: MemberID, in map: ClusterMap, absent: Set<MemberID>)
        -> ClusterMap.Group?
    {
        map.groups.first {
            $0.replica(on: node) != nil && !$0.isSureOfMajority(without: absent.union([node]))
        }
    }

    private func mark(
        _ nodes: [MemberID], by plan: ClusterPlan, in map: ClusterMap, _ admin: GroupAdmin
    ) {
        guard map.initialGroupCount == 0 else {
            return refuse("TRYAGAIN the first groups are being planned: retry; not executed", admin)
        }
        admin.calls.change(.plan(plan)) { reply in
            var next: NodeChange = self
            if reply != .error(.outdatedStep) { next.marked = nodes }
            next.start(admin)
        }
    }

    /// Keeps the number of voters at its maximum while there are learners.
    private func adjusted(to voters: DirectoryVoters) -> [MembershipChange] {
        guard voters.voters.count >= DirectoryVoters.maximumCount else { return changes }
        return changes.flatMap { change -> [MembershipChange] in
            if case .add(let address, _) = change {
                return [.add(address: address, isLearner: true)]
            }
            guard case .remove(let node) = change, voters.voters.contains(node),
                voters.voters.count == DirectoryVoters.maximumCount,
                let learner = voters.successor(of: node)
            else { return [change] }
            return [change, .promote(learner)]
        }
    }

    private func submit(_ changes: [MembershipChange], after index: LogIndex?, _ admin: GroupAdmin)
    {
        admin.member.node.changeMembers(changes, after: index) { [weak admin] result in
            if case .failure(.outcomeUnknown) = result { cover(.nodeChangeInDoubt) }
            guard let admin, case .failure(let error) = result, error != .outcomeUnknown else {
                return ClusterRequests.answer(result, ticket)
            }
            if case .outdated = error { start(admin) } else { refuse(error.replyText, admin) }
        }
    }

    /// Takes back the marks first.
    private func refuse(_ text: String, _ admin: GroupAdmin) {
        guard let node = marked.first, let map = admin.map, map.node(node) != nil else {
            return ticket.refuse(text)
        }
        var planner: ClusterPlanner = ClusterPlanner(map, absent: admin.health.absent)
        planner.room = room
        let note: String = "; node \(node) may be draining: see kvcli group status"
        guard (try? planner.drain(node, false)) != nil else { return ticket.refuse(text + note) }
        admin.calls.change(.plan(planner.plan)) { ticket.refuse($0 == .ok ? text : text + note) }
    }
}
