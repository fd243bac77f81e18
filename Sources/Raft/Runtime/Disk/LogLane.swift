// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The log thread, which runs recovery and writes and syncs the identity, the log and the vote.
///
/// Jobs run in submission order. All writes that arrive during one sync share the next sync (group
/// commit).
final class LogLane: Sendable {
    typealias Job = LogWriter.Job
    typealias Done = LogWriter.Done

    private let worker: any BatchWorker<Job>
    /// Submits a job to the log thread's `worker`. It is a closure, because a protocol call would
    /// run unspecialized code.
    private let enqueue: @Sendable (Job) -> Bool
    /// Only one thread uses the writer at a time, so the lock is never contended.
    private let writer: Locked<LogWriter>
    private let times: Locked<DurationHistogram>
    private let crashFile: Locked<CrashFileOwner>

    /// Starts the log thread, unless there are shared thread `pools` to run on.
    ///
    /// The directory is locked and its identity is loaded before any other job runs.
    /// - Parameter report: Called on the log thread.
    init(
        fileSystem: any FileSystem, configuration: NodeConfiguration,
        restore: Restoration, copyGuard: CopyGuard, pools: DiskPools?,
        report: @escaping @Sendable (LaneReport) -> Void
    ) {
        let writer = Locked(
            LogWriter(
                fileSystem: fileSystem, member: configuration.member,
                group: configuration.options.group, restore: restore, copyGuard: copyGuard))
        self.writer = writer
        let times = Locked(DurationHistogram())
        self.times = times
        let crashFile: Locked<CrashFileOwner> = Locked(CrashFileOwner(fileSystem))
        self.crashFile = crashFile
        let report: @Sendable (Done) -> Void = { done in
            if case .performed = done { return report(.log(done)) }
            if let (history, recorder) = crashFile.withLock({ $0.open(after: done) }) {
                report(.crashes(history, recorder))
            }
            report(.log(done))
        }
        let body: @Sendable (inout [Job]) -> Void = { batch in
            let start = SystemClock.monotonicNanoseconds()
            writer.withLock { $0.run(batch, report) }
            let end = SystemClock.monotonicNanoseconds()
            times.withLock { $0.add(Interval(nanoseconds: end - start)) }
        }
        if let pools {
            let pooled: PooledWorker<Job> = PooledWorker(
                pool: pools.log, capacity: 1 << 16, offload: { pools.offload($0) },
                body: { pools.run(&$0, in: fileSystem, body) })
            worker = pooled
            enqueue = { pooled.submit($0) }
        } else if fileSystem is InMemoryFileSystem {
            // A write to an in-memory file system never blocks. So it runs on the caller's thread, unless earlier jobs
            // are still queued for the log thread, which it must not overtake.
            let queuedCount: Locked<Int> = Locked(0)
            let own: Worker<Job> = Worker(name: "raft-log", capacity: 1 << 16) { batch in
                body(&batch)
                queuedCount.withLock { $0 -= batch.count }
            }
            worker = own
            enqueue = { job in
                guard case .perform = job, queuedCount.withLock({ $0 == 0 }) else {
                    queuedCount.withLock { $0 += 1 }
                    return own.submit(job)
                }
                var batch: [Job] = [job]
                body(&batch)
                return true
            }
        } else {
            let own: Worker<Job> = Worker(name: "raft-log", capacity: 1 << 16, body: body)
            worker = own
            enqueue = { own.submit($0) }
        }
    }

    /// The time that the log thread took to write and sync each batch of jobs.
    var writeTimes: DurationHistogram { times.withLock { $0 } }

    /// Queues a job for the log thread.
    /// - Returns: False if the queue is full.
    func submit(_ job: Job) -> Bool { enqueue(job) }

    /// Finishes the queued jobs, writes the sync watermark, closes the log and ends the thread.
    /// - Parameter onStopped: Called at the end, with the error that prevented a clean close, if
    ///   any.
    func stop(onStopped: @escaping @Sendable (RaftError?) -> Void) {
        _ = worker.submit(.mark)
        let writer = writer
        worker.stop(drain: true) { [crashFile] in
            crashFile.withLock { $0.close() }
            let failure = writer.withLock {
                $0.close()
                return $0.failure
            }
            onStopped(failure)
        }
    }
}
