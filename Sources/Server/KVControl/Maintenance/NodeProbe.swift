// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Asks other nodes a question that is quick to answer. It owns nothing.
struct NodeProbe {
    let member: MemberState
    unowned let calls: GroupCalls

    /// In milliseconds.
    private static var timeout: UInt64 { 1000 }

    /// Calls back with nil at once if the node has no connection to this one.
    func ask(
        _ question: GroupQuestion, of group: GroupNumber = .directory, on node: MemberID,
        timeout: UInt64 = Self.timeout, _ body: @escaping (KVReply?) -> Void
    ) {
        guard member.locate?().first(where: { $0.id == node })?.isDown != true else {
            return body(nil)
        }
        calls.askAgainIfLost(question, of: group, on: node, timeout: timeout, completion: body)
    }

    func askState(
        of group: GroupNumber = .directory, on node: MemberID,
        _ body: @escaping (ReplicaState?) -> Void
    ) {
        ask(.state, of: group, on: node) { body($0?.decoded(as: ReplicaState.self)) }
    }

    /// Finds the nodes with which this one can exchange messages, for ``GroupQuestion/reach(_:)``.
    func reach(_ nodes: [MemberID], _ answer: @escaping (KVReply?) -> Void) {
        var reached: [MemberID] = []
        let all: Countdown = Countdown { answer(.bytes(.encoding(reached.sorted()))) }
        for node in member.status?.configuration?.members.map(\.id) ?? []
        where nodes.contains(node) {
            all.enter()
            ask(.applied(0), on: node) { reply in
                if reply != nil { reached.append(node) }
                all.leave()
            }
        }
        all.leave()
    }

    /// Asks a node whose state has a ``ReplicaStanding``. Earlier releases do not know the question.
    /// - Parameter body: Gets the nodes that it reaches; nil if it does not answer.
    func ask(
        _ node: MemberID, toReach others: [MemberID], _ body: @escaping ([MemberID]?) -> Void
    ) {
        ask(.reach(others), on: node, timeout: Self.timeout + Self.timeout / 2) { reply in
            body(reply?.decoded(as: [MemberID].self))
        }
    }
}
