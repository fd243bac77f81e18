// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// Finds the failures that no write reports, with a few requests for each group.
struct ArchiveMonitor: Sendable {
    /// An entry that the archive should soon have, and the monotonic time at which this node had it.
    private struct Goal: Sendable {
        let group: GroupNumber
        let history: History
        let index: LogIndex
        let since: Int64
    }

    /// Why the archive lacks entries of a group that another node leads, and since when.
    private(set) var stall: (text: String, since: Int64)?
    private var goals: [Goal] = []

    /// Asks for a new snapshot if the newest one has vanished, because the log is useless without it.
    static func checkSnapshot(of task: GroupTask) throws {
        let folder: GroupFolder = try task.openFolder()
        if let tail = try folder.newest()?.segment {
            guard let snapshot = tail.catalog.currentSnapshot, try !folder.has(snapshot) else {
                return
            }
        }
        task.fail(
            .snapshot,
            ArchiveError.refused(
                "the newest snapshot under \(folder.prefix) has been deleted; uploading a new one"))
        task.state.withLock { ($0.needsSnapshot, $0.nextVerification) = (true, 0) }
    }

    /// Checks that the other leaders have archived what this node had at the previous call.
    mutating func checkLeaders(from host: any ArchiveHost) throws {
        stall = nil
        let description: ClusterDescription = try host.describe()
        let groups: [GroupNumber] = host.followedGroups().filter(description.layout.groups.contains)
        guard description.record.phase == .primary, !host.mayBecomeStandby() else {
            return goals = []
        }
        goals = goals.filter { goal in
            guard goal.history == description.history, groups.contains(goal.group),
                let text = Self.problem(reaching: goal, from: host)
            else { return false }
            if stall == nil {
                stall = (text, goal.since)
                host.log(
                    "the archive is behind", isWarning: true, group: goal.group,
                    detail: ("error", text))
            }
            return true
        }
        for group in groups where !goals.contains(where: { $0.group == group }) {
            let source: GroupSource = GroupSource(
                host: host, history: description.history, group: group)
            guard let index = try? source.appliedIndex() else { continue }
            goals.append(
                Goal(
                    group: group, history: source.history, index: index,
                    since: SystemClock.monotonicMilliseconds))
        }
    }

    private static func problem(reaching goal: Goal, from host: any ArchiveHost) -> String? {
        do {
            let folder: GroupFolder = GroupFolder(
                store: try host.openStore(), history: goal.history, group: goal.group)
            guard try folder.newest()?.segment.end.index ?? .zero < goal.index else { return nil }
            return
                "the leader of group \(goal.group) has not archived entry \(goal.index): check its log, and that all members have the same --archive and see the same store"
        } catch { return "\(error)" }
    }
}
