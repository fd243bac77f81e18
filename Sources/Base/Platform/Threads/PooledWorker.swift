// SPDX-License-Identifier: Apache-2.0

/// A `BatchWorker` that borrows a thread from a pool for each batch.
///
/// Thread-safe. The worker stays in memory until you stop it.
package final class PooledWorker<Job: Sendable>: BatchWorker, @unchecked Sendable {
    /// Chooses another pool for a batch that would occupy a thread for long, or returns `nil`.
    package typealias Offload = @Sendable ([Job]) -> ThreadPool?

    private let task: PoolTask
    private let capacity: Int
    private let offload: Offload
    private let body: @Sendable (inout [Job]) -> Void
    private let finished = Gate()
    /// The jobs being run. Only the thread that runs them touches the array.
    private var batch: [Job] = []

    private let lock = Lock()
    private var waiting: [Job] = []
    private var isStopped = false
    /// True while another pool runs `batch`.
    private var isOffloaded = false

    /// Creates a worker.
    /// - Parameters:
    ///   - pool: The pool that runs the batches.
    ///   - capacity: The number of jobs that may wait, not counting the current batch.
    ///   - offload: Called before each batch.
    ///   - body: Runs a batch, which is never empty.
    package init(
        pool: ThreadPool, capacity: Int, offload: @escaping Offload = { _ in nil },
        body: @escaping @Sendable (inout [Job]) -> Void
    ) {
        task = PoolTask(pool: pool)
        self.capacity = capacity
        self.offload = offload
        self.body = body
        task.start { self.takeBatch() }
    }

    package func submit(_ job: consuming Job) -> Bool {
        lock.lock()
        guard !isStopped, waiting.count < capacity else {
            lock.unlock()
            return false
        }
        waiting.append(job)
        let isFirst = waiting.count == 1
        lock.unlock()
        if isFirst { task.schedule() }
        return true
    }

    package func stop(drain: Bool, onStopped: @escaping @Sendable () -> Void) {
        var dropped: [Job] = []
        lock.withLock {
            isStopped = true
            if !drain { swap(&dropped, &waiting) }
        }
        task.schedule()
        finished.whenOpen(onStopped)
    }

    private func takeBatch() -> PoolTask.Next {
        lock.lock()
        let (isBusy, isLast) = (isOffloaded, isStopped)
        if !isBusy { swap(&waiting, &batch) }
        lock.unlock()
        if isBusy { return .idle }
        if !batch.isEmpty {
            if let pool = offload(batch) {
                runBatch(on: pool)
                return .idle
            }
            runBatch()
        }
        guard isLast else { return .idle }
        finished.open()
        return .finished
    }

    private func runBatch() {
        body(&batch)
        batch.removeAll(keepingCapacity: true)
    }

    private func runBatch(on pool: ThreadPool) {
        lock.withLock { isOffloaded = true }
        pool.run { [self] in
            runBatch()
            lock.withLock { isOffloaded = false }
            task.schedule()
        }
    }
}
