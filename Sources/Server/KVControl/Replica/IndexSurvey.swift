// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Tells a group's leader whether other replicas have built their indexes, before it leaves the group's searches to them.
final class IndexSurvey {
    private struct Answer {
        /// When the replica last said that it is ready, in milliseconds.
        var readyAt: UInt64?
        var nextQuestion: UInt64 = 0
    }

    private let group: GroupNumber
    private let member: MemberState
    private let calls: GroupCalls
    /// By node. Only looked up.
    private var answers: [MemberID: Answer] = [:]

    init(_ group: GroupNumber, _ member: MemberState, _ calls: GroupCalls) {
        (self.group, self.member, self.calls) = (group, member, calls)
    }

    /// False until the replicas on all these nodes have answered, so call it again.
    func areReady(_ nodes: [MemberID]) -> Bool {
        guard calls.table?.supportsHealing == true, member.node.inspect({ $0.indexCount }) > 0
        else { return true }
        for node in nodes where member.now >= answers[node, default: Answer()].nextQuestion {
            ask(node)
        }
        return nodes.allSatisfy { node in
            answers[node]?.readyAt.map { member.now < $0 + 2 * GroupCalls.timeout } ?? false
        }
    }

    private func ask(_ node: MemberID) {
        answers[node, default: Answer()].nextQuestion = .max
        calls.askState(of: group, on: node) { [self] state in
            // A replica that does not answer must not hold up the plan.
            answers[node] = Answer(
                readyAt: state?.awaitsIndexes == true ? nil : member.now,
                nextQuestion: member.now + 200)
        }
    }
}
