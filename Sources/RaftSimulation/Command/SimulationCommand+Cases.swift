// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftJSON
internal import SwiftRaftPlatform

/// A run that the command line names, by seed or by file.
struct NamedCase<Machine: StateMachine & ~Copyable> {
    let simulation: Simulation<Machine>
    /// The human-readable description from a case file, or an empty string for a run that is named by its seed.
    let note: String
    /// The command-line arguments that select this run.
    let argument: String
}

// Loading runs from seeds and case files, saving them, and formatting their results.
extension SimulationCommand where Machine: ~Copyable {
    func simulation(_ seed: UInt64, _ profile: NamedProfile) -> Simulation<Machine> {
        Simulation(
            seed: seed, profile: profile.draw(seed), environment: environment, workload: workload)
    }

    /// Returns the command line that replays a seed.
    func replayCommand(_ seed: UInt64, _ profile: NamedProfile) -> String {
        "\(name) replay \(argument(seed, profile))"
    }

    private func argument(_ seed: UInt64, _ profile: NamedProfile) -> String {
        profile.name == profiles[0].name ? "\(seed)" : "\(seed) --profile \(profile.name)"
    }

    /// Returns the run that the positional argument names: a seed or a case file.
    func namedCase(_ arguments: CommandArguments) throws(UsageError) -> NamedCase<Machine> {
        let operand = try arguments.operand("SEED or FILE.json")
        guard let seed = UInt64(operand) else {
            guard !arguments.has(.profile) else {
                throw UsageError("--profile applies only to seeds, not to case files")
            }
            return try readCase(operand)
        }
        let profile = try profile(arguments)
        return NamedCase(
            simulation: simulation(seed, profile), note: "", argument: argument(seed, profile))
    }

    func readCase(_ path: String) throws(UsageError) -> NamedCase<Machine> {
        do {
            let text = try Files.readAll(path, limit: JSON.maximumBytes)
            let stored = try SimulationCase(json: text)
            if let problem = workload.problem(with: stored.profile) {
                throw JSONError(problem, at: nil)
            }
            return NamedCase(
                simulation: Simulation(stored, environment: environment, workload: workload),
                note: stored.note, argument: path)
        } catch {
            throw UsageError("\(path): \(error)")
        }
    }

    func write(_ stored: SimulationCase, to path: String) throws(UsageError) {
        try write(stored.jsonText, to: path)
    }

    func write(_ text: String, to path: String) throws(UsageError) {
        do throws(SystemError) {
            let file = try Files.open(path, [.write, .create, .truncate])
            defer { file.close() }
            try Files.pwrite(file, Array(text.utf8), at: 0)
        } catch {
            throw UsageError("\(path): \(error)")
        }
    }

    /// Sets the message that is printed if the code under test traps and crashes the process.
    func leaveNote(_ what: String, _ replay: String) {
        LastWords.set("\nFAILED seed=\(what): the process trapped\n  replay:   \(replay) --trace\n")
    }

    /// Returns the statistics of a run as one line of `name=value` fields.
    func figures(of report: SimulationReport) -> String {
        let time = Figures.decimal(thousandths: report.virtualTime.nanoseconds / 1_000_000)
        let totals: String = (report.script?.totals ?? []).filter {
            !["calls", "faults"].contains($0.name)
        }.map { "\($0.name)=\($0.count) " }.joined()
        return "seed=\(report.seed) events=\(report.events) virtual_seconds=\(time) "
            + "calls=\(report.callsMade) acknowledged=\(report.acknowledged) "
            + "faults=\(report.faults) " + totals + "trace_hash=\(hexadecimal(report.traceHash))"
    }

    /// Describes a failed run: the property, the actual and expected results, the last trace lines and how to replay
    /// it.
    func text(
        of failure: SimulationFailure, in report: SimulationReport, showsTrace: Bool,
        replay command: String? = nil
    ) -> String {
        var text = "FAILED seed=\(report.seed): \(failure)\n"
        if showsTrace {
            text += "  last \(report.trace.count) lines of the trace:\n"
            text += report.trace.map { "  \($0)\n" }.joined()
        }
        if let command {
            text += "  replay:   \(command) --trace\n"
            text += "  timeline: \(command) --html run.html\n"
        }
        return text + "\n"
    }

    /// Runs the simulation again, and returns a warning if its trace hash differs, or else an empty string.
    func doubts(about simulation: Simulation<Machine>, _ report: SimulationReport) -> String {
        guard simulation.run().traceHash != report.traceHash else { return "" }
        return
            "This run is not deterministic, so it may fail only sometimes. Check whether the\n"
            + "state machine or its clients use Set or Dictionary order, a clock or randomness.\n"
    }
}
