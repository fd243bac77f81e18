// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns the latency spikes that `LATENCY` reports.
struct LatencyMonitor {
    /// The recent spikes of one event.
    private struct Series {
        /// The longest spike of each second, the oldest first. The time is in seconds of cluster time.
        var spikes: [(time: Int64, milliseconds: Int64)] = []
        /// The longest spike since the last reset.
        var record: Int64 = 0
    }

    /// `latency-monitor-threshold`; 0 if the monitor is off.
    var thresholdMilliseconds: UInt64 = 0
    private var series: [LatencyEvent: Series] = [:]

    private static var keptSpikes: Int { 160 }

    /// - Parameter now: Cluster time in milliseconds.
    mutating func add(_ sample: CommandReport.Sample, at now: Int64) {
        guard thresholdMilliseconds > 0, sample.outcome == .timed,
            sample.microseconds / 1000 >= thresholdMilliseconds
        else { return }
        let event: LatencyEvent =
            sample.call.command.spec.flags.contains(.fast) ? .fastCommand : .command
        var own: Series = series.removeValue(forKey: event) ?? Series()
        var milliseconds: Int64 = Int64(sample.microseconds / 1000)
        own.record = max(own.record, milliseconds)
        if own.spikes.last?.time == now / 1000 {
            milliseconds = max(milliseconds, own.spikes.removeLast().milliseconds)
        }
        own.spikes.append((now / 1000, milliseconds))
        if own.spikes.count > Self.keptSpikes { own.spikes.removeFirst() }
        series[event] = own
    }

    /// Returns the number of events that had spikes.
    mutating func reset(_ events: [LatencyEvent]) -> Int {
        events.count { series.removeValue(forKey: $0) != nil }
    }

    /// The reply to `LATENCY LATEST`.
    var latest: KVReply {
        .array(
            LatencyEvent.allCases.compactMap { event in
                guard let own = series[event], let last = own.spikes.last else { return nil }
                return .array([
                    .bytes(Array(event.rawValue.utf8)), .integer(last.time),
                    .integer(last.milliseconds), .integer(own.record),
                ])
            })
    }

    /// The reply to `LATENCY HISTORY`.
    func history(of event: LatencyEvent) -> KVReply {
        .array(
            (series[event]?.spikes ?? []).map {
                .array([.integer($0.time), .integer($0.milliseconds)])
            })
    }

    /// A bar chart of the last 20 spikes; nil if there are none.
    /// - Parameter now: Cluster time in milliseconds.
    func graph(of event: LatencyEvent, at now: Int64) -> String? {
        guard let own = series[event] else { return nil }
        let shown: [Int64] = own.spikes.suffix(20).map(\.milliseconds)
        let (high, low) = (shown.max() ?? 1, shown.min() ?? 1)
        let bars: [String] = own.spikes.suffix(20).map { spike in
            let label: String = "\(now / 1000 - spike.time) s ago"
            let width: Int = max(1, Int(spike.milliseconds * 50 / high))
            return Self.line(of: " ", max(0, 13 - label.utf8.count)) + label + " "
                + Self.line(of: "#", width) + " \(spike.milliseconds) ms\n"
        }
        return
            "\(event.rawValue) - high \(high) ms, low \(low) ms (all time high \(own.record) ms)\n"
            + Self.line(of: "-", 80) + "\n" + bars.joined()
    }

    /// `String(repeating:count:)` appends the characters one by one, which takes half of the time of a graph.
    private static func line(of character: Unicode.Scalar, _ count: Int) -> String {
        String(decoding: [UInt8](repeating: UInt8(ascii: character), count: count), as: UTF8.self)
    }

    /// The reply to `LATENCY DOCTOR`.
    var advice: String {
        let findings: [String] = LatencyEvent.allCases.compactMap { event in
            guard let own = series[event] else { return nil }
            let mean: Int64 =
                own.spikes.reduce(0) { $0 + $1.milliseconds } / Int64(own.spikes.count)
            return "\(event.rawValue): \(own.spikes.count) latency spikes (average \(mean) ms)."
                + " Worst all time event \(own.record) ms.\n"
        }
        guard findings.isEmpty else {
            return findings.joined() + """

                A command's latency includes replication and the wait for other commands.
                - SLOWLOG GET shows which commands were slow.
                - If only writes are slow, check the disks of all members.
                - If raft_term in INFO raft has risen, the cluster has elected a new leader.

                """
        }
        return thresholdMilliseconds == 0
            ? "Latency monitoring is disabled. Enable it with:\nCONFIG SET latency-monitor-threshold <milliseconds>\n"
            : "No command has taken \(thresholdMilliseconds) ms or longer.\n"
    }
}
