// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVSimulation

@Suite struct `Accounting for lost elements` {
    /// Each pop is given as the elements that it could have taken.
    private func unexplained(_ lost: String, by pops: String...) -> String {
        String(LossAccounting.unexplained(Array(lost), by: pops) { $0.contains($1) })
    }

    @Test func `a pop explains only one element`() {
        #expect(unexplained("ab", by: "ab") == "b")
    }

    @Test func `a pop does not explain an element that it could not have taken`() {
        #expect(unexplained("ab", by: "a", "a", "c") == "b")
    }

    @Test func `the order of the pops does not matter`() {
        #expect(unexplained("abc", by: "abc", "ab", "a") == "")
    }
}
