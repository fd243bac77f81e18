// SPDX-License-Identifier: Apache-2.0

/// The queues between a back end and front ends on other threads.
///
/// Batches arrive in the order in which they were sent, after any delay. The senders bound the bytes in the queues, by
/// connection. A batch belongs to its receiver: the sender does not touch it again.
package protocol BatchQueues: AnyObject {
    /// The number of front ends, at least 1.
    var frontEndCount: Int { get }

    /// Queues a batch for the back end, and wakes its thread if the batch is ``RequestBatch/isUrgent``.
    func send(_ requests: RequestBatch)

    /// Replaces the contents of `batches` by those that have arrived for the back end.
    func takeRequests(into batches: inout [RequestBatch])

    /// Queues each batch for its front end, and wakes those threads.
    ///
    /// All batches become visible at the same moment. So when one client learns that a user was disabled, every other
    /// front end already has the change in its queue.
    func send(_ replies: [ReplyBatch])

    /// Replaces the contents of `batches` by those that have arrived for a front end.
    func takeReplies(for frontEnd: Int, into batches: inout [ReplyBatch])
}
