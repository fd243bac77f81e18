// SPDX-License-Identifier: Apache-2.0

public import Raft

extension SimulationWorkload where Machine: ~Copyable {
    /// Returns what is wrong with the output of a committed command, or nil if nothing is.
    @available(
        *, deprecated, message: "call check(_:_:), which also sees the state before and after"
    )
    public var check: (@Sendable (_ command: Machine.Command, _ output: Machine.Output) -> String?)?
    {
        get { answerCheck?.problem }
        set {
            if let old = answerCheck.take() { audits.remove(at: old.auditIndex) }
            guard let problem = newValue else { return }
            answerCheck = AnswerCheck(problem: problem, auditIndex: audits.count)
            audits.append { environment, limits, versions, docket in
                AnswerAudit<Machine>(environment, limits, versions, docket, problem)
            }
        }
    }
}

/// The storage of `SimulationWorkload.check`.
struct AnswerCheck<Machine: StateMachine & ~Copyable>: Sendable {
    let problem: @Sendable (Machine.Command, Machine.Output) -> String?
    /// The index of this output check in the workload's `audits` array.
    let auditIndex: Int
}

/// Checks command outputs by applying the committed log to a separate instance of the state machine. Unlike the audits
/// that compare the state before and after a command, it never copies the state.
private final class AnswerAudit<Machine: StateMachine & ~Copyable>: StepAudit {
    private var applier: Applier<Machine>
    private let docket: Docket
    private let problem: (Machine.Command, Machine.Output) -> String?

    init(
        _ environment: Machine.Environment, _ limits: SessionLimits,
        _ versions: ClosedRange<MachineVersion>, _ docket: Docket,
        _ problem: @escaping (Machine.Command, Machine.Output) -> String?
    ) {
        applier = Applier(
            environment, sessions: limits, abilities: Abilities(machine: versions), steps: 1 << 40)
        self.docket = docket
        self.problem = problem
    }

    func begin(at origin: Origin) { try? applier.begin(at: origin) }

    func follow(_ entry: LogEntry) throws(RaftError) {
        var applied = try applier.apply(entry, awaiting: nil, docket.precautions(for: entry))
        while applied == nil { applied = try applier.proceed() }
        let records = (try? CommandRecord.all(in: entry)) ?? []
        for (record, result) in zip(records, applied?.outputs ?? []) {
            var bytes = record.named?.command ?? record.payload
            if record.stamp != nil { _ = try? SessionStamp(from: &bytes) }
            guard case .executed(let output) = result.outcome,
                let command = try? Machine.readCommand(from: &bytes),
                let wrong = problem(command, output)
            else { continue }
            docket.note(
                "an answer passes the workload's check", found: wrong,
                expected: "nothing wrong with \(output), the answer to \(command)")
        }
    }
}
