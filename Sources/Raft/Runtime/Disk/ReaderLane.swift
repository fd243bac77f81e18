// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The reader thread, which reads old entries, prepares spare segments and handles snapshots.
///
/// This slow work has its own thread so that it does not delay log writes.
final class ReaderLane: Sendable {
    private let worker: any BatchWorker<LogReader.Job>

    /// Starts the reader thread, unless there are shared thread `pools` to run on.
    /// - Parameter report: Called on the reader thread.
    init(
        _ reader: LogReader, pools: DiskPools?, report: @escaping @Sendable (LogReader.Done) -> Void
    ) {
        // Only the reader thread uses the log reader, so the lock is never contended.
        let reader = Locked(reader)
        let body: @Sendable (inout [LogReader.Job]) -> Void = { batch in
            for job in batch { if let done = reader.withLock({ $0.run(job) }) { report(done) } }
        }
        if let pools {
            worker = PooledWorker(pool: pools.background, capacity: 1 << 10, body: body)
        } else {
            worker = Worker(name: "raft-reader", capacity: 1 << 10, body: body)
        }
    }

    /// Queues a job, and returns false if the queue is full or the thread has stopped.
    func submit(_ job: LogReader.Job) -> Bool { worker.submit(job) }

    /// Ends the thread, and drops the queued jobs.
    func stop(onStopped: @escaping @Sendable () -> Void) {
        worker.stop(drain: false, onStopped: onStopped)
    }
}
