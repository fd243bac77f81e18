// SPDX-License-Identifier: Apache-2.0

/// Says whether a pod may stop now. kvd decides that, unless a pod is too old to be asked.
struct StopCheck {
    let seen: Observation
    /// nil if the member list is not known.
    let members: Membership?

    func verdict(on ordinal: Int) -> StopVerdict {
        if let members, members.node(at: ordinal) == nil { return .allowed }
        guard seen.survey.hasPodWithoutCanStop else {
            return seen.survey.verdicts[ordinal] ?? .notYet(reason: "no node has answered can-stop")
        }
        guard let members else { return .notYet(reason: "no pod reports that it is the leader") }
        return Self.estimate(for: ordinal, members)
    }

    /// The rule for releases up to 0.3.0. It cannot see indexes, or the links between the nodes.
    private static func estimate(for ordinal: Int, _ members: Membership) -> StopVerdict {
        let others: [Membership.Node] = members.nodes.filter { $0.ordinal != ordinal }
        if let problem = others.compactMap(\.problem).first { return .notYet(reason: problem) }
        guard members.map?.isSettled != false else { return .notYet(reason: "replicas are moving") }
        guard let group = members.group(needing: ordinal) else { return .allowed }
        if let learner = others.first(where: { !$0.isVoter }), members.nodes.count <= 7 {
            return .notYet(reason: "member \(learner.id) is not a voter yet")
        }
        return .never(reason: "\(group) would lose its majority")
    }
}
