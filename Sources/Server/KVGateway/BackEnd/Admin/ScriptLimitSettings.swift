// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Reads and changes `script-max-steps` and `script-max-memory`, which go through the log.
final class ScriptLimitSettings {
    /// The limits that are to change.
    private struct Update: Equatable {
        var steps: Int?
        var memory: Int?

        var command: KVCommand { ScriptSettings.command(steps: steps, memory: memory) }

        /// - Returns: False if the change is about another parameter.
        mutating func add(_ change: ConfigChange) -> Bool {
            guard case .scriptLimits(let newSteps, let newMemory) = change else { return false }
            (steps, memory) = (newSteps ?? steps, newMemory ?? memory)
            return true
        }
    }

    private let member: MemberState
    private let writes: WriteBatcher
    /// What this member's options set, until it is in the log.
    private var configured: Update = Update()
    private var isProposing: Bool = false

    init(_ member: MemberState, _ writes: WriteBatcher) {
        (self.member, self.writes) = (member, writes)
    }

    var current: (steps: Int, memory: Int) {
        member.node.inspect { $0.scriptLimits(in: member.view.machineVersion) }
    }

    /// Answers `CONFIG SET`. The other parameters change only after the limits have.
    func set(
        _ changes: [ConfigChange], _ ticket: Ticket, others apply: @escaping (ConfigChange) -> Void
    ) {
        var update: Update = Update()
        let others: [ConfigChange] = changes.filter { !update.add($0) }
        guard update != Update() else {
            others.forEach(apply)
            guard let groups = member.groups, groups.map != nil,
                others.contains(where: { if case .maximumMemory = $0 { true } else { false } })
            else { return ticket.answerOK() }
            return groups.awaitLocalReplicas { ticket.answerOK() }
        }
        if let refusal { return ticket.refuse(refusal) }
        configured = Update(
            steps: update.steps == nil ? configured.steps : nil,
            memory: update.memory == nil ? configured.memory : nil)
        writes.append(own: update.command) { [self] reply in
            guard reply == .ok else {
                cover(.scriptLimitsInDoubt)
                return ticket.refuse(
                    "INDOUBT the limits of scripts may or may not have changed: check that a majority of members is reachable, and set them again"
                )
            }
            others.forEach(apply)
            guard member.groups?.map != nil else { return ticket.answerOK() }
            // The definitions that are published have to include this entry.
            catchUp { [member] in member.groups?.publishDefinitions(ticket) }
        }
    }

    /// Calls `body` once this member has all acknowledged changes, or has waited in vain for a leader.
    func catchUp(then body: @escaping () -> Void) {
        let read: NodeRead = NodeRead(consistency: .linearizable, timeout: .milliseconds(500))
        member.node.read(read) { [member] _, _ in
            member.node.status { _ in body() }
            return true
        } failure: { _ in
            body()
        }
    }

    /// Has a limit from the member's options logged as soon as possible.
    func configure(_ change: ConfigChange) { _ = configured.add(change) }

    func reconcile(_ status: NodeStatus) {
        guard configured != Update(), !isProposing, status.leader != nil, refusal == nil else {
            return
        }
        isProposing = true
        writes.append(own: configured.command) { [self, proposed = configured] reply in
            isProposing = false
            if reply != nil, configured == proposed { configured = Update() }
        }
    }

    private var refusal: String? {
        guard member.view.isServing else { return member.view.unavailableError }
        if member.isStandby { return ErrorText.standbyWrite }
        let version: MachineVersion = StoreFeature.scriptSettings.version
        return member.view.supports(version)
            ? member.view.haltError : ErrorText.notInForce("config|set script-max-*", version)
    }
}
