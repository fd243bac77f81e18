// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Decides whether the cluster can spare a node, from what the replicas have said about themselves.
struct StopRules {
    struct Replica {
        let node: MemberID
        /// Its id in the group, as the map or the directory has it.
        let listedID: MemberID
        /// nil if it has not answered.
        var state: ReplicaState?

        var member: MemberID { state?.standing?.member ?? listedID }
        /// Release 0.3.0 reports only the end of its log.
        var progress: UInt64 { state?.standing?.appliedIndex ?? state?.lastIndex ?? 0 }
    }

    struct Group {
        let id: GroupNumber
        var replicas: [Replica]
        /// The nodes that have, or are owed, a replica. Empty for the directory.
        var plannedNodes: [MemberID] = []
        /// What was committed when the survey began.
        var requiredIndex: UInt64 = 0
    }

    let node: MemberID
    let isSharded: Bool
    /// The directory, with all nodes that matter, and then the data groups that use the node.
    var groups: [Group]
    var missingLinks: [HealthSummary.Link] = []

    var verdict: StopVerdict {
        var tooSmall: Group?
        for group in groups {
            let quorums: [[MemberID?]] = quorums(of: group)
            guard !quorums.isEmpty else { return no("\(name(group)) has no leader") }
            guard quorums.contains(where: { $0.contains(node) }) else { continue }
            // The members of a group that is too small must still be well, so that it returns with the node.
            let isSmall: Bool = quorums.allSatisfy { $0.count < 3 }
            if let reason = obstacle(in: group, quorums, needsAll: isSmall) { return no(reason) }
            guard isSmall else { continue }
            if group.replicas.contains(where: { $0.state?.standing?.expectsVoter == true }) {
                return no(loss(of: group) + "a new member has yet to catch up and become a voter")
            }
            tooSmall = tooSmall ?? group
        }
        if let group = tooSmall {
            let remedy: String = group.id == .directory ? "add members" : "add replicas"
            return StopVerdict(
                node, .never, loss(of: group) + "it has fewer than 3 voters; \(remedy)")
        }
        let subject: String = isSharded ? "every group keeps" : "the cluster keeps"
        return StopVerdict(node, .yes, "\(subject) a healthy, connected majority")
    }

    /// True if a replica that works has yet to apply what was committed when the survey began.
    var hasLaggingReplica: Bool {
        groups.contains { group in
            group.replicas.contains {
                $0.state?.isServing == true && $0.progress < group.requiredIndex
            }
        }
    }

    /// The sets of nodes that each need a majority, now or soon. nil stands for a voter whose node is gone.
    private func quorums(of group: Group) -> [[MemberID?]] {
        var quorums: [[MemberID?]] = []
        for replica in group.replicas where replica.progress >= group.requiredIndex {
            guard let state = replica.state, state.hasLeader, state.isServing else { continue }
            for voters in [state.voters, state.standing?.nextVoters ?? state.voters] {
                let nodes: [MemberID?] = voters.map { voter in
                    group.replicas.first { $0.member == voter }?.node
                }
                if !quorums.contains(nodes) { quorums.append(nodes) }
            }
        }
        return quorums.isEmpty || group.plannedNodes.isEmpty
            ? quorums : quorums + [group.plannedNodes]
    }

    private func obstacle(in group: Group, _ quorums: [[MemberID?]], needsAll: Bool) -> String? {
        let usable: [Replica] = group.replicas.filter {
            $0.node != node && problem(of: $0.node, in: group) == nil
        }
        func lacking(_ nodes: [MemberID]) -> [MemberID?]? {
            quorums.first { quorum in
                let count: Int = nodes.count(where: quorum.contains)
                return needsAll ? count < quorum.count { $0 != node } : 2 * count <= quorum.count
            }
        }
        if let quorum = lacking(usable.map(\.node)) {
            let problems: [String] = quorum.filter { $0 != node }.compactMap { other in
                guard let other else { return "a voter that has left is not replaced yet" }
                return problem(of: other, in: group).map { "\(name(other)) \($0)" }
            }
            let fallback: String = "its voters are changing"
            return loss(of: group)
                + (problems.isEmpty ? fallback : problems.joined(separator: ", and "))
        }
        let links: [HealthSummary.Link] = missingLinks.filter { link in
            [link.sender, link.receiver].allSatisfy { end in usable.contains { $0.node == end } }
        }
        // The next leader needs working links with a majority.
        let hasCandidate: Bool = usable.contains { candidate in
            let unlinked: [MemberID] = links.compactMap { $0.otherEnd(from: candidate.node) }
            return lacking(usable.map(\.node).filter { !unlinked.contains($0) }) == nil
        }
        if !hasCandidate, let link = links.first {
            return loss(of: group)
                + "\(name(link.sender)) and \(name(link.receiver)) cannot exchange messages"
        }
        let own: ReplicaStanding? = group.replicas.first { $0.node == node }?.state?.standing
        // A group that takes no writes anyway may be restarted, for example onto larger disks.
        let full: [MemberID] = usable.filter { $0.state?.standing?.isDiskFull == true }.map(\.node)
        let writable: [MemberID] = usable.map(\.node).filter { !full.contains($0) }
        if let first = full.first, own?.isDiskFull == false, lacking(writable) != nil,
            lacking(writable + [node]) == nil
        {
            return loss(of: group) + "\(name(first)) has a full disk"
        }
        if own?.lacksIndexes == false, !usable.isEmpty,
            usable.allSatisfy({ $0.state?.standing?.lacksIndexes == true })
        {
            return "only \(name(node)) has all indexes of \(name(group))"
        }
        return nil
    }

    /// Why a group cannot rely on a node, as the rest of a sentence about the node.
    private func problem(of other: MemberID, in group: Group) -> String? {
        guard let directory = groups.first?.replicas.first(where: { $0.node == other }) else {
            return "has left, and its replica is not replaced yet"
        }
        guard let process = directory.state else { return "does not answer" }
        if let problem = process.standing?.problem { return problem }
        guard let replica = group.replicas.first(where: { $0.node == other }),
            let state = replica.state
        else { return "has no running replica of it yet" }
        if let problem = state.standing?.problem { return problem }
        if !state.isServing { return "is catching up" }
        if !state.hasLeader { return "knows no leader" }
        if !state.voters.contains(replica.member) { return "is not a voter yet" }
        if state.awaitsIndexes == true { return "is building its indexes" }
        guard replica.progress < group.requiredIndex else { return nil }
        return "is \(group.requiredIndex - replica.progress) entries behind"
    }

    private func no(_ reason: String) -> StopVerdict { StopVerdict(node, .notNow, reason) }

    private func loss(of group: Group) -> String {
        "\(name(group)) has no healthy majority without \(name(node)): "
    }

    private func name(_ node: MemberID) -> String { "\(isSharded ? "node" : "member") \(node)" }

    private func name(_ group: Group) -> String {
        group.id != .directory ? "group \(group.id)" : isSharded ? "the directory" : "the cluster"
    }
}

extension HealthSummary.Link {
    /// nil if the link does not touch the node.
    func otherEnd(from node: MemberID) -> MemberID? {
        sender == node ? receiver : receiver == node ? sender : nil
    }
}
