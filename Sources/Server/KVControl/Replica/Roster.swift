// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// A data group's members as its leader sees them, compared with the plan. It owns nothing.
struct Roster {
    let record: ClusterMap.Group
    let status: NodeStatus
    let table: RoutingTable
    let members: [MemberID]
    /// The members on the planned nodes.
    let planned: [ClusterMap.Replica]
    private let downAfter: Interval

    init(
        _ record: ClusterMap.Group, _ status: NodeStatus, _ table: RoutingTable, downAfter: Interval
    ) {
        let members: [MemberID] = status.configuration?.members.map(\.id) ?? []
        (self.record, self.status, self.table) = (record, status, table)
        (self.members, self.downAfter) = (members, downAfter)
        planned = record.replicas.filter {
            record.placement.nodes.contains($0.node) && members.contains($0.member)
        }
    }

    func isRunning(_ member: MemberID) -> Bool {
        member == status.member
            || status.followers.contains {
                $0.member == member && $0.matchIndex > .zero && $0.silence < downAfter
            }
    }

    var plannedVoterCount: Int { planned.count { status.voters.contains($0.member) } }

    /// True if every planned node has a voter.
    var isComplete: Bool { plannedVoterCount == record.placement.nodes.count }

    /// A planned node that needs a new member.
    var nodeWithoutMember: MemberID? {
        record.placement.nodes.first { node in
            !planned.contains { $0.node == node && ($0.state != .lost || isRunning($0.member)) }
        }
    }

    /// The members that can be removed now. They leave together, so that the group never depends on one of them.
    var spareMembers: [MemberID] {
        let others: [MemberID] = members.filter { id in !planned.contains { $0.member == id } }
        let areRunning: Bool = isComplete && planned.allSatisfy { isRunning($0.member) }
        if areRunning,
            let marked = planned.first(where: { $0.state == .leaving || $0.state == .lost })
        {
            // Before self-healing, a replica cannot return from `leaving` or `lost`, so the member is replaced.
            return table.supportsHealing || members.count == 1 ? [] : [marked.member]
        }
        // Keep the old voters while a planned member is down, because the group may need them for a majority.
        return others.filter {
            areRunning || !status.voters.contains($0)
                || isComplete && status.node(of: $0).flatMap(table.map.node) == nil
        }
    }
}
