// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Follows a node after its start, until it votes in the directory and in every group that counts on it.
///
/// Replicas that it gets after that do not count, because a move adds a voter before it removes one.
struct OwedReplicas {
    /// What the node still lacks; nil if it lacks nothing that it can get at present.
    private(set) var problem: String?
    private var isComplete: Bool = false
    /// Since when a group has lacked a node that this one could replace, in milliseconds.
    private var vacantSince: UInt64?

    /// The directory's leader fills a vacancy within this time, unless no node has room for the replica.
    private static var vacancyTimeout: UInt64 { 15_000 }

    /// - Parameters:
    ///   - status: The directory's, once it has caught up.
    ///   - down: The nodes that are unreachable.
    mutating func review(
        _ status: NodeStatus, _ map: ClusterMap?, _ reports: @autoclosure () -> [GroupReport],
        down: @autoclosure () -> Set<MemberID>, at now: UInt64
    ) {
        guard !isComplete, let directory = status.configuration else { return }
        let node: MemberID = status.member
        problem = nil
        if directory.futureVoters.contains(node), !directory.voters.contains(node) {
            return problem = "the member is not a voter yet"
        }
        guard let map else { return isComplete = true }
        guard let record = map.node(node) else { return problem = "the node is registering" }
        let (reports, down): ([GroupReport], Set<MemberID>) = (reports(), down())
        let wanted: Int = min(map.replicaCount, directory.members.count)
        let vacant: [ClusterMap.Group] = map.groups.filter {
            !record.isDraining && !$0.placement.nodes.contains(node)
                && $0.placement.nodes.count(where: directory.contains) < wanted
        }
        vacantSince = vacant.isEmpty ? nil : vacantSince ?? now
        let awaitsPlan: Bool = now < (vacantSince ?? now) + Self.vacancyTimeout
        let owed: [ClusterMap.Group] = map.groups.filter { group in
            guard group.placement.nodes.contains(node) else {
                return awaitsPlan && vacant.contains { $0.id == group.id }
            }
            // A group that has all its voters elsewhere is only moving a replica here.
            let others: Int = group.replicas.count {
                $0.node != node && $0.isKnownVoter && $0.state != .lost
                    && directory.contains($0.node)
            }
            let report: GroupReport? = reports.first { $0.group == group.id }
            if others >= wanted, group.replica(on: node)?.isKnownVoter != true { return false }
            return !Self.isSettled(report, among: group.placement.nodes.count, in: directory)
        }
        isComplete = owed.isEmpty
        // A group that waits for an operator must not keep the node from serving the other groups.
        let advancing: [String] = owed.filter { group in
            let halt: Halt? = reports.first { $0.group == group.id }?.status?.halt
            return group.hasMajority(without: down) && halt?.resolution.needsIntervention != true
        }.map { "\($0.id)" }
        if !advancing.isEmpty {
            problem = "replicas are being restored, in groups \(advancing.joined(separator: ", "))"
        }
    }

    /// True if the replica votes, and the voter that it replaces has been removed.
    /// - Parameter planned: The number of replicas that the group is to have.
    private static func isSettled(
        _ report: GroupReport?, among planned: Int, in directory: Configuration
    ) -> Bool {
        guard let report, report.isServing, !report.indexes.isRestoring, let status = report.status,
            status.voters.contains(status.member), status.configuration?.change?.isJoint != true,
            status.configuredAt <= status.commitIndex
        else { return false }
        // Without a surplus, a departed voter waits for another node's copy, which can take hours.
        guard status.voters.count > planned else { return true }
        let nodes: [MemberID] = status.voters.compactMap(status.node(of:))
        return nodes.allSatisfy(directory.contains) && Set(nodes).count == nodes.count
    }
}
