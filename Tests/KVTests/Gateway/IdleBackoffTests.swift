// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway

@Suite struct IdleBackoffTests {
    @Test func `an idle task slows down, and runs in the first period after a change`() {
        var backoff = IdleBackoff(after: 2, factor: 4)
        let runs = (1...11).filter { backoff.isDue(isIdle: $0 != 10) }
        #expect(runs == [1, 2, 4, 8, 10, 11])
    }
}
