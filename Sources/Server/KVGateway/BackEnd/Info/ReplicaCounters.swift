// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
package import Raft

/// The counters of any number of replicas, added up.
package struct ReplicaCounters: Sendable {
    package var keyspaceHits: UInt64 = 0
    package var keyspaceMisses: UInt64 = 0
    package var expiredKeys: Int = 0
    package var evictedKeys: Int = 0
    package var writeTimes: DurationTotals = DurationTotals()
    package var readTimes: DurationTotals = DurationTotals()
    package var logWriteTimes: DurationTotals = DurationTotals()
    package var turnTimes: DurationTotals = DurationTotals()

    package init() {}

    package mutating func add(_ report: GroupReport) {
        keyspaceHits &+= report.requests.keyspaceHits
        keyspaceMisses &+= report.requests.keyspaceMisses
        expiredKeys += report.statistics.expired
        evictedKeys += report.statistics.evicted
        writeTimes = writeTimes.adding(report.writeTimes)
        readTimes = readTimes.adding(report.readTimes)
        guard let status = report.status else { return }
        logWriteTimes = logWriteTimes.adding(status.logWriteTimes)
        turnTimes = turnTimes.adding(status.turnTimes)
    }
}

/// The sum of any number of `DurationHistogram`s.
package struct DurationTotals: Sendable {
    /// The samples in each bucket. The counts are not cumulative.
    package private(set) var counts: [UInt64] = DurationHistogram().counts
    package private(set) var nanoseconds: UInt64 = 0

    package init() {}

    package func adding(_ histogram: DurationHistogram) -> DurationTotals {
        var sum: DurationTotals = self
        for (bucket, count) in histogram.counts.enumerated() { sum.counts[bucket] += count }
        sum.nanoseconds &+= histogram.nanoseconds
        return sum
    }
}
