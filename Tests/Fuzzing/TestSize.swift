// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
package import Testing

/// Chooses the size of a randomized test: quick for `swift test`, full when `KVD_LONG_TESTS` is 1.
package func testSize<Size>(quick: Size, full: Size) -> Size {
    Process.environment["KVD_LONG_TESTS"] == "1" ? full : quick
}

/// True if `KVD_SLOW_TESTS` is 1 or `all`, or `KVD_LONG_TESTS` is 1.
private var runsSlowTests: Bool {
    testSize(quick: ["1", "all"].contains(Process.environment["KVD_SLOW_TESTS"]), full: true)
}

/// The first case of a parameterized test for `swift test`, and all cases for the nightly tier.
package func quickSample<Cases: Sequence>(_ cases: Cases) -> [Cases.Element] {
    runsSlowTests ? Array(cases) : Array(cases.prefix(1))
}

extension Trait where Self == ConditionTrait {
    /// Marks a test that takes about half a second or more. The nightly tier runs it.
    package static var slow: Self { .enabled(if: runsSlowTests, "set KVD_SLOW_TESTS=1 to run it") }

    /// Marks a test that takes many seconds and cannot be scaled down. The release tier runs it.
    package static var long: Self {
        .enabled(
            if: testSize(quick: Process.environment["KVD_SLOW_TESTS"] == "all", full: true),
            "set KVD_SLOW_TESTS=all to run it")
    }
}
