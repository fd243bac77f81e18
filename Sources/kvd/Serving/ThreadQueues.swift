// SPDX-License-Identifier: Apache-2.0

import KVGateway
import SwiftRaftPlatform

/// The queues between the apply thread and the I/O threads. A batch causes at most one wake-up.
final class ThreadQueues: BatchQueues, Sendable {
    private let applyLoop: EventLoop
    private let ioLoops: [EventLoop]
    private let requests = Mailbox<RequestBatch>()
    /// By front end. There is one lock, so that the batches of one iteration appear together.
    private let replies: Locked<[[ReplyBatch]]>

    /// The number of batches that are not urgent at which the apply thread is woken all the same.
    private static let wakeThreshold = 64

    init(applyLoop: EventLoop, ioLoops: [EventLoop]) {
        self.applyLoop = applyLoop
        self.ioLoops = ioLoops
        replies = Locked(Array(repeating: [], count: ioLoops.count))
    }

    var frontEndCount: Int { ioLoops.count }

    func send(_ batch: RequestBatch) {
        let isUrgent = batch.isUrgent
        _ = requests.append(batch)
        if isUrgent || requests.count >= Self.wakeThreshold { applyLoop.wake() }
    }

    func takeRequests(into batches: inout [RequestBatch]) { requests.swap(into: &batches) }

    func send(_ batches: [ReplyBatch]) {
        replies.withLock { queues in
            for batch in batches { queues[batch.frontEnd].append(batch) }
        }
        for batch in batches { ioLoops[batch.frontEnd].wake() }
    }

    func takeReplies(for frontEnd: Int, into batches: inout [ReplyBatch]) {
        if !batches.isEmpty { batches.removeAll(keepingCapacity: true) }
        replies.withLock { queues in
            if !queues[frontEnd].isEmpty { swap(&queues[frontEnd], &batches) }
        }
    }
}

extension EventLoop {
    /// Runs a closure on the loop: at once if the caller is on it, and otherwise in its next iteration.
    ///
    /// The caller hands over whatever the closure captures, and does not touch it while the closure may run.
    func execute(_ work: @escaping () -> Void) {
        guard !isCurrent else { return work() }
        nonisolated(unsafe) let work = work
        perform { work() }
    }
}
