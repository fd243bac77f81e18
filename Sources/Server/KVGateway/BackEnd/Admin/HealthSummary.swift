// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The problems that any of a node's replicas knows of, with node ids in place of the member ids of data groups.
package struct HealthSummary {
    package struct Link: Codable, Equatable, Sendable {
        package let sender: MemberID
        package let receiver: MemberID

        package init(sender: MemberID, receiver: MemberID) {
            self.sender = sender
            self.receiver = receiver
        }
    }

    package let node: MemberID
    package private(set) var degraded: [(node: MemberID, cause: DegradedMember.Cause)] = []
    package private(set) var missingLinks: [Link] = []
    package private(set) var lostEntry: LogIndex?
    package private(set) var clockAlarm: ClockAlarm?
    package let foreignCaller: Introduction?
    package let nodes: [MemberID]
    /// Set while this node has no leader, and runs at another address than its log has for it.
    private var misplacement: (actual: String, logged: String)?

    package static var lostEntryAdvice: String {
        "another member has probably started from an old copy of its data; to keep this member's data, stop all members and run kvd recover on this one"
    }

    /// - Parameter status: That of the directory, or of an unsharded member.
    package init(_ status: NodeStatus, _ replicas: [GroupReport]) {
        (node, foreignCaller) = (status.member, status.foreignCaller)
        nodes = status.voters + status.learners
        if status.leader == nil, let actual = status.advertisedAddress,
            let own = status.configuration?.members.first(where: { $0.id == status.member }),
            own.address != actual
        {
            misplacement = (actual, own.address)
        }
        add(status) { $0 }
        for replica in replicas where replica.group != 0 {
            if let status = replica.status { add(status) { status.node(of: $0) ?? $0 } }
        }
    }

    private mutating func add(_ status: NodeStatus, node: (MemberID) -> MemberID) {
        for member in status.health.degradedMembers
        where !degraded.contains(where: { $0 == (node(member.member), member.cause) }) {
            degraded.append((node(member.member), member.cause))
        }
        for link in status.health.missingLinks.map({
            Link(sender: node($0.sender), receiver: node($0.receiver))
        }) where !missingLinks.contains(link) {
            missingLinks.append(link)
        }
        lostEntry = lostEntry ?? status.health.lostEntry
        clockAlarm = clockAlarm ?? status.clockAlarm
    }

    /// Why clients should use another node. Nodes that are degraded in different groups must not all leave the service.
    package var unreadiness: String? {
        lostEntry != nil || 2 * Set(degraded.map(\.node)).count < nodes.count ? ownProblem : nil
    }

    private var ownProblem: String? {
        if let lostEntry {
            return
                "the leader is missing committed entries, from index \(lostEntry); \(Self.lostEntryAdvice)"
        }
        return degraded.first { $0.node == node }.map { "member \(node) is degraded: \($0.cause)" }
    }

    /// The most serious problem of this node. The links of a degraded node are that node's problem.
    package var problem: String? {
        if let ownProblem { return ownProblem }
        if let (actual, logged) = misplacement {
            return
                "member \(node) runs at \(actual), but its logged address is \(logged); if you have moved it, run kvcli member move \(node) \(actual), or use kvd recover if a majority has moved"
        }
        if let caller = foreignCaller {
            return
                "member \(caller.member) of another cluster, \(caller.cluster?.description ?? ""), calls this member; two clusters may be serving the same clients"
        }
        return missingLinks.first { link in
            [link.sender, link.receiver].contains(node)
                && !degraded.contains { [link.sender, link.receiver].contains($0.node) }
        }.map { "messages from member \($0.sender) do not reach member \($0.receiver)" }
    }

    func infoLines(_ indexes: IndexStatus) -> [(name: String, value: String)] {
        [
            (
                "raft_degraded",
                degraded.map { "\($0.node):\($0.cause.name)" }.joined(separator: " ")
            ),
            (
                "raft_missing_links",
                missingLinks.map { "\($0.sender)>\($0.receiver)" }.joined(separator: " ")
            ),
            ("raft_problem", problem ?? indexes.problem ?? ""),
        ]
    }
}
