// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The thread that reads old entries back, makes spare segments and handles snapshots, beside everything that is urgent.
final class ReaderLane: Sendable {
    private let worker: any BatchWorker<LogReader.Job>

    /// Starts the thread, unless there are `pools` to run on.
    /// - Parameter report: Called on the lane's thread.
    init(
        _ reader: LogReader, pools: DiskPools?, report: @escaping @Sendable (LogReader.Done) -> Void
    ) {
        // Belongs to the lane's thread; the lock around it is never contended.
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

    /// Queues a job; false if the lane takes no more.
    func submit(_ job: LogReader.Job) -> Bool { worker.submit(job) }

    /// Ends the thread; what is queued is dropped.
    func stop(onStopped: @escaping @Sendable () -> Void) {
        worker.stop(drain: false, onStopped: onStopped)
    }
}
