// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVRouting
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
    /// The replicas that a disk error has stopped.
    var failed: Set<ReplicaName> = []

    private unowned let cluster: ShardedCluster
    /// Only looked up.
    private var configurations: [GroupNumber: Configuration] = [:]
    /// The replicas that the map has ever listed as lost.
    private var lost: Set<ReplicaName> = []
    /// The replicas whose directories the map has recorded. A node that restarts may give up the others.
    private var recorded: Set<ReplicaName> = []
    /// The fewest nodes that a plan has given each group since it last lost a voter. Only looked up.
    private var fewestPlanned: [GroupNumber: Int] = [:]
    /// The replicas that were leaving while the map could not take that back.
    private var committedToLeave: Set<ReplicaName> = []

    /// Every node knows by then that another one is down.
    static var noticeTime: Interval { .milliseconds(1500) }
    private static var majorityProperty: String {
        "an accepted command never costs a group its majority"
    }

    init(_ cluster: ShardedCluster) { self.cluster = cluster }

    /// Takes a group's configuration after each committed entry.
    func observe(_ new: Configuration, of group: GroupNumber) {
        if group == .directory { checkReplicas() }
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
        let hasSlots: Bool = cluster.groups.slots[name.group]?.owners.includes(name.group) == true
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
        for group in cluster.dataGroupNumbers {
            let nodes: [MemberID] = voters(of: group).map(\.node)
            let remaining: [MemberID] = nodes.filter(cluster.nodeIDs.contains)
            let running: [MemberID] = remaining.filter { !isLongDown($0) }
            let isLost: Bool = 2 * remaining.count <= nodes.count
            guard nodes.contains(node),
                isLost || !isLongDown(node) && running.count == nodes.count / 2
            else { continue }
            cluster.violations.report(
                Self.majorityProperty,
                found:
                    "node \(node) was removed; group \(group) has voters on \(nodes), of which \(running) are left",
                expected: "a refusal")
        }
    }

    /// True if a group was planned on fewer nodes than the fault budget assumes, and a fault has cost it its majority.
    var hasOverspentBudget: Bool {
        (cluster.groups.map?.groups ?? []).contains { record in
            let members: [MemberID] = voters(of: record.id).map(\.member)
            return members.count < 3
                && members.contains { cluster.group(record.id)?.hitMembers.contains($0) == true }
        }
    }

    /// True if a group needs a replica that was created while a volume was missing.
    ///
    /// A voter without a recorded directory does not count, because its node gives it up at a restart.
    func isNeeded(directory: String, hiding others: Set<String>) -> Bool {
        (cluster.groups.map?.groups ?? []).contains { group in
            let names: [String] = group.replicas.map {
                ReplicaName(group: group.id, member: $0.member).directory
            }
            let kept: Int = voters(of: group.id).count { voter in
                let name: ReplicaName = ReplicaName(group: group.id, member: voter.member)
                return !others.contains(name.directory) && !lost.contains(name)
                    && recorded.contains(name)
                    && group.placement.nodes.contains(voter.node)
            }
            return names.contains(directory) && 2 * kept <= names.count
        }
    }

    private func isLongDown(_ node: MemberID) -> Bool {
        downSince[node].map { cluster.scheduler.now - $0 >= Self.noticeTime } ?? false
    }

    private func checkReplicas() {
        let isOld: Bool =
            cluster.leader(of: .directory)?.status.machineVersion ?? .first
            < StoreFeature.selfHealing.version
        for group in cluster.groups.map?.groups ?? [] where !group.initialNodes.isEmpty {
            fewestPlanned[group.id] = min(
                fewestPlanned[group.id] ?? .max, group.placement.nodes.count)
            for replica in group.replicas {
                let name: ReplicaName = ReplicaName(group: group.id, member: replica.member)
                if replica.state == .created { recorded.insert(name) }
                if replica.state == .leaving, isOld { committedToLeave.insert(name) }
                if replica.state == .created, lost.contains(name) {
                    cluster.findings.reach(.replicaCameBack)
                }
                guard replica.state == .lost, lost.insert(name).inserted else { continue }
                cluster.findings.reach(.replicaLost)
                guard recorded.contains(name), !hidden.contains(name.directory),
                    !failed.contains(name),
                    cluster.group(group.id)?.hitMembers.contains(replica.member) != true
                else { continue }
                cluster.violations.report(
                    "only a fault or a mistake loses a replica",
                    found: "member \(replica.member) of group \(group.id) is lost",
                    expected: "a directory that survives crashes")
            }
        }
    }

    /// A leader may act on an earlier plan, so the smallest one counts.
    private func checkVoters(of number: GroupNumber, _ old: Configuration, _ new: Configuration) {
        guard let record = cluster.groups.map?.group(number), let group = cluster.group(number),
            new.voters.count < old.voters.count,
            let planned = fewestPlanned.updateValue(record.placement.nodes.count, forKey: number),
            new.voters.count < planned
        else { return }
        let dropped: [MemberID] = old.voters.filter {
            let name: ReplicaName = ReplicaName(group: number, member: $0)
            return !new.voters.contains($0) && cluster.nodeIDs.contains(group.host(of: $0))
                && !lost.contains(name) && !committedToLeave.contains(name)
        }
        guard !dropped.isEmpty else { return }
        cluster.violations.report(
            "a healthy voter leaves only after its replacement votes",
            found: "group \(number) drops \(dropped) and has the voters \(new.voters)",
            expected: "at least \(planned) voters")
    }
}
