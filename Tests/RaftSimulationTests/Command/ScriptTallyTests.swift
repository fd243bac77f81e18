// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import RaftSimulation

struct ScriptTallyTests {
    private func result(_ exercised: String..., showsFault: Bool = false) -> ScriptResult {
        var result = ScriptResult()
        result.features = ["a", "b", "c"].map { ($0, exercised.contains($0)) }
        result.expectedFailures = [("leak", showsFault)]
        return result
    }

    @Test func `coverage needs each pair of features in one seed, and each known fault`() {
        var tally = ScriptTally(like: result())
        tally.add(result("a", "b"), of: 1)
        tally.add(result("b", "c"), of: 2)
        #expect(tally.missing == ["a with c", "expected failure leak"])
        tally.add(result("a", "c", showsFault: true), of: 3)
        #expect(tally.missing.isEmpty)
        #expect(tally.expectedFailuresText == "expected failure leak: seeds=1 first_seed=3\n")
    }
}
