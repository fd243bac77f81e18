// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftSimulation
import RaftTransport
import Testing

@Suite struct `The library's aliases` {
    // These hide the library's types, as the declarations of another package would make them ambiguous.
    private enum Configuration {}
    private enum FileSystem {}
    private enum FileHandle {}
    private enum GroupID {}
    private enum ClientRequest {}

    @Test func `name its types where the plain names mean something else`() {
        #expect(RaftConfiguration.self == Raft.Configuration.self)
        #expect((any RaftFileSystem).self == (any Raft.FileSystem).self)
        #expect(RaftFileHandle.self == Raft.FileHandle.self)
        #expect(RaftGroupID.self == Raft.GroupID.self)
        #expect(RaftClientRequest<Int>.self == RaftTransport.ClientRequest<Int>.self)
    }
}

@Suite struct `A time given as a Duration` {
    @Test func `sets a token's window, which is never shortened`() {
        #expect(CommandToken([1], window: .seconds(600)).windowMilliseconds == 600_000)
        #expect(CommandToken([1], window: .microseconds(1001)).windowDuration == .milliseconds(2))
        #expect(CommandToken([1]).windowDuration == .seconds(120))
    }

    @Test(arguments: [Duration.zero, .seconds(-1), .milliseconds(3_600_001), .seconds(Int64.max)])
    func `is not a valid window outside the range`(window: Duration) {
        #expect(CommandToken(validating: [1], window: window) == nil)
    }

    @available(*, deprecated)
    @Test func `equals the milliseconds that earlier releases took`() {
        #expect(CommandToken([1], window: 600) == CommandToken([1], window: .milliseconds(600)))
        #expect(CommandToken(validating: [1], window: 600)?.window == 600)
        #expect(CommandToken(validating: [1], window: 0) == nil)
    }

    @available(*, deprecated)
    @Test func `equals the deprecated properties without a unit`() {
        #expect(CommandToken.windows == 1...3_600_000 && CommandToken.defaultWindow == 120_000)
        #expect(
            CommandToken.minimumRetentionDuration == .milliseconds(CommandToken.minimumRetention))
        #expect(
            DurationHistogram.boundDurations == DurationHistogram.bounds.map { .nanoseconds($0) })
        var profile = MemberProfile()
        profile.clockOffset = 1500
        #expect(profile.clockOffsetDuration == .milliseconds(1500))
    }

    @Test func `describes a histogram`() {
        var histogram = DurationHistogram()
        histogram.add(.milliseconds(3), count: 2)
        #expect(histogram.totalDuration == .milliseconds(6))
        #expect(DurationHistogram.boundDurations.last == .seconds(10))
    }
}
