// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Finds the locks of stalled pipelines, on a group's leader. Such a lock has no home group, so the leader may abort it
/// by itself.
struct PipelineLockExpiry {
    /// When each lock's use count last changed, in milliseconds. Only looked up.
    private var progress: [TransactionID: (useCount: Int, time: UInt64)] = [:]

    /// How long a lock may stay unused, in milliseconds. It lies between the timeouts of ``PipelineLocker`` and
    /// ``LockQueue``.
    private static var timeout: UInt64 { 2000 }
    private static var timeoutWithoutCoordinator: UInt64 { 300 }

    /// - Parameter takeover: The cluster time if this member has just become the leader, and otherwise 0.
    /// - Returns: The steps to propose.
    mutating func review(
        _ locks: LockTable, _ table: RoutingTable?, at now: UInt64, takeover: Int64
    )
        -> [TransactionStep]
    {
        let earlier: [TransactionID: (useCount: Int, time: UInt64)] = exchange(&progress, with: [:])
        return locks.all.compactMap { held in
            guard let lock = held.pipeline else { return nil }
            let useCount: Int = locks.pipelines.useCount(of: lock)
            let since: UInt64 =
                earlier[lock.id].flatMap { $0.useCount == useCount ? $0.time : nil } ?? now
            let isReachable: Bool = table?.place(of: MemberID(lock.node))?.isDown != true
            let isDue: Bool =
                now >= since + (isReachable ? Self.timeout : Self.timeoutWithoutCoordinator)
                || takeover - held.time > 2 * Self.timeout
            progress[lock.id] = (useCount, isDue ? now : since)
            return isDue ? .abort(lock.id, slot: lock.footprint.slot) : nil
        }
    }
}
