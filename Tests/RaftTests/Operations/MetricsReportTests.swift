// SPDX-License-Identifier: Apache-2.0

import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import Raft

/// Keeps what it is given, as a metrics library does. A key is a label followed by its dimension values.
private final class Registry: Sendable {
    let gauges = Locked<[String: Double]>([:])
    let counters = Locked<[String: Int64]>([:])
    let timers = Locked<[String: [Int64]]>([:])

    var gauge: MetricsReporter.Sink<Double> {
        { label, dimensions, value in
            self.gauges.withLock { $0[Self.key(label, dimensions)] = value }
        }
    }
    var counter: MetricsReporter.Sink<Int64> {
        { label, dimensions, value in
            self.counters.withLock { $0[Self.key(label, dimensions), default: 0] += value }
        }
    }
    var timer: MetricsReporter.Sink<Int64> {
        { label, dimensions, value in
            self.timers.withLock { $0[Self.key(label, dimensions), default: []].append(value) }
        }
    }
    var reporter: MetricsReporter {
        MetricsReporter(dimensions: [], gauge: gauge, counter: counter, timer: timer)
    }

    private static func key(_ label: String, _ dimensions: [(String, String)]) -> String {
        ([label] + dimensions.map(\.1)).joined(separator: " ")
    }
}

@Suite(.timeLimit(.minutes(1))) struct `Reported metrics` {
    @Test func `describe a node when the reports begin and when it has stopped`() async throws {
        let (group, registry) = (try TestGroup(members: 1), Registry())
        let running = try await group.start(group.peers[0])
        async let reports: Void = running.node.reportMetrics(
            every: .seconds(3600), dimensions: [("group", "a")], gauge: registry.gauge,
            counter: registry.counter, timer: registry.timer)
        try await waitUntil { registry.gauges.withLock { $0["raft_is_leader a"] == 1 } }
        let applied = try await running.node.propose(1)
        try await running.stop()
        await reports
        let gauges = registry.gauges.withLock { $0 }
        #expect(gauges["raft_is_leader a"] == 0)
        #expect(try #require(gauges["raft_applied_index a"]) >= Double(applied.index.rawValue))
        #expect(registry.timers.withLock { $0["raft_log_write_duration_seconds a"] } != nil)
    }

    @Test func `end on cancellation, even if the node never runs`() async throws {
        let (group, registry, hasEnded) = (try TestGroup(members: 1), Registry(), Gate())
        let node = try group.makeNode(group.peers[0])
        let reports = Task {
            await node.reportMetrics(
                gauge: registry.gauge, counter: registry.counter, timer: registry.timer)
            hasEnded.open()
        }
        await Task.yield()
        reports.cancel()
        try await waitUntil { hasEnded.isOpen }
    }

    @Test func `count the requests of a client service`() async throws {
        let (group, registry) = (try TestGroup(members: 1), Registry())
        let running = try await group.start(group.peers[0])
        let service = try ClientService(running.node, listen: "127.0.0.1:0", secret: nil)
        async let served: Void = service.run()
        async let reports: Void = service.reportMetrics(
            gauge: registry.gauge, counter: registry.counter)
        let client = try RaftClient<Counter>([service.address])
        try await client.propose(1, timeout: .seconds(60))
        try await waitUntil { service.metrics.commands > 0 }
        try await running.stop()
        _ = try await (served, reports)
        #expect(registry.counters.withLock { $0["raft_client_commands_total"] ?? 0 } > 0)
    }

    @Test func `give a counter the increase, also after its total was reset`() {
        let registry = Registry()
        var reporter = registry.reporter
        for total in [3, 3, 5, 1] { reporter.count("found", total: total) }
        #expect(registry.counters.withLock { $0["found"] } == 6)
    }

    @Test func `give a timer each sample once, as the middle of its bucket`() {
        let registry = Registry()
        var (reporter, histogram) = (registry.reporter, DurationHistogram())
        for sample in [Interval.milliseconds(7), .seconds(60)] {
            histogram.add(sample)
            reporter.time("sync", histogram)
        }
        #expect(registry.timers.withLock { $0["sync"] } == [7_500_000, 15_000_000_000])
    }

    @Test func `thin out many samples, but keep a rare stall`() {
        let registry = Registry()
        var (reporter, histogram) = (registry.reporter, DurationHistogram())
        histogram.add(.milliseconds(7), count: 999_999)
        histogram.add(.seconds(7))
        reporter.time("sync", histogram)
        let samples = registry.timers.withLock { $0["sync"] ?? [] }
        #expect(samples.count == 1001 && samples.last == 7_500_000_000)
    }
}
