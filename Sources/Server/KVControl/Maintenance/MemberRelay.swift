// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
package import Raft

/// Sends ``RelayedQuestion``s to other members, and answers theirs.
package final class MemberRelay {
    /// Calls back with the body of `GET /v1/cluster`.
    package var describe: ((@escaping ([UInt8]) -> Void) -> Void)?

    private let probe: NodeProbe
    private let control: ClientControl

    init(_ probe: NodeProbe, _ control: ClientControl) {
        (self.probe, self.control) = (probe, control)
    }

    /// Calls back with nil if the member does not answer. An iteration has to follow.
    package func report(of node: MemberID, _ body: @escaping ([UInt8]?) -> Void) {
        ask(.report, of: node) { if case .bytes(let text) = $0 { body(text) } else { body(nil) } }
    }

    /// `KV.MEMBER RELAY`
    func ask(_ question: RelayedQuestion, of node: MemberID, _ ticket: Ticket) {
        ask(question, of: node) { reply in
            guard let reply else {
                return ticket.refuse("TRYAGAIN member \(node) does not answer this member")
            }
            ticket.answer { $0.append(reply, to: &$1) }
        }
    }

    private func ask(
        _ question: RelayedQuestion, of node: MemberID, _ body: @escaping (KVReply?) -> Void
    ) {
        guard probe.member.view.supports(.release4Commands),
            probe.member.status?.configuration?.contains(node) == true
        else { return body(nil) }
        probe.ask(.relayed(question), on: node, body)
    }

    func answer(_ question: RelayedQuestion, _ reply: @escaping (KVReply?) -> Void) {
        switch question {
        case .report:
            guard let describe else { return reply(nil) }
            describe { reply(.bytes($0)) }
        case .slowLog(let count): reply(probe.member.diagnostics.slowLog.latest(max(0, count)))
        case .clients(let words, let kills):
            control.answer(words, kills: kills, reply)
        }
    }
}
