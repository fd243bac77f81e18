// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
package import Testing

/// Chooses the size of a randomized test: quick for `swift test`, full when `KVD_LONG_TESTS` is 1.
package func testSize<Size>(quick: Size, full: Size) -> Size {
    Process.environment["KVD_LONG_TESTS"] == "1" ? full : quick
}

extension Trait where Self == ConditionTrait {
    /// Marks a test that takes many seconds and cannot be scaled down. It runs when `KVD_LONG_TESTS` is 1.
    package static var long: Self {
        .enabled(if: testSize(quick: false, full: true), "set KVD_LONG_TESTS=1 to run it")
    }
}
