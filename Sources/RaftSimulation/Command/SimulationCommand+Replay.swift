// SPDX-License-Identifier: Apache-2.0

// The `replay` subcommand, which repeats one run, optionally with a trace or a timeline.
extension SimulationCommand where Machine: ~Copyable {
    func replay(_ arguments: CommandArguments) throws(UsageError) -> Int32 {
        let wanted = try namedCase(arguments)
        let group: UInt64? = try arguments.number(.group, in: 0...UInt64.max)
        if group != nil, !arguments.has(.html) { throw UsageError("--group needs --html") }
        let showsTrace = arguments.has(.trace)
        let limits = arguments.has(.html) ? SimulationRecording.Limits() : nil
        let report =
            showsTrace
            ? traced(wanted.simulation, limits) : wanted.simulation.run(recording: limits)
        if showsTrace { console.output("\n") }
        if !wanted.note.isEmpty { console.output("\(wanted.note)\n") }
        console.output(wanted.simulation.stored.words)
        console.output("\(figures(of: report))\n")
        if let failure = report.failure {
            console.output(text(of: failure, in: report, showsTrace: !showsTrace))
            console.output(doubts(about: wanted.simulation, report))
            console.output("shrink:   \(name) shrink \(wanted.argument)\n")
        } else {
            console.output("passed\n")
        }
        // Write files last, so that the result has been printed even if a file cannot be written.
        if let path = arguments.text(.html),
            let (shown, recording) = try timeline(of: group, in: report)
        {
            let page = recording.html(
                title: "\(name) · seed \(wanted.simulation.seed)"
                    + (shown == 0 ? "" : " · group \(shown)"),
                replayCommand: "\(name) replay \(wanted.argument)")
            try write(page, to: path)
        }
        if let path = arguments.text(.json) {
            var stored = wanted.simulation.stored
            stored.note = wanted.note
            stored.property = report.failure?.property
            try write(stored, to: path)
        }
        return report.failure == nil ? 0 : 1
    }

    /// Returns the number and the recording of the group to draw.
    /// - Parameter wanted: The group's number, or nil for the group in which a property was violated.
    private func timeline(of wanted: UInt64?, in report: SimulationReport) throws(UsageError) -> (
        UInt64, SimulationRecording
    )? {
        let group: UInt64 = wanted ?? report.failedGroup
        guard let found = report.groupRecordings.first(where: { $0.group == group }) else {
            throw UsageError(
                "the run has no group \(group): expected one of \(report.groupRecordings.map(\.group))"
            )
        }
        return found.recording.map { (group, $0) }
    }

    private func traced(
        _ simulation: Simulation<Machine>, _ limits: SimulationRecording.Limits?
    ) -> SimulationReport {
        console.output(TraceText.header + "\n")
        // Print each line at once, so that the trace is not lost if the code under test traps.
        return simulation.run(observer: { console.output("\($0)\n") }, recording: limits)
    }
}
