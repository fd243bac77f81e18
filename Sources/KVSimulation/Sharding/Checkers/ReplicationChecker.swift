// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Checks that no decision about nodes and replicas costs a group its majority or its data.
///
/// It goes by the groups' committed configurations, never by what the map says about them.
final class ReplicationChecker {
    /// When the process of each node ended that is down. Only looked up.
    var downSince: [MemberID: MonotonicTime] = [:]
    /// The names of the directories that a missing or returning volume has hidden.
    var hidden: Set<String> = []
    /// The replicas that cannot start because a fault has made a part of their log unreadable.
    var unreadable: Set<ReplicaName> = []

    private unowned let cluster: ShardedCluster
    /// Only looked up.
    private var configurations: [GroupNumber: Configuration] = [:]
    /// The replicas that the map has ever listed as lost.
    private var lost: Set<ReplicaName> = []
    /// The replicas that their groups could spare at some time while the plan did not want them.
    private var spared: Set<ReplicaName> = []
    /// The groups that have dropped such a replica when they needed it again, and still lack one.
    private var weakened: Set<GroupNumber> = []

    /// Every node knows by then that another one is down.
    static var noticeTime: Interval { .milliseconds(1500) }
    private static var majorityProperty: String {
        "an accepted command never costs a group its majority"
    }

    init(_ cluster: ShardedCluster) { self.cluster = cluster }

    /// Takes a group's configuration after each committed entry.
    func observe(_ new: Configuration, of group: GroupNumber) {
        if new.voters.count >= cluster.settings.replicaCount { weakened.remove(group) }
        // The fault budget assumes that every group can spare a replica.
        if weakened.contains(where: hasHitVoter) { cluster.findings.endRun() }
        noteSpareReplicas()
        if group == .directory { checkLostReplicas() }
        guard let old = configurations.updateValue(new, forKey: group), old != new else { return }
        if new.members.contains(where: { !old.contains($0.id) }) {
            cluster.findings.reach(group == .directory ? .nodeAdded : .replicaAdded)
        }
        guard group == .directory else { return checkVoters(of: group, old, new) }
        for node in old.members where !new.contains(node.id) { checkRemoval(of: node.id) }
    }

    func checkDeletion(of name: ReplicaName) {
        cluster.findings.reach(.replicaDeleted)
        // A lost replica may go as soon as its group has committed the start of its removal.
        let next: [MemberID]? = cluster.group(name.group)?.configuration.change?.members
        if lost.contains(name), next?.contains(name.member) == false { return }
        let hasSlots: Bool = cluster.groups.slots[name.group]?.owners.count(of: name.group) ?? 0 > 0
        guard hasSlots || cluster.groups.map?.group(name.group) != nil,
            cluster.group(name.group)?.configuration.contains(name.member) == true
        else { return }
        cluster.violations.report(
            "a replica is deleted only after its group has removed it", found: "\(name) is deleted",
            expected: "a committed configuration without that member")
    }

    /// The node of each voter of a group.
    private func voters(of number: GroupNumber) -> [(member: MemberID, node: MemberID)] {
        guard let group = cluster.group(number) else { return [] }
        return group.configuration.voters.map { ($0, group.host(of: $0)) }
    }

    private func checkRemoval(of node: MemberID) {
        cluster.findings.reach(.nodeRemoved)
        for group in cluster.groups.map?.groups.map(\.id) ?? [] {
            let nodes: [MemberID] = voters(of: group).map(\.node)
            let remaining: [MemberID] = nodes.filter(cluster.nodeIDs.contains)
            let running: [MemberID] = remaining.filter { !isLongDown($0) }
            let isLost: Bool = 2 * remaining.count <= nodes.count
            guard nodes.contains(node),
                isLost || !isLongDown(node) && running.count == nodes.count / 2
            else { continue }
            cluster.findings.report(
                Self.majorityProperty,
                found:
                    "node \(node) was removed; group \(group) has voters on \(nodes), of which \(running) are left",
                expected: "a refusal",
                as: !isLost
                    ? .removalWhileDown
                    : cause(ofLossIn: group, removedCount: nodes.count - remaining.count))
        }
    }

    /// The known fault that explains why a removal has left a group without a majority, if any.
    private func cause(ofLossIn group: GroupNumber, removedCount: Int) -> KnownFault? {
        guard removedCount == 1 else { return .quickRemovals }
        let listed: Int = cluster.groups.map?.group(group)?.replicas.count ?? 0
        return listed > voters(of: group).count ? .earlyRemoval : nil
    }

    private func hasHitVoter(_ group: GroupNumber) -> Bool {
        voters(of: group).contains {
            cluster.group(group)?.hitMembers.contains($0.member) == true
                || !cluster.nodeIDs.contains($0.node)
        }
    }

    private func noteSpareReplicas() {
        for group in cluster.groups.map?.groups ?? []
        where group.replicas.count > group.placement.nodes.count {
            let all: [MemberID] = voters(of: group.id).map(\.member)
            for replica in group.replicas
            where !group.placement.nodes.contains(replica.node)
                && all.count(where: { $0 != replica.member }) >= group.placement.nodes.count
            {
                spared.insert(ReplicaName(group: group.id, member: replica.member))
            }
        }
    }

    private func isLongDown(_ node: MemberID) -> Bool {
        downSince[node].map { cluster.scheduler.now - $0 >= Self.noticeTime } ?? false
    }

    private func checkLostReplicas() {
        for group in cluster.groups.map?.groups ?? [] {
            for replica in group.replicas
            where replica.state == .lost
                && lost.insert(ReplicaName(group: group.id, member: replica.member)).inserted
            {
                cluster.findings.reach(.replicaLost)
                let wasHidden: Bool = hidden.contains(
                    ReplicaName(group: group.id, member: replica.member).directory)
                if !wasHidden,
                    cluster.group(group.id)?.hitMembers.contains(replica.member) != true
                {
                    cluster.violations.report(
                        "only a fault or a mistake loses a replica",
                        found: "member \(replica.member) of group \(group.id) is lost",
                        expected: "a directory that survives crashes")
                }
                let members: [MemberID] = voters(of: group.id).map(\.member)
                let kept: [MemberID] = members.filter {
                    !lost.contains(ReplicaName(group: group.id, member: $0))
                }
                guard 2 * kept.count <= members.count else { continue }
                cluster.findings.report(
                    "a replica is given up only while its group has a majority without it",
                    found: "group \(group.id) keeps \(kept) of the voters \(members)",
                    expected: "a majority",
                    as: wasHidden ? .missingVolumes : nil)
            }
        }
    }

    private func checkVoters(of number: GroupNumber, _ old: Configuration, _ new: Configuration) {
        guard let record = cluster.groups.map?.group(number), let group = cluster.group(number),
            new.voters.count < min(old.voters.count, record.placement.nodes.count)
        else { return }
        let dropped: [MemberID] = old.voters.filter {
            !new.voters.contains($0) && cluster.nodeIDs.contains(group.host(of: $0))
                && !lost.contains(ReplicaName(group: number, member: $0))
        }
        guard !dropped.isEmpty else { return }
        weakened.insert(number)
        cluster.findings.report(
            "a healthy voter leaves only after its replacement votes",
            found: "group \(number) drops \(dropped) and has the voters \(new.voters)",
            expected: "at least \(record.placement.nodes.count) voters",
            as: dropped.allSatisfy { spared.contains(ReplicaName(group: number, member: $0)) }
                ? .neededReplicaLeaves : nil)
    }
}
