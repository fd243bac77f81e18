// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// The `coverage` subcommand, which counts the coverage points that a range of seeds reaches.
extension SimulationCommand where Machine: ~Copyable {
    func coverage(_ arguments: CommandArguments) throws(UsageError) -> Int32 {
        if let operand = arguments.operands.first {
            throw UsageError("unexpected argument '\(operand)': use --seeds to select seeds")
        }
        let profile = try profile(arguments)
        let sweep = try sweep(arguments)
        let tally = Locked(SweepTally())
        let progress = SweepProgress(console: console)
        sweep.run { seed in
            self.result(of: seed, profile)
        } take: { result in
            tally.withLock { $0.add(result) }
            progress.show(result.report.seed, failures: 0)
            return true
        }
        progress.clear()
        let sum = tally.withLock { $0 }
        console.output(Self.table(sum, profile))
        if let script = sum.script {
            console.output(script.pairsText)
        }
        if let seed = sum.failures.first {
            let replay = replayCommand(seed, profile)
            console.output(
                "\(sum.failures.count) seeds failed; to replay the first: \(replay)\n")
        }
        let missing = sum.missing(in: profile)
        if !missing.isEmpty { console.output(Self.text(ofMissing: missing, in: sum)) }
        let isComplete = missing.isEmpty || arguments.has(.allowMissing)
        return isComplete && sum.failures.isEmpty ? 0 : 1
    }

    static func text(ofMissing marks: [String], in sum: SweepTally) -> String {
        let names = marks.joined(separator: ", ")
        return "coverage points not reached in \(sum.seeds) seeds: \(names)\n"
    }

    private static func table(_ sum: SweepTally, _ profile: NamedProfile) -> String {
        var text = ""
        let general: [(name: String, found: (count: Int, seeds: Int))] = zip(
            SimulationMark.allCases, sum.marks
        ).map { ("\($0)", $1) }
        for (name, found) in (sum.script?.points ?? general + sum.optionalMarks)
            + sum.namedPoints(of: profile)
        {
            let space = String(repeating: " ", count: max(1, 26 - name.count))
            let count = Figures.grouped(found.count)
            let padding = String(repeating: " ", count: max(1, 14 - count.count))
            text +=
                "\(name)\(space)\(padding)\(count) times in \(found.seeds) of \(sum.seeds) seeds\n"
        }
        return text
    }
}
