// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// The result of one run of a ``SeedCommand``.
package struct SeedOutcome: Sendable {
    /// The violated property, with what was found and expected; nil if the run has passed.
    package let failure: String?
    /// Equal runs have equal hashes.
    package let traceHash: UInt64
    /// Figures that add up over runs. Every run has the same names.
    package let counts: [(name: String, value: Int)]

    package init(
        failure: SimulationFailure?, traceHash: UInt64, counts: [(name: String, value: Int)]
    ) {
        self.failure = failure?.description
        self.traceHash = traceHash
        self.counts = counts
    }
}

/// The command line of a simulator that has only seeds: no profiles, case files or shrinking.
package struct SeedCommand: Sendable {
    /// Runs one seed, and passes the lines of its trace to the closure if there is one.
    package typealias Simulate = @Sendable (UInt64, ((String) -> Void)?) -> SeedOutcome

    private let name: String
    private let simulate: Simulate
    private let console: CommandConsole = .standard

    package init(name: String, simulate: @escaping Simulate) {
        self.name = name
        self.simulate = simulate
    }

    /// - Returns: The exit code: 0 for success, 1 if a property is violated, 2 for a usage error.
    package func run(_ arguments: [String]) -> Int32 {
        do throws(UsageError) {
            switch arguments.first {
            case "run":
                return try sweep(
                    CommandArguments(arguments.dropFirst(), options: [.seeds, .jobs, .failFast]))
            case "replay":
                return try replay(CommandArguments(arguments.dropFirst(), options: [.trace]))
            case _:
                throw UsageError(
                    arguments.first.map { "unknown command '\($0)'" } ?? "missing command")
            }
        } catch {
            console.error(
                "\(name): \(error.message)\nusage: \(name) run --seeds A..B [--jobs J] [--fail-fast]\n"
                    + "       \(name) replay SEED [--trace]\n")
            return 2
        }
    }

    private func replay(_ arguments: CommandArguments) throws(UsageError) -> Int32 {
        let text: String = try arguments.operand("seed")
        guard let seed = UInt64(text) else {
            throw UsageError("invalid seed '\(text)': expected a number")
        }
        let outcome: SeedOutcome = simulate(
            seed, arguments.has(.trace) ? { console.output($0 + "\n") } : nil)
        report(outcome, of: seed)
        console.output(
            "seed=\(seed) \(Self.text(of: outcome.counts)) trace_hash=\(hexadecimal(outcome.traceHash))\n"
        )
        return outcome.failure == nil ? 0 : 1
    }

    private func sweep(_ arguments: CommandArguments) throws(UsageError) -> Int32 {
        let jobs: UInt64 =
            try arguments.number(.jobs, in: 1...1024) ?? UInt64(Process.processorCount)
        let sweep = SeedSweep<(UInt64, SeedOutcome)>(items: try arguments.seeds(), jobs: Int(jobs))
        { true }
        let isFailFast: Bool = arguments.has(.failFast)
        let tally = Locked(
            (seeds: 0, failures: 0, hash: UInt64(0), counts: [(name: String, value: Int)]()))
        sweep.run { seed in
            (seed, outcome(of: seed))
        } take: { seed, outcome in
            report(outcome, of: seed)
            tally.withLock { tally in
                tally.counts = outcome.counts.enumerated().map {
                    ($1.name, $1.value + (tally.seeds > 0 ? tally.counts[$0].value : 0))
                }
                tally.seeds += 1
                tally.failures += outcome.failure == nil ? 0 : 1
                tally.hash = tally.hash &* 31 &+ outcome.traceHash
            }
            return !isFailFast || outcome.failure == nil
        }
        let sum = tally.withLock { $0 }
        console.output(
            "seeds=\(sum.seeds) \(Self.text(of: sum.counts)) failures=\(sum.failures) trace_hash=\(hexadecimal(sum.hash))\n"
        )
        return sum.failures == 0 ? 0 : 1
    }

    /// Every twentieth seed runs twice.
    private func outcome(of seed: UInt64) -> SeedOutcome {
        LastWords.set(
            "\nFAILED seed=\(seed): the process trapped\n  replay:   \(name) replay \(seed) --trace\n"
        )
        let first: SeedOutcome = simulate(seed, nil)
        guard seed % 20 == 0, first.failure == nil, simulate(seed, nil).traceHash != first.traceHash
        else { return first }
        let failure: SimulationFailure = SimulationFailure(
            property: "a seed determines its run", found: "two runs differ",
            expected: "equal trace hashes")
        return SeedOutcome(failure: failure, traceHash: first.traceHash, counts: first.counts)
    }

    private func report(_ outcome: SeedOutcome, of seed: UInt64) {
        guard let failure = outcome.failure else { return }
        console.output(
            "FAILED seed=\(seed): \(failure)\n  replay:   \(name) replay \(seed) --trace\n")
    }

    private static func text(of counts: [(name: String, value: Int)]) -> String {
        counts.map { "\($0.name)=\($0.value)" }.joined(separator: " ")
    }
}
