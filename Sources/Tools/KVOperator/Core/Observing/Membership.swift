// SPDX-License-Identifier: Apache-2.0

/// The members as the leader lists them, each with its pod and its health.
struct Membership {
    struct Node {
        let id: Int
        let ordinal: Int
        let isVoter: Bool
        /// nil unless the pod has answered as this member.
        let report: NodeReport?
        /// nil if the pod is ready, and all of its replicas have caught up.
        let problem: String?
    }

    /// Sorted by ordinal.
    let nodes: [Node]
    let leader: Survey.Answer
    let map: GroupMap?

    /// - Throws: If there is no leader, or the cluster is not one that the operator can manage.
    init(_ seen: Observation) throws(Progress) {
        guard let leader = seen.survey.leader else {
            let denied: Pod? = seen.pods.first {
                seen.survey.failures[$0.ordinal]?.isDenial == true
            }
            if let denied, let problem = seen.problem(ofPod: denied.ordinal) {
                throw .stalled(.invalidSecret, problem)
            }
            let problems: [String] = (0..<seen.podCount).compactMap(seen.problem(ofPod:))
            let details: [String] = ["no pod reports that it is the leader"] + problems.prefix(3)
            throw .waiting(
                seen.hasFormed ? .unavailable : .creating, details.joined(separator: "; "))
        }
        let expected: String = seen.cluster.clusterID ?? leader.report.clusterID
        if let other = seen.survey.answers.first(where: { $0.report.clusterID != expected }) {
            throw .stalled(
                .foreignData,
                "\(seen.cluster.pod(other.ordinal)) belongs to cluster \(other.report.clusterID), not to \(expected)"
            )
        }
        var nodes: [Node] = []
        for member in leader.report.members {
            guard let ordinal = seen.cluster.ordinal(ofPeer: member.address) else {
                throw .stalled(
                    .foreignMember,
                    "member \(member.id) at \(member.address) is not a pod of this resource: run kvcli member remove \(member.id)"
                )
            }
            let report: NodeReport? = seen.survey.report(of: ordinal).flatMap {
                $0.id == member.id ? $0 : nil
            }
            nodes.append(
                Node(
                    id: member.id, ordinal: ordinal, isVoter: member.isVoter, report: report,
                    problem: Self.problem(of: ordinal, report, seen)))
        }
        self.nodes = nodes.sorted { $0.ordinal < $1.ordinal }
        self.leader = leader
        map = seen.survey.map
    }

    private static func problem(of ordinal: Int, _ report: NodeReport?, _ seen: Observation)
        -> String?
    {
        if let problem = seen.problem(ofPod: ordinal) { return problem }
        let name: String = seen.cluster.pod(ordinal)
        guard let report else { return "\(name) is joining" }
        let groups: [GroupMap.Group] = seen.survey.map?.groups ?? []
        let isCurrent: Bool = ([0] + groups.filter { $0.nodes.contains(report.id) }.map(\.id))
            .allSatisfy { group in
                guard let replica = report.replica(of: group) else { return false }
                return replica.isServing && seen.survey.hasCaughtUp(replica)
                    && (replica.isVoter || group == 0)
            }
        guard isCurrent else { return "\(name) is catching up" }
        return seen.pod(ordinal)?.isReady == true ? nil : "\(name) is not ready"
    }

    var clusterID: String { leader.report.clusterID }

    /// The number of pods that all members need.
    var podCount: Int { nodes.last.map { $0.ordinal + 1 } ?? 0 }

    /// True if every member has the leader's member list. No later leader can undo a removal then.
    var isUnanimous: Bool { nodes.allSatisfy { $0.report?.members == leader.report.members } }

    func node(at ordinal: Int) -> Node? { nodes.first { $0.ordinal == ordinal } }

    /// A group that has no majority of serving replicas, as a phrase.
    var unavailableGroup: String? {
        groupWithoutMajority { node, group in node.report?.replica(of: group)?.isServing == true }
    }

    /// A group that has no healthy majority without the pod, as a phrase.
    func group(needing ordinal: Int) -> String? {
        groupWithoutMajority { node, _ in node.ordinal != ordinal && node.problem == nil }
    }

    /// A group in which the nodes that count are no majority, as a phrase.
    func groupWithoutMajority(counting counts: (Node, _ group: Int) -> Bool) -> String? {
        let voters: GroupMap.Group = GroupMap.Group(id: 0, nodes: nodes.filter(\.isVoter).map(\.id))
        let group: GroupMap.Group? = ([voters] + (map?.groups ?? [])).first { group in
            2 * nodes.count { group.nodes.contains($0.id) && counts($0, group.id) }
                <= group.nodes.count
        }
        return group.map { $0.id == 0 ? "the cluster" : "group \($0.id)" }
    }
}
