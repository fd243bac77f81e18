// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import SwiftRaftPlatform

/// Archives the groups that a node leads. Its threads end with the process, because a store's calls cannot be cancelled.
package final class Archiver: Sendable {
    /// The state of the archive. The lag and the restorable time are the whole cluster's, and the rest is that of the
    /// groups that this node leads. Durations are in milliseconds.
    package struct Figures: Sendable {
        package var lag: Int64 = 0
        /// The newest time to which the cluster can be restored, since the Unix epoch.
        package var restorableTime: Int64?
        package var uploadInterval: Int64 = 0
        package var snapshotAge: Int64 = 0
        package var errors: Int = 0
        package var gaps: Int = 0
        package var damagedObjects: Int = 0
        package var problem: String?
    }

    private struct State: Sendable {
        var tasks: [GroupTask] = []
        /// The errors of tasks that are no longer listed.
        var errors: Int = 0
        /// Why groups that this node leads cannot begin, and since when.
        var obstacle: (text: String, since: Int64)?
        var monitor: ArchiveMonitor = ArchiveMonitor()
        var cleaner: ArchiveCleaner = ArchiveCleaner()
        /// Monotonic times in milliseconds.
        var lastCheck: Int64 = SystemClock.monotonicMilliseconds
        var nextWarning: Int64 = 0
    }

    private let host: any ArchiveHost
    private let schedule: ArchiveSchedule
    private let cluster: ClusterProgress
    private let state: Locked<State> = Locked(State())

    package init(_ host: any ArchiveHost, _ schedule: ArchiveSchedule) {
        (self.host, self.schedule, cluster) = (host, schedule, ClusterProgress(host))
    }

    package func start() {
        repeatForever("kvd-archive", every: 200) { $0.assignTasks() }
        repeatForever("kvd-archive-net", every: 75) { $0.exchange() }
        repeatForever("kvd-archive-gc", every: 500) { $0.clean() }
        repeatForever("kvd-archive-mon", every: 3000) { $0.monitor() }
        if schedule.verifyInterval > 0 {
            repeatForever("kvd-archive-vfy", every: 1000) { $0.verify() }
        }
    }

    package var figures: Figures {
        let now: Int64 = SystemClock.monotonicMilliseconds
        let current: State = state.withLock { $0 }
        var sum: Figures = Figures(
            lag: cluster.lag, restorableTime: cluster.restorableTime,
            uploadInterval: schedule.uploadInterval, errors: current.errors)
        if let (text, since) = current.obstacle {
            (sum.problem, sum.lag) = (text, max(sum.lag, now - since))
        }
        for task in current.tasks {
            let group: GroupTask.State = task.state.withLock { $0 }
            sum.errors += group.errors
            guard group.isActive else { continue }
            sum.lag = max(sum.lag, now - group.restorableUntil)
            sum.snapshotAge = max(sum.snapshotAge, now - group.snapshotTime)
            sum.gaps = max(sum.gaps, group.gaps.own, group.gaps.history)
            sum.damagedObjects += group.damagedObjects
            sum.problem =
                sum.problem
                ?? GroupTask.Activity.allCases.compactMap { group.problems[$0]?.text }.first
        }
        if let (text, since) = current.monitor.stall {
            (sum.problem, sum.lag) = (sum.problem ?? text, max(sum.lag, now - since))
        }
        sum.problem = sum.problem ?? delay?.text
        return sum
    }

    /// Says which group holds the archive back, once it is well behind.
    private var delay: (group: GroupNumber, text: String)? {
        guard cluster.lag > schedule.uploadInterval + 10_000, let history = cluster.history else {
            return nil
        }
        let group: GroupNumber = cluster.summary(of: history)?.slowest ?? .directory
        return (
            group,
            "the newest writes cannot be restored, because group \(group) is not being archived: check that it has a leader, that leader's log, and that all members have the same --archive"
        )
    }

    private var owningTasks: [GroupTask] {
        state.withLock { $0.tasks }.filter { task in
            task.state.withLock { $0.isActive && $0.isOwner }
        }
    }

    private func repeatForever(
        _ name: String, every milliseconds: Int64, _ body: @escaping @Sendable (Archiver) -> Void
    ) {
        Thread.spawn(name: name) { [self] in
            while true {
                Thread.pause(milliseconds: Int(milliseconds))
                body(self)
            }
        }
    }

    private func assignTasks() {
        let led: [GroupNumber] = host.ledGroups()
        let tasks: [GroupTask] = state.withLock { state in
            for task in state.tasks where !led.contains(task.source.group) {
                task.end()
                state.errors += task.state.withLock { $0.errors }
            }
            state.tasks.removeAll { !led.contains($0.source.group) }
            return state.tasks
        }
        let idle: [GroupNumber] = led.filter { group in
            !tasks.contains { $0.source.group == group && $0.isActive }
        }
        do {
            let history: History? = idle.isEmpty ? nil : host.ownHistory(in: try host.describe())
            state.withLock { $0.obstacle = nil }
            guard let history else { return }
            for group in idle
            where !tasks.contains(where: {
                $0.source.group == group && $0.source.history == history
            }) {
                let task: GroupTask = GroupTask(
                    GroupSource(host: host, history: history, group: group), schedule)
                state.withLock { $0.tasks.append(task) }
                Thread.spawn(name: "kvd-archive-log") { [cluster] in LogArchiver.run(task, cluster)
                }
            }
        } catch {
            state.withLock {
                $0.obstacle = ("\(error)", $0.obstacle?.since ?? SystemClock.monotonicMilliseconds)
            }
        }
    }

    /// A failure shows as lag.
    private func exchange() {
        try? cluster.exchange(state.withLock { $0.tasks })
        if !cluster.isBusy { Thread.pause(milliseconds: 150) }
    }

    private func monitor() {
        let now: Int64 = SystemClock.monotonicMilliseconds
        var (monitor, lastCheck): (ArchiveMonitor, Int64) = state.withLock {
            ($0.monitor, $0.lastCheck)
        }
        // While a check fails, it is repeated sooner, so that a recovery shows at once.
        let isDue: Bool = now >= lastCheck + min(60_000, schedule.retention / 2)
        for task in owningTasks where isDue || task.state.withLock({ $0.problems[.check] != nil }) {
            do {
                try ArchiveMonitor.checkObjects(of: task)
                task.succeed(.check)
            } catch { task.fail(.check, error) }
        }
        if isDue || monitor.stall != nil { monitor.checkLeader(cluster, from: host) }
        let problem: (group: GroupNumber, text: String)? =
            monitor.stall.map { (.directory, $0.text) } ?? delay
        let warns: Bool = state.withLock { [monitor] state in
            (state.monitor, state.lastCheck) = (monitor, isDue ? now : lastCheck)
            guard problem != nil, now >= state.nextWarning else { return false }
            state.nextWarning = now + 60_000
            return true
        }
        if warns, let problem {
            host.log(
                "the archive is behind", isWarning: true, group: problem.group,
                detail: ("error", problem.text))
        }
    }

    private func clean() {
        for task in owningTasks where task.source.group == .directory {
            var cleaner: ArchiveCleaner = state.withLock { $0.cleaner }
            cleaner.runIfDue(for: task, in: cluster)
            state.withLock { [cleaner] in $0.cleaner = cleaner }
        }
    }

    private func verify() {
        for task in owningTasks
        where task.state.withLock({ $0.nextVerification }) <= SystemClock.monotonicMilliseconds {
            var pause: Int64 = schedule.verifyInterval
            do {
                try BackgroundVerifier(task: task).run()
                task.succeed(.verification)
            } catch ArchiveError.unavailable {
                pause = min(pause, 60_000)
            } catch {
                task.fail(.verification, error)
                pause = min(pause, 60_000)
            }
            task.state.withLock { $0.nextVerification = SystemClock.monotonicMilliseconds + pause }
        }
    }
}
