// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
package import Raft

/// Owns the `SAVE` and `BGSAVE` commands that wait for a snapshot, and the time of the last snapshot.
package final class SaveRequests {
    /// A command that waits for a snapshot that covers an entry.
    private struct Request {
        let index: LogIndex
        /// Gets the snapshot's index, or nil after a failure. It is nil if the client has had its reply.
        let completion: ((LogIndex?) -> Void)?
        /// The number of snapshots that have been started for the request.
        var attempts = 0
        /// The earliest time for the next attempt, in milliseconds on the monotonic clock.
        var nextAttempt: UInt64 = 0
    }

    /// Seconds of cluster time. As in Redis, it is the start of the process until the first snapshot.
    private(set) var lastSave: Int64 = 0

    private let member: MemberState
    private var requests: [Request] = []
    private var snapshotIndex: LogIndex?
    /// The snapshots that have failed since the last one that succeeded.
    private var failureCount: Int = 0
    /// The snapshots since the member began to serve.
    private var saveCount: Int = 0
    /// When the snapshot in progress was first seen, and how long the last one took, in milliseconds.
    private var startedAt: UInt64?
    private var lastDuration: UInt64?
    /// The number of commands that wait for the replicas of data groups, and whether a `BGSAVE` waits for those commands.
    private var nodeSaveCount: Int = 0
    private var isNodeSaveQueued: Bool = false
    /// The snapshots that a backup has yet to download, each with the cluster time until which it may still do so.
    private var kept: [(index: LogIndex, until: () -> Int64)] = []

    /// A member gives up a snapshot if its disk is full, or if the data changes faster than it is written.
    private static var maximumAttempts: Int { 5 }
    /// A status from just before an attempt does not show its snapshot yet, and is no sign of a failure.
    private static var retryMilliseconds: UInt64 { 250 }

    init(_ member: MemberState) { self.member = member }

    package var isWaiting: Bool { !requests.isEmpty }

    /// The fields of `INFO persistence`.
    var infoLines: InfoLines {
        let isSaving: Bool =
            isWaiting || nodeSaveCount > 0 || member.status?.isTakingSnapshot == true
        let outcome: String = failureCount > 0 ? "err" : "ok"
        let statuses: [NodeStatus] = ([member.status] + member.dataReports.map(\.status))
            .compactMap { $0 }
        let last: String = lastDuration.map { String($0 / 1000) } ?? "-1"
        let current: String =
            isSaving ? String((member.now - (startedAt ?? member.now)) / 1000) : "-1"
        let unsaved: UInt64 = statuses.reduce(0) {
            $0 + $1.appliedIndex.rawValue - min($1.appliedIndex, $1.snapshotIndex).rawValue
        }
        var lines: InfoLines = InfoLines()
        // Clients wait until `loading` is 0. A member serves only when its state is complete.
        lines.add("loading", flag: !member.view.isServing && member.view.diversion == nil)
        lines.add([("async_loading", "0"), ("aof_enabled", "1")])
        lines.add("rdb_changes_since_last_save", unsaved)
        lines.add("rdb_bgsave_in_progress", flag: isSaving)
        lines.add("rdb_last_save_time", lastSave)
        lines.add("rdb_last_bgsave_status", outcome)
        lines.add("rdb_last_bgsave_time_sec", last)
        lines.add("rdb_current_bgsave_time_sec", current)
        lines.add("rdb_saves", saveCount)
        lines.add("rdb_saves_consecutive_failures", failureCount)
        lines.add("aof_rewrite_in_progress", flag: isSaving)
        lines.add("aof_rewrite_scheduled", flag: isNodeSaveQueued)
        lines.add("aof_pending_rewrite", flag: isNodeSaveQueued)
        lines.add("aof_last_rewrite_time_sec", last)
        lines.add("aof_current_rewrite_time_sec", current)
        lines.add("aof_last_bgrewrite_status", outcome)
        lines.add("aof_rewrites", saveCount)
        lines.add("aof_rewrites_consecutive_failures", failureCount)
        lines.add("aof_last_write_status", statuses.contains { $0.isDiskFull } ? "err" : "ok")
        lines.add("aof_current_size", statuses.reduce(0) { $0 + $1.logBytes })
        lines.add("aof_pending_bio_fsync", statuses.count { $0.durableIndex < $0.lastIndex })
        // kvd never forks, skips no sync, and loads expired keys too.
        lines.add("current_fork_perc", "0.00")
        lines.addZeros(
            "current_cow_size", "current_cow_size_age", "current_cow_peak",
            "current_save_keys_processed", "current_save_keys_total", "rdb_last_cow_size",
            "aof_last_cow_size", "module_fork_in_progress", "module_fork_last_cow_size",
            "aof_buffer_length", "aof_delayed_fsync", "rdb_last_load_keys_expired")
        return lines
    }

    /// Has a snapshot taken of everything that the member has applied, or waits for one that covers an earlier index.
    /// - Parameter ticket: Gets its reply when the snapshot is durable.
    func begin(_ ticket: Ticket?, repliesWithIndex: Bool = false, through index: LogIndex? = nil) {
        guard let ticket else {
            requests.removeAll { $0.completion == nil }
            return add(through: index, nil)
        }
        add(through: index) { saved in
            guard let saved else {
                return ticket.refuse(
                    "ERR the snapshot failed \(Self.maximumAttempts) times: check this member's log and free disk space"
                )
            }
            ticket.send(.output(repliesWithIndex ? .number(saved.rawValue) : .ok))
        }
    }

    /// `SAVE`, or without a ticket `BGSAVE`. The node's replicas of data groups come first, so that ``lastSave`` covers them.
    func saveNode(_ ticket: Ticket?) {
        guard let groups = member.groups, groups.canSaveReplicas else { return begin(ticket) }
        guard ticket != nil || nodeSaveCount == 0 else { return isNodeSaveQueued = true }
        nodeSaveCount += 1
        groups.saveReplicas { [weak self] in self?.finishNodeSave(ticket, failed: $0) }
    }

    /// Saves a snapshot that has every acknowledged write, and says whether that has succeeded.
    package func saveCurrent(_ completion: @escaping (Bool) -> Void) {
        member.node.read(NodeRead(consistency: .linearizable)) { [weak self] _, _ in
            self?.add(through: nil) { completion($0 != nil) }
            return true
        } failure: { _ in
            completion(false)
        }
    }

    /// Fails the waiting requests, because the replica has stopped.
    package func cancel() {
        for request in exchange(&requests, with: []) { request.completion?(nil) }
    }

    private func finishNodeSave(_ ticket: Ticket?, failed: GroupNumber?) {
        nodeSaveCount -= 1
        if let failed {
            failureCount += 1
            ticket?.refuse(
                "ERR the snapshot of group \(failed) failed: check kvcli group list, this node's log and its free disk space"
            )
        } else {
            begin(ticket)
        }
        if exchange(&isNodeSaveQueued, with: false) { saveNode(nil) }
    }

    private func add(through index: LogIndex?, _ completion: ((LogIndex?) -> Void)?) {
        requests.append(
            Request(
                index: min(index ?? member.appliedIndex, member.appliedIndex),
                completion: completion))
        member.node.status { [self] in observe($0) }
    }

    /// Keeps a snapshot readable although newer ones replace it.
    package func keep(_ index: LogIndex, until: @escaping () -> Int64) {
        kept = kept.suffix(2) + [(index, until)]
    }

    /// From its first read on, the download itself keeps the snapshot.
    func release(_ index: LogIndex) { kept.removeAll { $0.index == index } }

    func observe(_ status: NodeStatus) {
        defer { startedAt = status.isTakingSnapshot ? startedAt ?? member.now : nil }
        if status.snapshotIndex != snapshotIndex, member.view.isServing {
            if snapshotIndex != nil {
                saveCount += 1
                lastDuration = member.now - (startedAt.take() ?? member.now)
            }
            snapshotIndex = status.snapshotIndex
            kept.removeAll {
                $0.index < status.snapshotIndex
                    && $0.until() < member.clusterTime - member.clock.offset
            }
            // The node keeps a file that has been read since the previous snapshot.
            for (index, _) in kept where index <= status.snapshotIndex {
                member.node.readSnapshot(at: index, from: 0, count: 1) { _ in }
            }
            noteSave()
        }
        guard !requests.isEmpty else { return }
        let waiting: [Request] = requests
        requests = []
        var needsSnapshot: Bool = false
        for var request in waiting {
            let isDue: Bool = !status.isTakingSnapshot && member.now >= request.nextAttempt
            if isDue {
                request.attempts += 1
                request.nextAttempt = member.now + Self.retryMilliseconds
            }
            if request.index <= status.snapshotIndex {
                noteSave()
                request.completion?(status.snapshotIndex)
            } else if request.attempts > Self.maximumAttempts {
                failureCount += 1
                request.completion?(nil)
            } else {
                requests.append(request)
                if isDue { needsSnapshot = true }
            }
        }
        if needsSnapshot { member.node.takeSnapshot() }
    }

    private func noteSave() {
        lastSave = member.clientTime / 1000
        failureCount = 0
    }
}
