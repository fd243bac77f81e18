// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import KVRouting

@Suite struct LockGraceTests {
    private func attempt(_ number: UInt64, of frontEnd: UInt64 = 7) -> TransactionID {
        TransactionID(time: number, nonce: frontEnd << 32 + number)
    }

    @Test func `each timeout doubles the time of the next attempt, up to 4 seconds`() {
        var grace = LockGrace()
        let times = (UInt64(1)...4).map { number in
            let time = grace.extraMilliseconds(for: attempt(number), slot: 1)
            grace.noteTimeout(of: attempt(number), slot: 1, extra: time, at: 0)
            return time
        }
        #expect(times == [0, 1000, 3000, 3000])
    }

    @Test func `other coordinators and other slots get no extra time`() {
        var grace = LockGrace()
        grace.noteTimeout(of: attempt(1), slot: 1, extra: 0, at: 0)
        #expect(grace.extraMilliseconds(for: attempt(2, of: 8), slot: 1) == 0)
        #expect(grace.extraMilliseconds(for: attempt(2), slot: 2) == 0)
    }

    @Test func `a timeout is forgotten after 30 seconds`() {
        var grace = LockGrace()
        grace.noteTimeout(of: attempt(1), slot: 1, extra: 0, at: 0)
        grace.forgetOldTimeouts(at: 29_999)
        #expect(grace.extraMilliseconds(for: attempt(2), slot: 1) == 1000)
        grace.forgetOldTimeouts(at: 30_000)
        #expect(grace.extraMilliseconds(for: attempt(2), slot: 1) == 0)
    }
}
