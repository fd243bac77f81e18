// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftPlatform
import Testing

@Suite(.largeStack) struct `Fuzz targets` {
    /// Each takes a second or two in a debug build.
    private static let rounds: [String: UInt64] = [
        "lua": 1000, "commands": 30, "cbor": 400, "rdb": 300, "http": 300, "peer": 1000,
        "client": 200, "json": 600,
    ]

    @Test(.slow, arguments: fuzzTargets.map(\.name))
    func `accept their seeds, and survive mutations of them`(name: String) async throws {
        let target = try #require(fuzzTargets.first { $0.name == name })
        // On a thread with the stack of a member's threads.
        let failures = try await withCheckedThrowingContinuation { continuation in
            Thread.spawn(name: "fuzz") { continuation.resume(with: Result { try fuzz(target) }) }
        }
        for failure in failures { Issue.record("\(failure)") }
    }

    private func fuzz(_ target: any FuzzTarget) throws -> [String] {
        var failures: [String] = []
        func run(_ pattern: [UInt8], _ label: String, mayBeRefused: Bool) {
            do {
                let isAccepted = try target.run(FuzzPattern(pattern).expanded(limit: 8 << 10))
                try FuzzFinding.unless(isAccepted || mayBeRefused, "refused")
            } catch {
                let text = String(decoding: pattern, as: UTF8.self).debugDescription
                failures.append("\(label): \(error): \(text)")
            }
        }
        var mutator = try FuzzMutator(for: target)
        for (number, seed) in mutator.seeds.enumerated() {
            run(seed, "seed \(number)", mayBeRefused: false)
        }
        let rounds = Self.rounds[target.name, default: 100]
        for round in FuzzingRounds(testSize(quick: rounds, full: 20 * rounds)) {
            mutator.random = SplitMix64(seed: round)
            var pattern = mutator.seeds[Int(round) % mutator.seeds.count]
            if Bool.random(using: &mutator.random) {
                pattern.alter(with: [[0], [255]], using: &mutator.random)
            }
            for _ in 0...round % 3 { mutator.mutate(&pattern) }
            run(pattern, "round \(round)", mayBeRefused: true)
        }
        return failures
    }

    @Test(arguments: [
        ("«3:a,»b", "a,a,a,b"), ("«2:(¦x¦)«2:.a»»", "((x).a.a).a.a"), ("«3:v§ »", "v0 v1 v2 "),
        ("«0:(¦x¦)»", "x"), ("»«a¦§", "»«a¦§"), ("«9999999:(((((¦¦)»", "(((((((((((((((((((())))"),
    ])
    func `get deep and wide input from short patterns`(pattern: String, input: String) {
        #expect(FuzzPattern(pattern.bytes).expanded(limit: 20) == input.bytes)
    }
}
