// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft

/// Owns the batches on their way between a back end and its front ends, which arrive in order after random delays.
final class DelayedQueues: BatchQueues {
    let frontEndCount: Int
    /// The time on the member's clock, set at the start of each iteration.
    var now: MonotonicTime
    private var requests: [(arrival: MonotonicTime, batch: RequestBatch)] = []
    private var replies: [(arrival: MonotonicTime, batch: ReplyBatch)] = []
    private var delays: ThreadDelays

    init(frontEnds: Int, delays: ThreadDelays, now: MonotonicTime) {
        frontEndCount = frontEnds
        self.delays = delays
        self.now = now
    }

    /// When the next urgent batch wakes the back end. Other batches wake nobody.
    var backEndWakeUp: MonotonicTime? { requests.first { $0.batch.isUrgent }?.arrival }

    /// When the next batch wakes a front end.
    func wakeUp(of frontEnd: Int) -> MonotonicTime? {
        replies.first { $0.batch.frontEnd == frontEnd }?.arrival
    }

    func send(_ batch: RequestBatch) {
        requests.append((max(now + delays.draw(), requests.last?.arrival ?? now), batch))
    }

    func takeRequests(into batches: inout [RequestBatch]) {
        batches = requests.prefix { $0.arrival <= now }.map(\.batch)
        requests.removeFirst(batches.count)
    }

    func send(_ batches: [ReplyBatch]) {
        let arrival = max(now + delays.draw(), replies.last?.arrival ?? now)
        for batch in batches { replies.append((arrival, batch)) }
    }

    func takeReplies(for frontEnd: Int, into batches: inout [ReplyBatch]) {
        batches.removeAll()
        replies.removeAll { arrival, batch in
            guard arrival <= now, batch.frontEnd == frontEnd else { return false }
            batches.append(batch)
            return true
        }
    }
}
