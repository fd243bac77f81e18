// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
package import Raft

/// Tells operators and orchestrators whether a node may stop, and whether this node has fully returned after its start.
package final class Maintenance {
    /// True once the process is shutting down.
    var isStopping: Bool = false

    private unowned let backEnd: BackEnd
    private let admin: GroupAdmin
    private let probe: NodeProbe
    private let links: StartupLinks
    private var hasCheckedLinks: Bool = false
    private var owed: OwedReplicas = OwedReplicas()
    /// For each node that is being surveyed, the callers that have asked since. They share the next survey.
    private var waiting: [MemberID: [(StopVerdict) -> Void]] = [:]

    init(_ backEnd: BackEnd, _ admin: GroupAdmin) {
        (self.backEnd, self.admin) = (backEnd, admin)
        probe = NodeProbe(member: backEnd.member, calls: admin.calls)
        links = StartupLinks(probe)
    }

    /// The votes and replicas that the node has yet to get after its start; nil if there are none.
    package var startupProblem: String? {
        review()
        return owed.problem
    }

    func review() {
        guard backEnd.hasCaughtUp, let status = backEnd.member.status else { return }
        owed.review(
            status, admin.map, admin.reports, down: Set(admin.health.unreachable()),
            at: backEnd.member.now)
        // Otherwise the first probe, perhaps during a later outage, would start the check.
        if !exchange(&hasCheckedLinks, with: true) { links.check { _ in } }
    }

    /// Calls back with nil once the node has had working links with all running nodes. An iteration has to follow.
    package func checkLinks(_ body: @escaping (String?) -> Void) { links.check(body) }

    /// An iteration has to follow.
    package func canStop(_ node: MemberID, _ body: @escaping (StopVerdict) -> Void) {
        guard waiting[node] == nil else { return waiting[node, default: []].append(body) }
        survey(node, for: [body])
    }

    /// `KV.MEMBER CANSTOP`
    func canStop(_ node: MemberID, _ ticket: Ticket) {
        canStop(node) { verdict in
            guard verdict.answer != .unknownMember else {
                return ticket.refuse("ERR \(verdict.reason)")
            }
            let reply: KVReply = .map([
                "id": .number(node.rawValue), "can_stop": .number(verdict.answer == .yes ? 1 : 0),
                "permanent": .number(verdict.answer == .never ? 1 : 0),
                "reason": .text(verdict.reason),
            ])
            ticket.answer { $0.append(reply, to: &$1) }
        }
    }

    private func survey(_ node: MemberID, for callers: [(StopVerdict) -> Void]) {
        waiting[node] = []
        let finish: (StopVerdict) -> Void = { [weak self] verdict in
            let next: [(StopVerdict) -> Void] = self?.waiting.removeValue(forKey: node) ?? []
            if !next.isEmpty { self?.survey(node, for: next) }
            for caller in callers { caller(verdict) }
        }
        admin.refresh { [probe] admin, isCurrent in
            guard isCurrent, let configuration = admin.member.status?.configuration else {
                let reason: String =
                    "the member that was asked cannot confirm the cluster's state with a leader"
                return finish(StopVerdict(node, .notNow, reason))
            }
            guard configuration.contains(node) else {
                return finish(StopVerdict(node, .unknownMember, "there is no member \(node)"))
            }
            guard admin.member.view.supports(.selfHealing) else {
                let reason: String =
                    "members before release 0.3.0 cannot be asked; use kvcli endpoint health"
                return finish(StopVerdict(node, .never, reason))
            }
            StopSurvey(node, configuration, admin.map, probe, completion: finish).start()
        }
    }
}
