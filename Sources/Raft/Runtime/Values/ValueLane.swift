// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The threads that read and write a member's value files.
final class ValueLane: Sendable {
    private let writer: any BatchWorker<ValueJob>
    private let readers: [any BatchWorker<ValueJob>]
    /// For each reader, the number of jobs that it has not finished.
    private let backlogs: Locked<[Int]>
    /// True if recent reads took long enough to have come from the device, and not from the page cache.
    private let isDiskSlow: Locked<Bool> = Locked(true)

    private static let readerCount: Int = 8
    /// A read that takes longer than this is worth waking another thread for.
    private static let slowNanoseconds: UInt64 = 25_000

    /// Starts the threads, unless there are `pools` to run on.
    /// - Parameter report: Called on any of the threads.
    init(pools: DiskPools?, report: @escaping @Sendable (ValueJob.Done) -> Void) {
        func worker(_ name: String, _ run: @escaping @Sendable (ValueJob) -> Void)
            -> any BatchWorker<ValueJob>
        {
            let body: @Sendable (inout [ValueJob]) -> Void = { jobs in for job in jobs { run(job) }
            }
            guard let pools else { return Worker(name: name, capacity: .max, body: body) }
            return PooledWorker(pool: pools.values, capacity: .max, body: body)
        }
        let backlogs: Locked<[Int]> = Locked(Array(repeating: 0, count: Self.readerCount))
        self.backlogs = backlogs
        writer = worker("raft-spill") { report($0.run()) }
        readers = (0..<Self.readerCount).map { [isDiskSlow] index in
            worker("raft-load") { job in
                let start: UInt64 = SystemClock.monotonicNanoseconds()
                let done: ValueJob.Done = job.run()
                let each: UInt64 =
                    (SystemClock.monotonicNanoseconds() - start) / UInt64(job.loadCount)
                isDiskSlow.withLock { $0 = each > Self.slowNanoseconds }
                backlogs.withLock { $0[index] -= 1 }
                report(done)
            }
        }
    }

    /// Queues a job. The state machine bounds the bytes that it loads and appends, and so the queues.
    func submit(_ job: ValueJob) {
        guard job.loadCount > 0 else {
            _ = writer.submit(job)
            return
        }
        let isSlow: Bool = isDiskSlow.withLock { $0 }
        let size: Int = isSlow ? min(16, (job.loadCount - 1) / Self.readerCount + 1) : 64
        for part in job.split(into: size) {
            let index: Int = backlogs.withLock { backlogs in
                let least: Int = backlogs.indices.min { backlogs[$0] < backlogs[$1] } ?? 0
                backlogs[least] += 1
                return least
            }
            _ = readers[index].submit(part)
        }
    }

    /// Ends the threads, and drops the jobs that have not begun.
    func stop(onStopped: @escaping @Sendable () -> Void) {
        let running: Locked<Int> = Locked(readers.count + 1)
        for worker in readers + [writer] {
            worker.stop(drain: false) {
                let isLast: Bool = running.withLock { count in
                    count -= 1
                    return count == 0
                }
                if isLast { onStopped() }
            }
        }
    }
}
