// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import RaftSimulation

struct ScriptTallyTests {
    private func result(_ exercised: String...) -> ScriptResult {
        var result = ScriptResult()
        result.features = ["a", "b", "c"].map { ($0, exercised.contains($0)) }
        return result
    }

    @Test func `coverage needs each pair of features in one seed`() {
        var tally = ScriptTally(like: result())
        tally.add(result("a", "b"))
        tally.add(result("b", "c"))
        #expect(tally.missing == ["a with c"])
        tally.add(result("a", "c"))
        #expect(tally.missing.isEmpty)
    }
}
