// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import SwiftRaftPlatform

/// Archives the groups that a node leads. Its threads end with the process, because a store's calls cannot be cancelled.
package final class Archiver: Sendable {
    /// The state of the groups that this node archives. Durations are in milliseconds.
    package struct Figures: Sendable {
        package var lag: Int64 = 0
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
    }

    private let host: any ArchiveHost
    private let schedule: ArchiveSchedule
    private let state: Locked<State> = Locked(State())

    package init(_ host: any ArchiveHost, _ schedule: ArchiveSchedule) {
        (self.host, self.schedule) = (host, schedule)
    }

    package func start() {
        repeatForever("kvd-archive", every: 200) { $0.assignTasks() }
        repeatForever("kvd-archive-gc", every: min(60_000, schedule.retention / 2)) { $0.clean() }
        repeatForever("kvd-archive-mon", every: min(60_000, max(3000, schedule.retention / 2))) {
            $0.monitor()
        }
        if schedule.verifyInterval > 0 {
            repeatForever("kvd-archive-vfy", every: 1000) { $0.verify() }
        }
    }

    package var figures: Figures {
        let (now, current): (Int64, State) = (
            SystemClock.monotonicMilliseconds, state.withLock { $0 }
        )
        var sum: Figures = Figures(errors: current.errors)
        if let (text, since) = current.obstacle { (sum.problem, sum.lag) = (text, now - since) }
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
        return sum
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
            let history: History? = idle.isEmpty ? nil : try ownHistory()
            state.withLock { $0.obstacle = nil }
            guard let history else { return }
            for group in idle
            where !tasks.contains(where: {
                $0.source.group == group && $0.source.history == history
            }) {
                let task: GroupTask = GroupTask(
                    GroupSource(host: host, history: history, group: group), schedule)
                state.withLock { $0.tasks.append(task) }
                Thread.spawn(name: "kvd-archive-log") { LogArchiver.run(task) }
            }
        } catch {
            state.withLock {
                $0.obstacle = ("\(error)", $0.obstacle?.since ?? SystemClock.monotonicMilliseconds)
            }
        }
    }

    /// The history that the cluster is writing, or whose end may yet have to be archived.
    private func ownHistory() throws -> History? {
        let description: ClusterDescription = try host.describe()
        let record: RegionRecord = description.record
        let isOwn: Bool =
            switch record.phase {
            case .primary:
                record != RegionRecord() || description.layout.isSharded || !host.mayBecomeStandby()
            case .yielding, .superseded, .copying: record.hasData && record.parent == nil
            case .following, .promoting: false
            }
        return isOwn ? description.history : nil
    }

    /// The writers report it if the store or the cluster is unavailable.
    private func monitor() {
        for task in owningTasks { try? ArchiveMonitor.checkSnapshot(of: task) }
        var monitor: ArchiveMonitor = state.withLock { $0.monitor }
        try? monitor.checkLeaders(from: host)
        state.withLock { $0.monitor = monitor }
    }

    private func clean() {
        for task in owningTasks where task.source.group == .directory {
            do {
                try ArchiveCleaner(task: task, store: host.openStore()).run()
                task.succeed(.retention)
            } catch { task.fail(.retention, error) }
        }
    }

    private func verify() {
        for task in owningTasks
        where task.state.withLock({ $0.nextVerification }) <= SystemClock.monotonicMilliseconds {
            var pause: Int64 = schedule.verifyInterval
            do {
                try BackgroundVerifier(task: task).run()
                task.succeed(.verification)
            } catch {
                task.fail(.verification, error)
                pause = min(pause, 60_000)
            }
            task.state.withLock { $0.nextVerification = SystemClock.monotonicMilliseconds + pause }
        }
    }
}
