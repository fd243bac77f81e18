// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Detects state machines that keep state outside their instance, or that assume one command per log index.
struct LifeCycleProbe<Machine: StateMachine & ~Copyable> {
    private let environment: Machine.Environment
    private var commands: [Machine.Command] = []
    private let now: ClusterTime

    private static var commandCount: Int { 48 }

    /// Creates a probe that tests new instances of a state machine with commands from a log.
    /// - Parameter entries: The start of a log, whose commands the probe applies again.
    init(_ environment: Machine.Environment, entries: [LogEntry]) {
        (self.environment, now) = (environment, entries.last?.time ?? .zero)
        for entry in entries where entry.kind == .commands && commands.count < Self.commandCount {
            for record in (try? CommandRecord.all(in: entry)) ?? [] {
                guard var bytes = record.command,
                    let command = try? Machine.readCommand(from: &bytes)
                else { continue }
                commands.append(command)
            }
        }
    }

    var failure: SimulationFailure? {
        guard !commands.isEmpty else { return nil }
        var first: Machine = make()
        let initial: [UInt8] = state(of: &first)
        let changeCount: Int = countChanges(of: &first) {
            CommandPosition(index: LogIndex(1 << 32 + UInt64($0)), offset: 0)
        }
        let used: [UInt8] = state(of: &first)
        guard used != initial, used == state(of: &first) else { return nil }
        var second: Machine = make()
        if state(of: &second) == used || state(of: &first) == initial { return .sharedState }
        let changesInOneEntry: Int = countChanges(of: &second) {
            CommandPosition(index: LogIndex(1 << 33), offset: UInt32($0))
        }
        return changeCount >= 8 && changesInOneEntry <= 1 ? .skipsByIndex : nil
    }

    private func make() -> Machine {
        var machine: Machine = Machine(environment)
        machine.adopt(Machine.machineVersions.upperBound)
        machine.advance(to: now)
        return machine
    }

    private func state(of machine: inout Machine) -> [UInt8] {
        Applier<Machine>.bytes(of: machine.capture())
    }

    private func countChanges(of machine: inout Machine, at position: (Int) -> CommandPosition)
        -> Int
    {
        var last: [UInt8] = state(of: &machine)
        return (0..<Self.commandCount).count { number in
            let context: ApplyContext = ApplyContext(
                position: position(number), term: Term(1), now: now,
                version: Machine.machineVersions.upperBound)
            _ = machine.apply(commands[number % commands.count], context)
            let new: [UInt8] = state(of: &machine)
            return exchange(&last, with: new) != new
        }
    }
}

extension Machines where Machine: ~Copyable {
    /// Runs the ``LifeCycleProbe`` after the last entry. It detects state that instances share, and a state machine
    /// that ignores a command because it has seen that log index before. Such a failure is the root cause of any
    /// earlier one, and so replaces it.
    var lifeCycleFailure: SimulationFailure? {
        // If the run has skipped a command that crashes members, do not probe: the probe would apply that command.
        guard !isDurable, front == nil, workload.script == nil, log.docket.skipped.isEmpty else {
            return nil
        }
        let found: SimulationFailure? = LifeCycleProbe<Machine>(environment, entries: log.entries)
            .failure
        // Prefer an earlier diagnosis that the instances share an object, because it names the shared stored property.
        guard found == .sharedState, let earlier = log.docket.failure,
            let known = earlier.diagnosis, known.cause.hasPrefix("The instances share")
        else { return found }
        return SimulationFailure(
            property: earlier.property, found: earlier.found, expected: earlier.expected,
            diagnosis: .init(
                command: known.command, evidence: known.evidence, cause: known.cause,
                fix: known.fix + " For a database, adopt DurableStateMachine."))
    }
}

extension SimulationFailure {
    init(_ property: String, found: String, expected: String, cause: String, fix: String) {
        self.init(
            property: property, found: found, expected: expected,
            diagnosis: Diagnosis(evidence: "", cause: cause, fix: fix))
    }

    static let sharedState: SimulationFailure = SimulationFailure(
        "instances of a state machine share nothing",
        found: "a new instance shows or resets the state of an earlier one",
        expected: "the initial state, and no effect on other instances",
        cause:
            "The state is in a database, a file or a global variable. A restart replays the log, so commands would be lost or applied twice, or retries would get wrong replies.",
        fix:
            "Adopt DurableStateMachine, and keep all files in the directory that its initializer receives."
    )

    static let skipsByIndex: SimulationFailure = SimulationFailure(
        "every command of an entry is applied",
        found: "only the first of the commands with one ApplyContext.index changes the state",
        expected: "the same changes as with one entry per command",
        cause:
            "The state machine skips commands by their index, but concurrent commands share an index.",
        fix:
            "Skip nothing: a DurableStateMachine never receives a committed command again. To identify a command, use ApplyContext.position."
    )
}
