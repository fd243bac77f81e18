// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Collects the facts for one ``StopVerdict``.
///
/// The first round learns what each group has committed. The second checks that the replicas have applied it, and has
/// the nodes test their links.
final class StopSurvey {
    private var rules: StopRules
    private let probe: NodeProbe
    private let completion: (StopVerdict) -> Void
    /// No further round begins after this time, in milliseconds.
    private let deadline: UInt64

    /// How long a replica may take to apply what was committed, and the pause between two looks at it, in milliseconds.
    private static var lagTimeout: UInt64 { 1500 }
    private static var lagPause: UInt64 { 100 }

    /// - Parameter configuration: The directory's, after a linearizable read.
    init(
        _ node: MemberID, _ configuration: Configuration, _ map: ClusterMap?, _ probe: NodeProbe,
        completion: @escaping (StopVerdict) -> Void
    ) {
        let groups: [StopRules.Group] = (map?.groups ?? []).filter {
            $0.replica(on: node) != nil || $0.placement.nodes.contains(node)
        }.map { group in
            StopRules.Group(
                id: group.id,
                replicas: group.replicas.map { .init(node: $0.node, listedID: $0.member) },
                plannedNodes: group.placement.nodes)
        }
        let used: Set<MemberID> = Set(
            configuration.voters + configuration.futureVoters
                + groups.flatMap { $0.replicas.map(\.node) + $0.plannedNodes })
        let directory: StopRules.Group = StopRules.Group(
            id: .directory,
            replicas: configuration.members.map(\.id).filter(used.contains).map {
                StopRules.Replica(node: $0, listedID: $0)
            })
        rules = StopRules(node: node, isSharded: map != nil, groups: [directory] + groups)
        (self.probe, self.completion) = (probe, completion)
        deadline = probe.member.now + Self.lagTimeout
    }

    func start() {
        let first: Countdown = Countdown { [self] in
            for index in rules.groups.indices {
                let states: [ReplicaState] = rules.groups[index].replicas.compactMap(\.state)
                rules.groups[index].requiredIndex =
                    states.map { $0.standing?.commitIndex ?? $0.lastIndex }.max() ?? 0
            }
            let second: Countdown = Countdown { [self] in decide() }
            testLinks(second)
            askReplicas(isFirst: false, second)
        }
        askReplicas(isFirst: true, first)
    }

    /// A replica that has not answered is not asked again. This leaves the round.
    private func askReplicas(isFirst: Bool, _ round: Countdown) {
        for (index, group) in rules.groups.enumerated() {
            for (position, replica) in group.replicas.enumerated()
            where isFirst || replica.state != nil {
                round.enter()
                probe.askState(of: group.id, on: replica.node) { [self] state in
                    rules.groups[index].replicas[position].state = state
                    for link in state?.standing?.missingLinks ?? [] { note(link) }
                    round.leave()
                }
            }
        }
        round.leave()
    }

    private func testLinks(_ round: Countdown) {
        let remaining: [StopRules.Replica] = (rules.groups.first?.replicas ?? []).filter {
            $0.node != rules.node && $0.state != nil
        }
        for replica in remaining where replica.state?.standing != nil {
            let others: [MemberID] = remaining.map(\.node).filter { $0 != replica.node }
            round.enter()
            probe.ask(replica.node, toReach: others) { [self] reached in
                for other in others where reached?.contains(other) != true {
                    note(HealthSummary.Link(sender: replica.node, receiver: other))
                }
                round.leave()
            }
        }
    }

    private func note(_ link: HealthSummary.Link) {
        if !rules.missingLinks.contains(link) { rules.missingLinks.append(link) }
    }

    private func decide() {
        let verdict: StopVerdict = rules.verdict
        guard verdict.answer == .notNow, rules.hasLaggingReplica, probe.member.now < deadline else {
            return completion(verdict)
        }
        probe.calls.after(milliseconds: Self.lagPause) { [self] in
            askReplicas(isFirst: false, Countdown { [self] in decide() })
        }
    }
}
