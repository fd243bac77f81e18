// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The threads that read and write a member's value files.
final class ValueLane: Sendable {
    private let writer: any BatchWorker<ValueJob>
    /// The threads that load values. Each item submitted to one asks it to run the next job of ``queue``.
    private let readers: [any BatchWorker<Void>]
    private let queue: Locked<LoadQueue> = Locked(LoadQueue())
    /// For each reader thread, the number of value loads that it has been given and has not finished.
    private let backlogs: Locked<[Int]>
    /// True if recent reads took long enough to have come from the device, and not from the page cache.
    /// This is assumed at first, because large jobs on a slow disk could occupy every reader while
    /// an urgent job waits.
    private let isDiskSlow: Locked<Bool> = Locked(true)

    private static let readerCount: Int = 8
    /// A read of a value that takes longer than this counts as slow, and is worth waking another reader thread for.
    private static let slowNanoseconds: UInt64 = 25_000

    /// Starts the threads that read and write value files, unless there are shared thread `pools` to run on.
    /// - Parameter report: Called on any of the threads.
    init(pools: DiskPools?, report: @escaping @Sendable (ValueJob.Done) -> Void) {
        func worker<Item: Sendable>(_ name: String, _ run: @escaping @Sendable (Item) -> Void)
            -> any BatchWorker<Item>
        {
            let body: @Sendable (inout [Item]) -> Void = { items in for item in items { run(item) }
            }
            guard let pools else { return Worker(name: name, capacity: .max, body: body) }
            return PooledWorker(pool: pools.values, capacity: .max, body: body)
        }
        let backlogs: Locked<[Int]> = Locked(Array(repeating: 0, count: Self.readerCount))
        self.backlogs = backlogs
        writer = worker("raft-spill") { (job: ValueJob) in report(job.run()) }
        readers = (0..<Self.readerCount).map { [isDiskSlow, queue] index in
            worker("raft-load") { (_: Void) in
                guard let job = queue.withLock({ $0.next() }) else { return }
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

    /// Queues a read or write of value files. The queues need no limit, because the state machine
    /// bounds the bytes that it loads and appends.
    func submit(_ job: ValueJob) {
        guard job.loadCount > 0 else {
            _ = writer.submit(job)
            return
        }
        for isUrgent in [true, false] {
            if let part = job.part(isUrgent: isUrgent) { submit(loads: part, isUrgent: isUrgent) }
        }
    }

    private func submit(loads job: ValueJob, isUrgent: Bool) {
        let isSlow: Bool = isDiskSlow.withLock { $0 }
        let size: Int = isSlow ? min(16, (job.loadCount - 1) / Self.readerCount + 1) : 64
        for part in job.split(into: size) {
            queue.withLock { $0.add(part, isUrgent: isUrgent) }
            let index: Int = backlogs.withLock { backlogs in
                let least: Int = backlogs.indices.min { backlogs[$0] < backlogs[$1] } ?? 0
                backlogs[least] += 1
                return least
            }
            _ = readers[index].submit(())
        }
    }

    /// Ends the threads, and drops the jobs that have not begun.
    func stop(onStopped: @escaping @Sendable () -> Void) {
        let running: Locked<Int> = Locked(readers.count + 1)
        let stopped: @Sendable () -> Void = {
            let isLast: Bool = running.withLock { count in
                count -= 1
                return count == 0
            }
            if isLast { onStopped() }
        }
        for reader in readers { reader.stop(drain: false, onStopped: stopped) }
        writer.stop(drain: false, onStopped: stopped)
    }
}
