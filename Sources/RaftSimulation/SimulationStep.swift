// SPDX-License-Identifier: Apache-2.0

public import Raft

/// One transition of a state machine, caused by a committed command or by time advancing.
public struct SimulationStep<Machine: StateMachine> {
    /// The state machine before the command was applied or time advanced.
    public let before: Machine
    /// The applied command, or `nil` if only time advanced.
    public let command: Machine.Command?
    /// The command's output.
    public let output: Machine.Output?
    /// The state machine after the command was applied or time advanced.
    public let after: Machine
    /// The cluster time at which the command was applied, or to which time advanced.
    public let now: ClusterTime
}

extension SimulationWorkload {
    /// Adds a check that runs after every step of the state machine, in log order.
    /// - Parameters:
    ///   - name: A sentence that states the property.
    ///   - problem: Returns a sentence that describes a violation, or `nil` if the step is valid.
    public mutating func check(
        _ name: String, _ problem: @escaping @Sendable (SimulationStep<Machine>) -> String?
    ) {
        audits.append { environment, limits, versions, docket in
            Audit(environment, limits, versions, docket) { step in
                guard let problem = problem(step) else { return }
                let what = step.command.map { "\($0)" } ?? "a tick"
                let gave = step.output.map { " (output \($0))" } ?? ""
                docket.note(
                    name, found: problem,
                    expected: "the check passes after \(what)\(gave) at \(step.now)")
            }
        }
    }
}

extension Simulation where Machine: Copyable {
    /// Adds a check that runs after every step of the state machine, in log order.
    ///
    /// ```swift
    /// simulation.check("a transfer moves money and makes none") { step in
    ///     step.before.sum == step.after.sum ? nil : "\(step.before.sum) became \(step.after.sum)"
    /// }
    /// ```
    /// - Parameters:
    ///   - name: A sentence that states the property.
    ///   - problem: Returns a sentence that describes a violation, or `nil` if the step is valid.
    public mutating func check(
        _ name: String, _ problem: @escaping @Sendable (SimulationStep<Machine>) -> String?
    ) {
        workload.check(name, problem)
    }
}

/// Applies the committed log to a separate copy of the state machine, and checks each step.
protocol StepAudit: AnyObject {
    func begin(at origin: Origin)
    func follow(_ entry: LogEntry) throws(RaftError)
}

private final class Audit<Machine: StateMachine>: StepAudit {
    private var applier: Applier<Audited<Machine>>
    private let docket: Docket

    init(
        _ environment: Machine.Environment, _ limits: SessionLimits,
        _ versions: ClosedRange<MachineVersion>, _ docket: Docket,
        _ look: @escaping (SimulationStep<Machine>) -> Void
    ) {
        self.docket = docket
        applier = Applier(
            environment, sessions: limits, abilities: Abilities(machine: versions), steps: 1 << 40)
        applier.machine.look = look
    }

    func begin(at origin: Origin) { try? applier.begin(at: origin) }
    func follow(_ entry: LogEntry) throws(RaftError) {
        _ = try applier.apply(entry, awaiting: nil, docket.precautions(for: entry))
    }
}

/// Wraps a state machine, and passes its state before and after each command or time step to `look`.
private struct Audited<Machine: StateMachine>: StateMachine {
    private var machine: Machine
    var look: ((SimulationStep<Machine>) -> Void)?

    static var machineVersions: ClosedRange<MachineVersion> { Machine.machineVersions }
    static func mayBeRepeated(_ command: borrowing Machine.Command) -> Bool {
        Machine.mayBeRepeated(command)
    }

    init(_ environment: Machine.Environment) { machine = Machine(environment) }
    init(
        restoring reader: inout ByteReader, _ environment: Machine.Environment
    ) throws(DecodingFailure) {
        machine = try Machine(restoring: &reader, environment)
    }

    mutating func skip(_ command: Machine.Command, _ context: ApplyContext) -> Machine.Output? {
        machine.skip(command, context)
    }

    mutating func apply(_ command: Machine.Command, _ context: ApplyContext) -> Machine.Output {
        let before = machine
        let output = machine.apply(command, context)
        look?(
            SimulationStep(
                before: before, command: command, output: output, after: machine, now: context.now))
        return output
    }

    mutating func advance(to now: ClusterTime) {
        let before = machine
        machine.advance(to: now)
        look?(
            SimulationStep(before: before, command: nil, output: nil, after: machine, now: now))
    }

    var nextDeadline: ClusterTime? { machine.nextDeadline }
    mutating func adopt(_ version: MachineVersion) { machine.adopt(version) }
    mutating func take(secret: UInt64, in version: MachineVersion) {
        machine.take(secret: secret, in: version)
    }

    mutating func capture() -> Machine.Capture { machine.capture() }
    static func write(_ capture: Machine.Capture, to writer: inout ByteWriter) {
        Machine.write(capture, to: &writer)
    }
    static func write(command: Machine.Command, to writer: inout ByteWriter) {
        Machine.write(command: command, to: &writer)
    }
    static func readCommand(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> Machine.Command {
        try Machine.readCommand(from: &reader)
    }
    static func write(output: Machine.Output, to writer: inout ByteWriter) {
        Machine.write(output: output, to: &writer)
    }
    static func readOutput(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> Machine.Output {
        try Machine.readOutput(from: &reader)
    }
}
