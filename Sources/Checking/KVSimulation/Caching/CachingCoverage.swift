// SPDX-License-Identifier: Apache-2.0

/// A situation that the caching workloads should reach.
package enum CachingCoveragePoint: CaseIterable, Sendable {
    /// A log entry has purged expired hash fields.
    case fieldExpired
    /// A running member has installed a snapshot that has fields with a TTL.
    case fieldsInSnapshot
    /// A client has found that a key was evicted.
    case keyEvicted
    /// A write got `-OOM`.
    case outOfMemory
    /// An invalidation has removed a value that was out of date, in the default mode.
    case invalidated
    /// The same in the mode `BCAST`.
    case invalidatedByPrefix
    /// A flush has removed a value that was out of date for over a second, on a member that has not applied the change.
    case flushedWhileCutOff
    /// A member has installed a snapshot while one of its clients had a value that was out of date.
    case snapshotWithStaleCache
    /// A client has sent a barrier whose reply had to follow an invalidation.
    case barrierAfterChange
}

/// Counts the coverage points of one run.
final class CachingCoverage {
    private(set) var counts: [CachingCoveragePoint: Int] = [:]

    func reach(_ point: CachingCoveragePoint) { counts[point, default: 0] += 1 }
}
