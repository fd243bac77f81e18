// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import SwiftRaftPlatform

/// Finds the failures that no write reports, with a few reads of single objects.
struct ArchiveMonitor: Sendable {
    /// Why this node cannot find the directory's archive, and the monotonic time at which it last could.
    private(set) var stall: (text: String, since: Int64)?
    private var lastSuccess: Int64 = SystemClock.monotonicMilliseconds

    /// Asks for a new snapshot if the newest snapshot or segment has vanished.
    static func checkObjects(of task: GroupTask) throws {
        guard let tail = task.state.withLock({ $0.tail }),
            let snapshot = tail.catalog.currentSnapshot
        else { return }
        let folder: GroupFolder = try task.openFolder()
        guard try !folder.has(snapshot) || folder.intactHeader(tail.sequence) == nil,
            task.state.withLock({ $0.tail?.catalog.currentSnapshot }) == snapshot
        else { return }
        task.fail(
            .snapshot,
            ArchiveError.refused(
                "the newest snapshot or segment under \(folder.prefix) has been deleted; uploading a new snapshot"
            ))
        task.state.withLock { ($0.needsSnapshot, $0.nextVerification) = (true, 0) }
    }

    /// Checks on a follower that its own store has the segment that the directory's leader has reported.
    ///
    /// That covers the data groups too, because their leaders read the directory's segments before they write.
    mutating func checkLeader(_ cluster: ClusterProgress, from host: any ArchiveHost) {
        var problem: String?
        if let history = cluster.history, host.directoryLeader() != host.node,
            let tail = cluster.summary(of: history)?.directory
        {
            do {
                let folder: GroupFolder = GroupFolder(
                    store: try host.openStore(), history: history, group: .directory)
                if try folder.intactHeader(tail.sequence)?.summary != tail {
                    problem =
                        "this node's store lacks the leader's object \(folder.key(ofSegment: tail.sequence)): check that all members have the same --archive and see the same store"
                }
            } catch { problem = "\(error)" }
        }
        if problem == nil { lastSuccess = SystemClock.monotonicMilliseconds }
        stall = problem.map { ($0, lastSuccess) }
    }
}
