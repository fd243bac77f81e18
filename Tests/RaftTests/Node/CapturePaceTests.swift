// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `The pace of a capture` {
    private var pace = CapturePace()
    private let hurry = CapturePace.Step.work(.milliseconds(2))

    private func time(_ microseconds: UInt64) -> MonotonicTime {
        MonotonicTime(nanoseconds: 1_000_000_000 + 1000 * microseconds)
    }

    private mutating func begin() { pace.wrote(0, isFirst: true, .more, at: time(0)) }

    @Test mutating func `has no rests while there are no commands`() {
        pace.applied(100, at: time(0))
        pace.wrote(0, isFirst: true, .more, at: time(100_000))
        #expect(pace.step(at: time(100_000)) == .work(Interval(nanoseconds: 750_000)))
    }

    @Test mutating func `leaves three quarters of the time to commands, and no turn long`() {
        begin()
        pace.applied(100, at: time(0))
        #expect(pace.step(at: time(749)) == .rest(until: time(750)))
        #expect(pace.step(at: time(750)) == .work(Interval(nanoseconds: 250_000)))
        #expect(pace.step(at: time(1500)) == .work(Interval(nanoseconds: 500_000)))
        #expect(pace.step(at: time(50_000)) == .work(Interval(nanoseconds: 750_000)))
    }

    @Test mutating func `hurries while it is behind the commands since it began`() {
        pace.applied(100 << 20, at: time(0))
        begin()
        pace.applied(24 << 20, at: time(0))
        #expect(pace.step(at: time(0)) == .rest(until: time(750)))
        pace.applied(1 << 20, at: time(0))
        #expect(pace.step(at: time(0)) == hurry)
        pace.wrote(6 << 20, isFirst: false, .more, at: time(0))
        #expect(pace.step(at: time(0)) == .rest(until: time(750)))
    }

    @Test mutating func `hurries after one that was overrun, until sixteen are done`() {
        pace.wrote(0, isFirst: false, .overrun, at: time(0))
        for _ in 0..<16 {
            begin()
            #expect(pace.step(at: time(0)) == hurry)
            pace.wrote(0, isFirst: false, .done, at: time(0))
        }
        begin()
        #expect(pace.step(at: time(0)) == .work(Interval(nanoseconds: 750_000)))
    }
}
