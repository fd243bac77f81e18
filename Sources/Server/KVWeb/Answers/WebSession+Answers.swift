// SPDX-License-Identifier: Apache-2.0

package import KVControl
internal import KVGateway
internal import KVStateMachine
internal import Raft
internal import SwiftRaftHTTP
internal import SwiftRaftJSON

/// What the shell has found out for a ``WebQuestion``.
package enum WebAnswer: Sendable {
    case report(MemberReport)
    case verdict(StopVerdict)
    /// The body of another member's `GET /v1/cluster`; nil if it does not answer.
    case relayed([UInt8]?)
}

extension WebSession {
    /// Answers what ``takeQuestion()`` asked for.
    package mutating func answer(_ answer: WebAnswer) {
        guard !progress.isAnswered, case .question = exchange?.route else { return }
        switch answer {
        case .report(let report): self.answer(report)
        case .verdict(let verdict): tell(verdict)
        case .relayed(let body?): respond(.ok, "application/json", body)
        case .relayed(nil):
            fail(WebError(.unavailable, "TRYAGAIN", "that member does not answer this member"))
        }
    }

    private mutating func tell(_ verdict: StopVerdict) {
        guard verdict.answer != .unknownMember else {
            return fail(.notFound(verdict.reason))
        }
        let body: JSON = [
            "id": .integer(verdict.node.rawValue), "canStop": .bool(verdict.answer == .yes),
            "permanent": .bool(verdict.answer == .never), "reason": .string(verdict.reason),
        ]
        respond(verdict.answer == .yes ? .ok : .conflict, "application/json", body.text() + "\n")
    }

    package mutating func answer(_ report: MemberReport) {
        guard let exchange, !progress.isAnswered, case .question(let question) = exchange.route
        else { return }
        switch question {
        case .cluster, .report: respond(.ok, "application/json", report.clusterBody)
        case .canStop:
            tell(StopVerdict(report.status.member, .notNow, "this member is starting"))
        case .groups: respond(.ok, "application/json", report.groups.text() + "\n")
        case .metrics: respond(.ok, MetricsWriter.type, report.metrics)
        case .snapshot:
            if !exchange.head.takesChunks {
                fail(
                    WebError(
                        .versionNotSupported, "BADREQUEST",
                        "a backup needs chunked encoding; use HTTP/1.1"))
            } else if report.isReadable {
                sendSnapshot(report.status.snapshotIndex)
            } else {
                fail(
                    WebError(
                        .unavailable, "CLUSTERDOWN",
                        "cannot take an up-to-date snapshot; try another member, or see this member's log"
                    ))
            }
        case .readiness(let verbose): tellReadiness(report, verbose)
        }
    }

    private mutating func tellReadiness(_ report: MemberReport, _ verbose: Bool) {
        var checks = [
            ("leader", report.status.leader != nil, "no leader is known"),
            (
                "read", report.isReadable,
                report.status.halt == nil
                    ? "cannot confirm a read with a majority" : "halted after repeated crashes"
            ),
            ("disk", !report.isDiskSilent, "the disk is not responding"),
        ]
        // The groups serve while the directory has no majority.
        if !report.isReadable, report.isServing, report.sharding?.servesKeys == true {
            checks.removeFirst(2)
        }
        if report.isCreatingGroups {
            checks.append(("groups", false, "the cluster is creating its groups"))
        } else if report.sharding != nil {
            let groups: String = report.startingGroups.map { String($0) }.joined(separator: ", ")
            checks.append(
                ("groups", groups.isEmpty, "replicas are catching up, in groups \(groups)"))
        }
        if let problem = report.startupProblem, report.startingGroups.isEmpty {
            checks.append(("startup", false, problem))
        }
        if let problem = report.indexes.problem { checks.append(("indexes", false, problem)) }
        if let problem = report.health.unreadiness { checks.append(("progress", false, problem)) }
        let failed = checks.filter { !$0.1 }
        var text = failed.isEmpty ? "ok\n" : failed.map { "not ready: \($0.2)\n" }.joined()
        if verbose {
            text =
                checks.map { $0.1 ? "[+]\($0.0) ok\n" : "[-]\($0.0) failed: \($0.2)\n" }.joined()
                + (failed.isEmpty ? "ready\n" : "not ready\n")
        }
        respond(failed.isEmpty ? .ok : .unavailable, "text/plain; charset=utf-8", text)
    }
}
