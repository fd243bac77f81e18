// SPDX-License-Identifier: Apache-2.0

/// Follows a member's status until a snapshot on its disk contains all that a read has seen.
///
/// It does no I/O, so `RaftNode.snapshot(_:timeout:)` and the simulator make the same decisions.
package struct SnapshotWait {
    package enum Step {
        case wait
        /// Ask the member for a snapshot, and wait.
        case request
        /// The snapshot at this index is the result.
        case done(LogIndex)
    }

    /// How often to try to take or copy a snapshot. A member abandons a snapshot if too much of the
    /// state changes while it is written.
    static let maximumAttempts: Int = 5

    private let replayEnd: LogIndex?
    /// The entry that the snapshot has to cover; nil until the replay has ended.
    private var wanted: LogIndex?
    private var attempts: Int = 0

    /// - Parameter replayEnd: The state machine's `durableReplayEnd` during the read.
    package init(replayEnd: LogIndex?) { self.replayEnd = replayEnd }

    package mutating func next(after status: NodeStatus) throws(BackupError) -> Step {
        // A durable state machine can take a snapshot only once the replay has reached its files. If the log lacks
        // those entries, or a decision to skip one of their commands is unsettled, that needs a leader. If the member
        // has halted at one of them, it may need an operator.
        if wanted == nil, let replayEnd, status.appliedIndex < replayEnd {
            let isHeld: Bool =
                status.halt != nil || status.applyBarrier.map { $0 <= replayEnd } == true
            guard status.commitIndex >= replayEnd, !isHeld else {
                throw .unavailable(.unavailable)
            }
            return .wait
        }
        let index: LogIndex = wanted ?? status.appliedIndex
        wanted = index
        guard index > .zero else { throw .unavailable(.unavailable) }
        guard status.snapshotIndex < index else { return .done(status.snapshotIndex) }
        guard !status.isTakingSnapshot else { return .wait }
        attempts += 1
        guard attempts <= Self.maximumAttempts else { throw .snapshotFailed }
        return .request
    }
}
