// SPDX-License-Identifier: Apache-2.0

/// The parts of a replica that keep one command from ending the group. `docs/internals/containment.md` has the protocol.
///
/// It belongs to one replica. It is a class to keep it out of the replica's own memory, which hot paths copy.
final class ContainmentState: @unchecked Sendable {
    var gate: ApplyGate
    var survey: HaltSurvey
    let inspector: CommandInspector
    /// nil unless the member is halted.
    var resolver: HaltResolver?
    var scan: HeldLogScan?
    var filter: ProposalFilter = ProposalFilter()
    var nextReport: MonotonicTime = .zero
    var nextSnapshotRequest: MonotonicTime = .zero
    /// Rejected commands are reported at most once a second.
    var nextRejectionEvent: MonotonicTime = .zero
    /// A skipped command that the state has executed, until the member takes the news.
    var violation: CommandPosition?

    init(gate: ApplyGate, survey: HaltSurvey, inspector: CommandInspector) {
        self.gate = gate
        self.survey = survey
        self.inspector = inspector
    }

    var summary: ContainmentSummary {
        ContainmentSummary(limit: gate.limit, isActive: !gate.isIdle, isHalted: resolver != nil)
    }

    /// When a halted member next has something to send; nil if the member is not halted.
    var deadline: MonotonicTime? {
        guard resolver != nil else { return nil }
        return resolver?.source == nil ? nextReport : min(nextReport, nextSnapshotRequest)
    }
}

/// What every event-loop iteration needs to know of a ``ContainmentState``.
struct ContainmentSummary: Sendable {
    /// See ``ApplyGate/limit``.
    var limit: LogIndex = LogIndex(.max)
    /// False while there is no suspect and no decision.
    var isActive: Bool = false
    var isHalted: Bool = false
}
