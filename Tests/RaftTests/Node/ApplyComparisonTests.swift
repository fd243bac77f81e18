// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import Raft

struct ApplyComparisonTests {
    /// Both peers have applied all entries in no time, and this member takes two seconds for the first.
    private func isSlow(isTakingSnapshot: Bool, waits: Bool) throws -> Bool {
        let member = try HearingReplica.started(isLeader: false)
        var core = member.replica.core
        let now = member.now.monotonic
        core.commitIndex = LogIndex(9)
        let clock = HealthClock(core.options, at: now)
        let peers = HearingReplica.ids.dropFirst().map { id in
            var peer = PeerHealth(id)
            let progress = ApplyProgress(index: LogIndex(9), nanoseconds: 1)
            peer.receive(
                HealthReport(progress: progress, cause: nil, wantsProbes: false, links: []),
                at: now, clock)
            return peer
        }
        var comparison = ApplyComparison()
        _ = comparison.isSlow(comparison.progress(through: .zero, at: now), core, peers, clock)
        let end = now + .seconds(2)
        if waits { comparison.beginWait(at: now) }
        comparison.add(.seconds(waits ? 0 : 2), isTakingSnapshot: isTakingSnapshot, at: end)
        return comparison.isSlow(comparison.progress(through: .zero, at: end), core, peers, clock)
    }

    @Test func `a member is not slow because it copies values for a snapshot`() throws {
        #expect(try isSlow(isTakingSnapshot: false, waits: false))
        #expect(try !isSlow(isTakingSnapshot: true, waits: false))
    }

    @Test func `a wait for the disk counts during a snapshot too`() throws {
        #expect(try isSlow(isTakingSnapshot: true, waits: true))
    }
}
