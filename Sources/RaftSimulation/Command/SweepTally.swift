// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The result of one seed in a run of many seeds.
struct SeedResult: Sendable {
    let report: SimulationReport
    /// The trace hash of a second run of the same seed, if it was repeated to check determinism.
    var repeatedHash: UInt64?
    /// The CPU time that simulating this seed took, in nanoseconds. It excludes a repeated run that checks determinism.
    let processorNanoseconds: UInt64

    /// The run's failure, or a determinism failure if a second run had a different trace hash.
    var failure: SimulationFailure? {
        if let failure = report.failure { return failure }
        guard let repeatedHash, repeatedHash != report.traceHash else { return nil }
        return SimulationFailure(
            property: "the same seed gives the same run",
            found: "trace hash \(hexadecimal(repeatedHash)) on the second run",
            expected: "\(hexadecimal(report.traceHash)), as on the first run",
            diagnosis: SimulationFailure.Diagnosis(
                evidence: "The members agreed with each other in the first run.",
                cause: "The clients probably use system randomness, a clock, a static variable, or "
                    + "the order of a Set or Dictionary. The state machine may also read a clock.",
                fix: "Draw all random values from the generator that the workload receives. "
                    + "Compare two runs of replay --trace to find the first call that differs."))
    }
}

/// The totals over a range of seeds, to which the result of each seed is added.
struct SweepTally: Sendable {
    private(set) var seeds = 0
    private(set) var events = 0
    private(set) var virtualNanoseconds: UInt64 = 0
    /// How much processor time the runs took.
    private(set) var processorNanoseconds: UInt64 = 0
    private(set) var repeated = 0
    /// The number of seeds for which the history checker gave up its search for a valid ordering of the clients' calls.
    private(set) var undecided = 0
    private(set) var failures: [UInt64] = []
    private(set) var traceHash: UInt64 = 0xCBF2_9CE4_8422_2325
    /// For each general coverage point (`SimulationMark`), how often it was reached, and in how many seeds.
    private(set) var marks = Array(
        repeating: (count: 0, seeds: 0), count: SimulationMark.allCases.count)
    /// For each coverage point of value files (``ValueMark``), how often it was reached, and in how many seeds. It is
    /// empty unless a run had value files.
    private(set) var valueMarks: [(count: Int, seeds: Int)] = []
    /// For each coverage point of crashing commands (``CrashMark``), how often it was reached, and in how many seeds.
    /// It is empty unless a run had such commands.
    private var crashMarks: [(count: Int, seeds: Int)] = []
    /// For each named coverage point that some run has reached, how often it was reached, and in how many seeds.
    private var points: [String: (count: Int, seeds: Int)] = [:]
    /// The summed totals and coverage of a scripted workload, or nil if the workload is not a script.
    private(set) var script: ScriptTally?
    private var samples: [Sample] = []

    private struct Sample {
        let virtualMilliseconds: UInt32
        let acknowledged: UInt32
        let faults: UInt32
        let events: UInt32
    }

    mutating func add(_ result: SeedResult) {
        let report = result.report
        seeds += 1
        events += report.events
        virtualNanoseconds += report.virtualTime.nanoseconds
        processorNanoseconds += result.processorNanoseconds
        if result.repeatedHash != nil { repeated += 1 }
        if report.isUndecided { undecided += 1 }
        if result.failure != nil { failures.append(report.seed) }
        for value in [report.seed, report.traceHash] {
            traceHash = (traceHash ^ value) &* 0x9E37_79B9_7F4A_7C15
            traceHash ^= traceHash >> 29
        }
        Self.add(report.marks, to: &marks)
        Self.add(report.valueMarks, to: &valueMarks)
        Self.add(report.crashMarks, to: &crashMarks)
        for (name, count) in report.points {  // unordered: sums
            points[name, default: (0, 0)].count += count
            points[name]?.seeds += 1
        }
        if let result = report.script {
            script = script ?? ScriptTally(like: result)
            script?.add(result)
        }
        samples.append(
            Sample(
                virtualMilliseconds: UInt32(
                    clamping: report.virtualTime.nanoseconds / 1_000_000),
                acknowledged: UInt32(clamping: report.acknowledged),
                faults: UInt32(clamping: report.faults), events: UInt32(clamping: report.events)))
    }

    private static func add(_ counts: [Int], to sums: inout [(count: Int, seeds: Int)]) {
        if sums.isEmpty { sums = counts.map { _ in (0, 0) } }
        for (mark, count) in counts.enumerated() where count > 0 {
            sums[mark].count += count
            sums[mark].seeds += 1
        }
    }

    /// The counts for the coverage points of value files and of crashing commands, if some run had these features.
    var optionalMarks: [(name: String, found: (count: Int, seeds: Int))] {
        zip(ValueMark.allCases, valueMarks).map { ("\($0)", $1) }
            + zip(CrashMark.allCases, crashMarks).map { ("\($0)", $1) }
    }

    /// The named coverage points that were reached or are required, sorted by name.
    func namedPoints(of profile: NamedProfile) -> [(name: String, found: (count: Int, seeds: Int))]
    {
        Set(profile.requiredPoints).union(points.keys).sorted().map { ($0, points[$0] ?? (0, 0)) }
    }

    /// The required coverage points that no seed has reached.
    func missing(in profile: NamedProfile) -> [String] {
        missingMarks + missingPoints(of: profile)
    }

    func missingPoints(of profile: NamedProfile) -> [String] {
        profile.requiredPoints.filter { points[$0] == nil }
    }

    /// The built-in coverage points that no seed has reached. Rare ones are required only from 2,000 seeds on.
    var missingMarks: [String] {
        if let script { return script.missing }
        let general: [String] = zip(SimulationMark.allCases, marks)
            .filter { $1.count == 0 && !($0.isRare && seeds < 2000) }.map { "\($0.0)" }
        return general + optionalMarks.filter { $0.found.count == 0 }.map(\.name)
    }

    var medianVirtualMilliseconds: UInt64 { median { $0.virtualMilliseconds } }
    var medianAcknowledged: UInt64 { median { $0.acknowledged } }
    var medianFaults: UInt64 { median { $0.faults } }
    var medianEvents: UInt64 { median { $0.events } }

    /// Returns the median of a value over all seeds. For an even number of seeds, it is the lower middle value.
    private func median(_ value: (Sample) -> UInt32) -> UInt64 {
        let sorted = samples.map(value).sorted()
        return sorted.isEmpty ? 0 : UInt64(sorted[(sorted.count - 1) / 2])
    }
}
