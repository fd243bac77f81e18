// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

struct BusyMemberTests {
    /// Spends time on one step of an entry, and hears nothing meanwhile.
    private func stall(_ member: inout HearingReplica, for time: Interval, isHalfway: Bool = true) {
        member.replica.hasApplied(for: time, isHalfway: isHalfway, at: member.now)
        member.pass(time)
    }

    @Test(arguments: [true, false])
    func `a member keeps its role during a long entry, and for a bounded time after it`(
        isLeader: Bool
    ) throws {
        var member = try HearingReplica.started(isLeader: isLeader)
        let role = member.replica.core.role
        stall(&member, for: .seconds(2))
        stall(&member, for: .seconds(2), isHalfway: false)
        member.pass(.seconds(4))
        #expect(member.replica.core.role == role)
        member.pass(.seconds(2))
        #expect(member.replica.core.role != role)
    }

    @Test func `many short entries do not delay an election`() throws {
        var member = try HearingReplica.started(isLeader: false)
        for _ in 0..<70 { stall(&member, for: .milliseconds(10), isHalfway: false) }
        #expect(member.replica.core.role == .preCandidate)
    }

    @Test func `a backlog of long entries does not delay an election`() throws {
        var member = try HearingReplica.started(isLeader: false)
        for _ in 0..<8 { stall(&member, for: .milliseconds(150), isHalfway: false) }
        #expect(member.replica.core.role == .preCandidate)
    }

    @Test func `a leader whose process has ended is replaced during a long entry`() throws {
        var member = try HearingReplica.started(isLeader: false)
        stall(&member, for: .seconds(2))
        member.replica.disconnected(HearingReplica.ids[1], at: member.now)
        stall(&member, for: .milliseconds(300))
        #expect(member.replica.core.role == .preCandidate)
    }

    @Test func `a read waits for a long entry, but not for ever`() throws {
        var member = try HearingReplica.started(isLeader: false)
        member.replica.holdReads()
        _ = member.replica.read(1, .stale, at: member.now)
        stall(&member, for: .seconds(50))
        #expect(member.replica.reads.pending.count == 1)
        stall(&member, for: .seconds(10))
        #expect(member.replica.reads.pending.count == 0)
    }
}
