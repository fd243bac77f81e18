// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `The pace of a capture` {
    private var pace = CapturePace()
    private let hurry = CapturePace.Step.work(.milliseconds(2))

    private func span(_ microseconds: UInt64) -> Interval {
        Interval(nanoseconds: 1000 * microseconds)
    }

    private func time(_ microseconds: UInt64) -> MonotonicTime {
        MonotonicTime(nanoseconds: 1_000_000_000) + span(microseconds)
    }

    /// The loop has been idle for a while before any of this.
    private func step(at now: UInt64, idle: UInt64 = 0) -> CapturePace.Step {
        pace.step(at: time(now), idle: span(5000 + idle), isUrgent: false)
    }

    private mutating func write(
        _ byteCount: Int = 0, isFirst: Bool = false, _ progress: CaptureProgress = .more,
        at now: UInt64 = 0
    ) {
        pace.wrote(byteCount, isFirst: isFirst, progress, at: time(now), idle: span(5000))
    }

    @Test mutating func `has no rests while there are no commands`() {
        pace.applied(100, at: time(0))
        write(isFirst: true, at: 100_000)
        #expect(step(at: 100_000) == .work(span(750)))
    }

    @Test mutating func `takes a quarter of what commands leave over, and makes no turn long`() {
        write(isFirst: true)
        pace.applied(100, at: time(0))
        #expect(step(at: 600, idle: 600) == .rest(until: time(750)))
        #expect(step(at: 750, idle: 750) == .work(span(250)))
        #expect(step(at: 2000, idle: 500) == .rest(until: time(2250)))
        #expect(step(at: 3000, idle: 1500) == .work(span(500)))
        #expect(step(at: 50_000, idle: 40_000) == .work(span(750)))
    }

    @Test mutating func `takes long slices to free value files, but only in a flood of writes`() {
        func step() -> CapturePace.Step {
            pace.step(at: time(3000), idle: span(6500), isUrgent: false, freesFiles: true)
        }
        write(isFirst: true)
        pace.applied(1 << 20, at: time(0))
        #expect(step() == .work(span(500)))
        pace.applied(8 << 20, at: time(0))
        #expect(step() == .work(.milliseconds(10)))
    }

    @Test mutating func `asks for no rest that is too short to sleep in`() {
        write(isFirst: true)
        pace.applied(100, at: time(0))
        #expect(step(at: 1000, idle: 749) == .rest(until: time(1100)))
    }

    @Test mutating func `hurries while the machine is short of room for what it keeps`() {
        write(isFirst: true)
        pace.applied(100, at: time(0))
        #expect(pace.step(at: time(0), idle: span(5000), isUrgent: true) == hurry)
    }

    @Test mutating func `goes on slowly where commands leave nothing over`() {
        write(isFirst: true)
        pace.applied(100, at: time(0))
        #expect(step(at: 5999) == .rest(until: time(6000)))
        #expect(step(at: 6000) == .work(span(250)))
    }

    @Test mutating func `takes a quarter of all time when it is about to fall behind`() {
        write(isFirst: true)
        pace.applied(18 << 20, at: time(0))
        #expect(step(at: 750) == .rest(until: time(1500)))
        pace.applied(1, at: time(0))
        #expect(step(at: 749) == .rest(until: time(750)))
        #expect(step(at: 750) == .work(span(250)))
    }

    @Test mutating func `hurries while it is behind the commands since it began`() {
        pace.applied(100 << 20, at: time(0))
        write(isFirst: true)
        pace.applied(24 << 20, at: time(0))
        #expect(step(at: 0) == .rest(until: time(750)))
        pace.applied(1 << 20, at: time(0))
        #expect(step(at: 0) == hurry)
        write(2 << 20)
        #expect(step(at: 0) == .rest(until: time(750)))
    }

    @Test mutating func `has commands wait, ever more, while one after the other is overrun`() {
        var waits: [[Bool]] = []
        var tries: [Bool] = []
        for end in [CaptureProgress.overrun, .overrun, .overrun, .done, .overrun] {
            write(isFirst: true)
            waits.append(
                [true, false].map { pace.holdsCommands(at: time(0), isUrgent: $0) != nil })
            write(0, end)
            if end == .overrun { tries.append(pace.triesAgain) }
        }
        #expect(
            waits == [
                [false, false], [true, false], [true, true], [true, true], [false, false],
            ])
        #expect(tries == [true, true, false, true])
    }

    @Test mutating func `has no commands wait for a disk that hangs`() {
        write(0, .overrun)
        write(isFirst: true)
        #expect(pace.holdsCommands(at: time(499_999), isUrgent: true) == time(500_000))
        #expect(pace.holdsCommands(at: time(500_000), isUrgent: true) == nil)
    }

    @Test mutating func `hurries after one that was overrun, until sixteen are done`() {
        write(0, .overrun)
        for _ in 0..<16 {
            write(isFirst: true)
            #expect(step(at: 0) == hurry)
            write(0, .done)
        }
        write(isFirst: true)
        #expect(step(at: 0) == .work(span(750)))
    }
}
