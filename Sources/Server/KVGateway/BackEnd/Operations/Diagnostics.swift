// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns what the member has recorded about the commands of all front ends.
package final class Diagnostics {
    /// The counters of rare events for `INFO stats`.
    struct Counts {
        /// The commands that have entered the slow log.
        var slowCommands: UInt64 = 0
        var slowMicroseconds: UInt64 = 0
        var slowestMicroseconds: UInt64 = 0
        var deniedLogins: UInt64 = 0
        var deniedCommands: UInt64 = 0
        var deniedKeys: UInt64 = 0
        var deniedChannels: UInt64 = 0
        /// The RDB files that `SYNC` has started.
        var exports: UInt64 = 0
    }

    var statistics = CommandStatistics()
    package var slowLog = SlowLog()
    var latency = LatencyMonitor()
    var counts: Counts = Counts()
    var trends: Trends

    /// - Parameter now: Milliseconds on the monotonic clock.
    init(at now: UInt64) { trends = Trends(at: now) }

    /// - Parameter now: Cluster time in milliseconds.
    func add(_ report: CommandReport, at now: Int64) {
        for sample in report.samples {
            statistics.add(sample)
            latency.add(sample, at: now)
        }
        if !report.errors.isEmpty { statistics.add(errors: report.errors) }
        for command in report.slowCommands {
            slowLog.add(command, at: now)
            counts.slowCommands += 1
            counts.slowMicroseconds &+= command.microseconds
            counts.slowestMicroseconds = max(counts.slowestMicroseconds, command.microseconds)
        }
    }

    /// - Parameter refusal: nil for a failed authentication.
    func count(_ refusal: Refusal?) {
        switch refusal {
        case nil: counts.deniedLogins += 1
        case .command: counts.deniedCommands += 1
        case .key, .option: counts.deniedKeys += 1
        case .channel: counts.deniedChannels += 1
        }
    }

    /// For `CONFIG RESETSTAT`.
    func reset(at now: UInt64) {
        statistics.reset()
        counts = Counts()
        trends.reset(at: now)
    }
}
