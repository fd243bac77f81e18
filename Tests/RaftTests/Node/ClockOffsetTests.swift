// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

struct ClockOffsetTests {
    @Test func `the wall clock is compared with the log's time while that is ahead of the clock`() {
        let now = Moment(
            monotonic: MonotonicTime(nanoseconds: 1_000_000_000),
            wall: ClusterTime(milliseconds: 1_800_000_000_000))
        // A promotion has logged the time of a primary whose clock was two minutes ahead.
        var timekeeper = Timekeeper(lastStamp: ClusterTime(milliseconds: 1_800_000_120_000))
        timekeeper.follow(now.wall, at: now.monotonic)
        #expect(timekeeper.wallClockOffset(at: now) == -120_000)

        timekeeper.lead = 120_000
        #expect(timekeeper.wallClockOffset(at: now) == 0)
    }

    @Test func `time goes on after the promotion of a standby whose clock is behind`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        for entry in leader.replica.takeNext(maximumBytes: 1000).entries {
            _ = leader.replica.applied(entry, own: nil, deadline: nil, at: leader.now)
        }
        let sourceTime = leader.now.wall.milliseconds + 120_000
        var state = StandbyState()
        state.source = SourceCursor(
            index: LogIndex(1), time: ClusterTime(milliseconds: sourceTime), versions: Versions(),
            streams: MemberStreams(), skipped: [])
        leader.replica.append(.promote(), after: 0, to: state, at: leader.now)
        leader.pass(.milliseconds(100))
        #expect(leader.replica.currentClusterTime(at: leader.now).milliseconds == sourceTime + 100)
    }
}
