// SPDX-License-Identifier: Apache-2.0

extension RaftNode where Machine: ~Copyable {
    /// Reports the member's metrics periodically, in the form that swift-metrics takes.
    ///
    /// The first report is made as soon as the node runs, and the last when it has stopped. The method then returns. It
    /// also returns if you cancel its task. The closures never run on the event loop. <doc:LogsAndMetrics> lists the metrics.
    /// - Parameters:
    ///   - interval: The time between two reports. It is clamped to between 10 ms and one day.
    ///   - dimensions: Names and values to pass with every metric, for example to tell groups apart.
    ///   - gauge: Receives a label, the dimensions and the current value.
    ///   - counter: Receives a label, the dimensions and the increase since the previous report.
    ///   - timer: Receives a label, the dimensions and one sample in nanoseconds.
    public func reportMetrics(
        every interval: Duration = .seconds(5), dimensions: [(String, String)] = [],
        gauge: @escaping @Sendable (String, [(String, String)], Double) -> Void,
        counter: @escaping @Sendable (String, [(String, String)], Int64) -> Void,
        timer: @escaping @Sendable (String, [(String, String)], Int64) -> Void
    ) async {
        var reporter: MetricsReporter = MetricsReporter(
            dimensions: dimensions, gauge: gauge, counter: counter, timer: timer)
        await repeatUntilStopped(every: interval) { hasStopped in
            // Unlike `status()`, a stream also ends on cancellation if the node never runs.
            let (statuses, arrival) = AsyncStream.makeStream(
                of: NodeStatus.self, bufferingPolicy: .bufferingNewest(1))
            status {
                arrival.yield($0)
                arrival.finish()
            }
            for await status in statuses { reporter.report(status, hasStopped: hasStopped) }
        }
    }

    /// Calls `body` periodically until the task is cancelled, and a last time with `true` when the node has stopped.
    package func repeatUntilStopped(every interval: Duration, _ body: (Bool) async -> Void) async {
        let pause: Duration = min(max(interval, .milliseconds(10)), .seconds(86_400))
        while !Task.isCancelled {
            let hasStopped: Bool = news.end != nil
            await body(hasStopped)
            if hasStopped { return }
            await withTaskGroup(of: Void.self) { tasks in
                tasks.addTask { try? await Task.sleep(for: pause) }
                tasks.addTask { for await _ in self.roles {} }
                await tasks.next()
                tasks.cancelAll()
            }
        }
    }
}

extension MetricsReporter {
    fileprivate mutating func report(_ status: NodeStatus, hasStopped: Bool) {
        set("raft_has_leader", to: !hasStopped && status.leader != nil)
        set("raft_is_leader", to: !hasStopped && status.role == .leader)
        set("raft_term", to: status.term.rawValue)
        set("raft_voters", to: status.voters.count)
        set("raft_learners", to: status.learners.count)
        set("raft_commit_index", to: status.commitIndex.rawValue)
        set("raft_applied_index", to: status.appliedIndex.rawValue)
        set("raft_last_index", to: status.lastIndex.rawValue)
        set("raft_snapshot_index", to: status.snapshotIndex.rawValue)
        set("raft_log_bytes", to: status.logBytes)
        set("raft_waiting_bytes", to: status.waitingBytes)
        set("raft_disk_full", to: status.isDiskFull)
        set("raft_disk_silent_seconds", to: status.diskSilence ?? Interval(nanoseconds: 0))
        set("raft_clock_alarm", to: status.clockAlarm != nil)
        set("raft_halted_replicas", to: status.halt != nil)
        set("raft_degraded_members", to: status.health.degradedMembers.count)
        set("raft_missing_links", to: status.health.missingLinks.count)
        set("raft_committed_entries_lost", to: status.health.lostEntry != nil)
        set("raft_damage_unrepaired", to: status.disk.unrepairedCount)
        count("raft_damage_found_total", total: status.disk.foundCount)
        count("raft_damage_repaired_total", total: status.disk.repairedCount)
        time("raft_proposal_duration_seconds", status.proposalTimes)
        time("raft_log_write_duration_seconds", status.logWriteTimes)
        time("raft_turn_duration_seconds", status.turnTimes)
    }
}
