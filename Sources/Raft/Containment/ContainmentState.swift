// SPDX-License-Identifier: Apache-2.0

/// The state with which a replica keeps one command from crashing the whole group. See
/// `docs/internals/containment.md`.
///
/// It belongs to one replica. It is a class to keep it out of the replica's own memory, which hot paths copy.
final class ContainmentState: @unchecked Sendable {
    var gate: ApplyGate
    var survey: HaltSurvey
    let inspector: CommandInspector
    /// Works out how to get past the command that keeps crashing this member; nil unless the member is halted at one.
    var resolver: HaltResolver?
    var scan: HeldLogScan?
    var filter: ProposalFilter = ProposalFilter()
    var nextReport: MonotonicTime = .zero
    var nextSnapshotRequest: MonotonicTime = .zero
    /// The earliest time to report another rejected command. They are reported at most once a second.
    var nextRejectionEvent: MonotonicTime = .zero
    /// A command that this member has executed although the group decided to skip it, so that the member must rebuild
    /// its state. It is cleared when `Member` is told of it.
    var violation: CommandPosition?

    init(gate: ApplyGate, survey: HaltSurvey, inspector: CommandInspector) {
        self.gate = gate
        self.survey = survey
        self.inspector = inspector
    }

    var summary: ContainmentSummary {
        ContainmentSummary(limit: gate.limit, isActive: !gate.isIdle, isHalted: resolver != nil)
    }

    /// When a member that is halted at a crashing command next sends a halt report or a snapshot request; nil if the
    /// member is not halted.
    var deadline: MonotonicTime? {
        guard resolver != nil else { return nil }
        return resolver?.source == nil ? nextReport : min(nextReport, nextSnapshotRequest)
    }
}

/// What every event-loop iteration needs to know about commands that crash the member. See ``ContainmentState``.
struct ContainmentSummary: Sendable {
    /// The last entry to fetch for applying. It is bounded only while a command that crashes the member, or a decision
    /// to skip one, blocks the log. See ``ApplyGate/limit``.
    var limit: LogIndex = LogIndex(.max)
    /// False while no unapplied command has crashed the member, and no decision to skip a command is pending.
    var isActive: Bool = false
    var isHalted: Bool = false
}
