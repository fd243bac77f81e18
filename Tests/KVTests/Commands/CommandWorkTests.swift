// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

/// What ``WorkProbe`` counts of a command, in bytes.
private struct Work {
    private(set) var total = 0
    /// That of the longest slice, without what it may take to look at the arguments.
    private(set) var longestSlice = 0
    /// The total when a script calls the command, and the steps that the script is charged.
    private(set) var inScript: (total: Int, steps: Int)?

    init(_ line: String, _ id: CommandID, on scene: ScenarioBench, steps: Int) throws {
        let bench = scene.bench
        let words = try scene.prepare(line)
        let command = try KVCommand(words)
        // Commands that are not split by their arguments parse all of them at once. Their number is limited.
        let isSplit = id.spec.keys.areIndependent || id.spec.keys.argumentsPerElement > 0
        var allowance =
            isSplit && !line.contains("{options}")
            ? 0 : words.reduce(0) { $0 + 8 * ($1.count + WorkProbe.elementBytes) }
        bench.index += 1
        let context = ApplyContext(
            index: LogIndex(bench.index), term: Term(1), now: ClusterTime(milliseconds: bench.now),
            version: bench.version, steps: steps)
        var (reply, isBegun): (KVReply?, Bool) = (nil, false)
        while reply == nil {
            let slice = WorkProbe.measure {
                reply = isBegun ? bench.store.proceed(steps) : bench.store.begin(command, context)
            }
            total += slice
            longestSlice = max(longestSlice, slice - allowance)
            isBegun = true
            if !line.contains("{options}") { allowance = 0 }
        }
        guard !id.spec.flags.contains(.noscript) else { return }
        let call = ["EVAL", "redis.call(unpack(ARGV))", "0"].map(\.bytes)
        let script = try KVCommand(call + scene.prepare(line))
        let work = WorkProbe.measure { reply = bench.apply(script) }
        #expect(reply?.text == nil, "\(line)")
        let left = bench.store.scripting.preparedMachine().lua.stepsLeft
        inScript = (work, bench.store.scripting.settings.stepLimit - left)
    }
}

/// Runs every command on some data and on four times as much, and counts what it does. Only debug builds count.
@Suite(.enabled(if: WorkProbe.measure { assert(WorkProbe.note()) } > 0))
struct `The work of every command` {
    @Test(.slow, arguments: CommandScenarios.groups)
    func `is sliced and charged when there are many elements`(group: String) throws {
        try Self.compare(
            group, ScenarioBench.Size(count: 100 * ScenarioBench.Size.factor, padding: 60), steps: 4
        )
    }

    @Test(.slow, arguments: CommandScenarios.groups)
    func `is sliced and charged when the elements are long`(group: String) throws {
        try Self.compare(group, ScenarioBench.Size(count: 20, padding: 8 << 10), steps: 32)
    }

    private static func compare(_ group: String, _ size: ScenarioBench.Size, steps: Int) throws {
        let scenes = try [1, 4].map {
            try ScenarioBench(
                ScenarioBench.Size(count: size.count * $0, padding: size.padding),
                stepsAtOnce: steps)
        }
        // Four times the elements are more than four times the bytes, as the first nine are always short.
        let growth = size.padding > 1000 ? 12 : 8
        let slack = 8192 + 8 * size.padding
        for (line, id) in CommandScenarios.inGroup(group) {
            let small = try Work(line, id, on: scenes[0], steps: steps)
            let large = try Work(line, id, on: scenes[1], steps: steps)
            #expect(large.total <= growth * small.total + slack, "\(line) takes more than n log n")
            // A script runs its commands in slices of a fixed size, which these data do not fill.
            if !id.isScript {
                // A hash is sorted in one piece when it outgrows insertion order.
                let buildsHash = line.hasPrefix("HSET new") || line.hasPrefix("RESTORE hash")
                let isSorted = buildsHash && 4 * size.count > SmallHash.maximumFields
                let slack = slack + (isSorted ? 8 * SmallHash.maximumBytes : 0)
                #expect(
                    large.longestSlice <= 2 * small.longestSlice + slack, "\(line) does not pause")
            }
            guard let few = small.inScript, let many = large.inScript else { continue }
            #expect(many.total <= 128 * many.steps, "\(line) is too cheap for a script")
            #expect(
                many.total - few.total <= 256 * (many.steps - few.steps) + slack,
                "\(line) is not charged for what it finds")
        }
    }
}
