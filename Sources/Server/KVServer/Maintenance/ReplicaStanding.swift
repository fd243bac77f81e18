// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// What decides whether a group can rely on a replica. The names are part of the node protocol.
struct ReplicaStanding: Codable, Sendable {
    /// The replica's id in its group.
    var member: MemberID
    var commitIndex: UInt64 = 0
    var appliedIndex: UInt64 = 0
    /// The voters once a change in progress is complete.
    var nextVoters: [MemberID]?
    /// True if a learner becomes a voter when it has caught up.
    var expectsVoter: Bool = false
    var lacksIndexes: Bool = false
    var isDiskFull: Bool = false
    /// Why the replica is of no use, as the rest of a sentence about its node.
    var problem: String?
    /// Between nodes.
    var missingLinks: [HealthSummary.Link] = []
}

extension ReplicaStanding {
    init(_ status: NodeStatus, of group: GroupNumber, _ state: MemberState) {
        self.init(member: status.member)
        (commitIndex, appliedIndex) = (status.commitIndex.rawValue, status.appliedIndex.rawValue)
        isDiskFull = status.isDiskFull
        nextVoters = status.configuration?.change?.voters
        expectsVoter = status.configuration?.joining.isEmpty == false
        lacksIndexes = !state.indexes.status.incomplete.isEmpty
        func node(_ id: MemberID) -> MemberID {
            group == .directory ? id : status.node(of: id) ?? id
        }
        missingLinks = status.health.missingLinks.map {
            HealthSummary.Link(sender: node($0.sender), receiver: node($0.receiver))
        }
        if state.maintenance?.isStopping == true {
            problem = "is shutting down"
        } else if state.isHalted {
            problem = "is halted at a command that crashes it"
        } else if status.health.lostEntry != nil {
            problem = "has committed entries that the leader lacks"
        } else if let own = status.health.degradedMembers.first(where: { $0.member == member }) {
            problem = "is degraded (\(own.cause.name))"
        } else if let stall = status.diskSilence, stall >= .seconds(1) {
            problem = "has a disk that is not responding"
        }
    }
}
