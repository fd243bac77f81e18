// SPDX-License-Identifier: Apache-2.0

/// A queue whose waiting jobs are handed to one body in batches, in order, one batch at a time.
package protocol BatchWorker<Job>: Sendable {
    associatedtype Job: Sendable

    /// Queues a job. Returns `false` if the queue is full or the worker has stopped.
    func submit(_ job: consuming Job) -> Bool

    /// Stops the worker after its current batch, and returns immediately.
    /// - Parameters:
    ///   - drain: Whether to run the waiting jobs first. Otherwise they are dropped.
    ///   - onStopped: Called once after the last job.
    func stop(drain: Bool, onStopped: @escaping @Sendable () -> Void)
}

extension Worker: BatchWorker {}
