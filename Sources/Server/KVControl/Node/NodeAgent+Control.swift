// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVShipping
internal import KVStateMachine
internal import Raft

extension NodeAgent: NodeControl {
    var delaysServing: Bool { awaitsInitialGroups || awaitsRestoredGroups || regions.awaitsRole }
    var startupProblem: String? { maintenance.startupProblem }
    var regionRecord: RegionRecord? { regions.record }

    func canStop(_ node: MemberID, _ ticket: Ticket) { maintenance.canStop(node, ticket) }
    func ask(_ question: RelayedQuestion, of node: MemberID, _ ticket: Ticket) {
        relay.ask(question, of: node, ticket)
    }
    func start(_ request: GroupRequest, _ ticket: Ticket) { admin.start(request, ticket) }
    func start(_ request: RegionRequest, _ ticket: Ticket) { regions.start(request, ticket) }
}

extension BackEnd {
    /// Set in the directory's back end.
    var agent: NodeAgent? { member.control as? NodeAgent }
    /// Set if the back end can serve slots of a sharded cluster.
    var service: GroupService? { observer as? GroupService }
}
