// SPDX-License-Identifier: Apache-2.0

/// Owns what the member has recorded about the commands of all front ends.
final class Diagnostics {
    var statistics = CommandStatistics()
    var slowLog = SlowLog()
    var latency = LatencyMonitor()
    /// The number of processed commands at two recent times, in milliseconds on the monotonic clock.
    private var older: (time: UInt64, commands: UInt64) = (0, 0)
    private var newer: (time: UInt64, commands: UInt64) = (0, 0)

    /// - Parameter now: Cluster time in milliseconds.
    func add(_ report: CommandReport, at now: Int64) {
        for sample in report.samples {
            statistics.add(sample)
            latency.add(sample, at: now)
        }
        if !report.errors.isEmpty { statistics.add(errors: report.errors) }
        for command in report.slowCommands { slowLog.add(command, at: now) }
    }

    /// Samples the number of processed commands, at most once a second.
    func sample(commands: UInt64, at now: UInt64) {
        guard now >= newer.time + 1000 || commands < newer.commands else { return }
        older = commands < newer.commands || newer.time == 0 ? (now, commands) : newer
        newer = (now, commands)
    }

    /// The commands per second of the last one or two seconds.
    func commandRate(commands: UInt64, at now: UInt64) -> UInt64 {
        guard now > older.time, commands > older.commands else { return 0 }
        return (commands - older.commands) * 1000 / (now - older.time)
    }
}
