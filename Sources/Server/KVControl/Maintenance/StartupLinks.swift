// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Confirms once after a start that the node can exchange messages with every node that runs.
///
/// A node counts as running if another reaches it. Stale DNS records are the usual cause of a missing link.
final class StartupLinks {
    private let probe: NodeProbe
    private var isConfirmed: Bool = false
    private var isChecking: Bool = false
    private var problem: String? = "the links to the other members are being checked"
    private var waiting: [(String?) -> Void] = []

    /// A readiness probe waits at most this long for a check, in milliseconds.
    private static var waitLimit: UInt64 { 500 }
    private static var witnessCount: Int { 3 }

    init(_ probe: NodeProbe) { self.probe = probe }

    /// - Parameter body: Gets nil if the links work.
    func check(_ body: @escaping (String?) -> Void) {
        guard !isConfirmed, let status = probe.member.status,
            probe.member.view.supports(.selfHealing)
        else { return body(nil) }
        waiting.append(body)
        if waiting.count == 1 {
            probe.calls.after(milliseconds: Self.waitLimit) { [weak self] in self?.answer() }
        }
        guard !isChecking else { return }
        isChecking = true
        var (unreached, witnesses): ([MemberID], [MemberID]) = ([], [])
        let all: Countdown = Countdown { [weak self] in self?.ask(witnesses, about: unreached) }
        for peer in status.configuration?.members ?? [] where peer.id != status.member {
            all.enter()
            probe.askState(on: peer.id) { state in
                if state == nil { unreached.append(peer.id) }
                if state?.standing != nil { witnesses.append(peer.id) }
                all.leave()
            }
        }
        all.leave()
    }

    private func ask(_ witnesses: [MemberID], about unreached: [MemberID]) {
        var running: [MemberID] = []
        let all: Countdown = Countdown { [weak self] in
            guard let self else { return }
            problem = running.min().map { "member \($0) is running, but cannot be reached" }
            (isChecking, isConfirmed) = (false, problem == nil)
            answer()
        }
        for witness in witnesses.prefix(Self.witnessCount) where !unreached.isEmpty {
            all.enter()
            probe.ask(witness, toReach: unreached) { reached in
                running += reached ?? unreached
                all.leave()
            }
        }
        all.leave()
    }

    private func answer() { for body in exchange(&waiting, with: []) { body(problem) } }
}
