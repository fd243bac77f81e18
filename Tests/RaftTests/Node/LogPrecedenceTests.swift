// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `Applying, while new entries are being written` {
    private var precedence = LogPrecedence()

    init() {
        precedence.asked()
        precedence.decide(isAwaited: false, at: .zero)
    }

    private func time(microseconds: UInt64) -> MonotonicTime {
        MonotonicTime(nanoseconds: microseconds * 1000)
    }

    @Test mutating func `waits for a millisecond at most, however many more come`() {
        precedence.asked()
        precedence.decide(isAwaited: false, at: time(microseconds: 999))
        #expect(precedence.end == time(microseconds: 1000))
        precedence.asked()
        precedence.decide(isAwaited: false, at: time(microseconds: 1000))
        #expect(precedence.end == nil)
    }

    @Test mutating func `goes on when they are written, though the next ones have come`() {
        precedence.answered()
        precedence.asked()
        precedence.decide(isAwaited: false, at: .zero)
        #expect(precedence.end == nil)
    }

    @Test mutating func `goes on as soon as a caller waits for it`() {
        precedence.decide(isAwaited: true, at: .zero)
        #expect(precedence.end == nil)
    }

    @Test mutating func `does not wait while it is behind`() {
        precedence.isApplyingBehind = true
        precedence.asked()
        precedence.decide(isAwaited: false, at: .zero)
        #expect(precedence.end == nil)
    }
}
