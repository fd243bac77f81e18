// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Counts what all front ends buffer for clients that write without reading.
///
/// The counts are atomic, because a front end can read from a socket much faster than a busy back end answers reports.
package final class OverflowPool: Sendable {
    /// About three quarters of ``ClientMemory/limit``, which counts these replies too. The rest stays free for other clients.
    private let replyLimit: Int
    /// The half of the budget that ``ClientMemory`` does not grant in order of arrival.
    let inputLimit: Int

    private let replyBytes: Atomic<Int> = Atomic(0)
    private let inputBytes: Atomic<Int> = Atomic(0)
    private let candidates: [Candidate]

    /// The size of the largest client that one front end could evict; 0 if it has none.
    private final class Candidate: Sendable {
        let byteCount: Atomic<Int> = Atomic(0)
        /// True if one of the front end's clients has made no progress for the whole timeout.
        let hasOverdue: Atomic<Bool> = Atomic(false)
    }

    package init(_ options: GatewayOptions, frontEnds: Int) {
        // A connection's usual bound on unsent replies comes on top of what is excused.
        replyLimit = max(
            options.clientMemory / 16, options.clientMemory / 8 * 3 - options.maximumOutputBytes)
        inputLimit = options.clientMemory / 2
        candidates = (0..<frontEnds).map { _ in Candidate() }
    }

    /// True if no more input may be read ahead. Each connection can exceed the limit by one socket read.
    var isInputFull: Bool { inputBytes.load(ordering: .relaxed) >= inputLimit }

    /// - Parameter change: Negative for input that has been parsed or discarded.
    func addInput(_ change: Int) { inputBytes.add(change, ordering: .relaxed) }

    /// Counts more replies, unless they would exceed the limit. A negative change always succeeds.
    @discardableResult
    func addReplies(_ change: Int) -> Bool {
        guard replyBytes.add(change, ordering: .relaxed).newValue > replyLimit, change > 0 else {
            return true
        }
        replyBytes.subtract(change, ordering: .relaxed)
        return false
    }

    /// Publishes the size of a front end's candidate for eviction.
    /// - Returns: True if no other front end has a larger one, and some front end has an overdue client.
    func nominate(_ byteCount: Int, hasOverdue: Bool, frontEnd: Int) -> Bool {
        candidates[frontEnd].hasOverdue.store(hasOverdue, ordering: .relaxed)
        candidates[frontEnd].byteCount.store(byteCount, ordering: .relaxed)
        return candidates.allSatisfy { $0.byteCount.load(ordering: .relaxed) <= byteCount }
            && candidates.contains { $0.hasOverdue.load(ordering: .relaxed) }
    }
}
