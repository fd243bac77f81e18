// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

extension ReplicaStanding {
    init(_ status: NodeStatus, of group: GroupNumber, _ backEnd: BackEnd) {
        let state: MemberState = backEnd.member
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
        if backEnd.agent?.maintenance.isStopping == true {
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
