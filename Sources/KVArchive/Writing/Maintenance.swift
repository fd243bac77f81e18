// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// Deletes the objects that the catalogs no longer list. The directory's leader does so for all groups.
struct ArchiveCleaner {
    let task: GroupTask
    let store: any ObjectStore

    func run() throws {
        let archive: ArchivedHistory = try ArchivedHistory(task.source.history, in: store)
        let gapCount: Int = archive.gaps.count
        task.state.withLock { $0.gaps.history = gapCount }
        for group in archive.groups {
            if archive.hasExpired(group.folder.group) {
                try delete(group.folder)
            } else {
                try trim(group)
            }
        }
        try deleteEpochs(before: archive)
        try store.removeAbandonedUploads(olderThanSeconds: 2 * 86_400)
    }

    private func trim(_ group: ArchivedGroup) throws {
        let (folder, snapshots): (GroupFolder, [ArchivedSnapshot]) = (
            group.folder, group.tail.catalog.snapshots
        )
        guard let newest = snapshots.last else { return }
        let kept: Set<String> = Set(snapshots.map(folder.key(of:)))
        // An upload with a higher number may yet be recorded.
        try delete(
            folder.prefix + "snapshots/", before: folder.snapshotPrefix(newest.start.sequence + 1),
            except: kept)
        try delete(folder.prefix + "log/", before: folder.key(ofSegment: group.tail.firstSequence))
    }

    /// This cluster's earlier epochs expire when the current one covers the whole window.
    private func deleteEpochs(before archive: ArchivedHistory) throws {
        guard let first = archive.ranges.first,
            first.lowerBound < archive.lastTime - task.schedule.retention
        else { return }
        let cluster: String = archive.history.cluster
        for epoch in try store.folders(in: cluster + "/").compactMap({ UInt64($0) })
        where epoch < archive.history.epoch {
            try delete(History(cluster: cluster, epoch: epoch).prefix)
        }
    }

    /// The log goes last, because the next round finds the group by it.
    private func delete(_ folder: GroupFolder) throws {
        try delete(folder.prefix + "snapshots/")
        try delete(folder.prefix + "log/")
    }

    private func delete(_ prefix: String, before end: String? = nil, except kept: Set<String> = [])
        throws
    {
        var last: String?
        repeat {
            try task.checkActive()
            let keys: [String] = try store.list(
                prefix: prefix, startAfter: last, limit: 500, delimited: false
            )
            .map(\.key).filter { key in end.map { key < $0 } ?? true }
            let expired: [String] = keys.filter { !kept.contains($0) }
            if !expired.isEmpty { try store.delete(expired) }
            last = keys.count == 500 ? keys.last : nil
        } while last != nil
    }
}

/// Slowly reads a group's objects back. The directory's leader also reads those of removed groups.
struct BackgroundVerifier {
    let task: GroupTask

    func run() throws {
        let folder: GroupFolder = try task.openFolder()
        guard let own = try ArchivedGroup(folder) else {
            task.state.withLock { ($0.damagedObjects, $0.needsSnapshot) = (1, true) }
            throw ArchiveError.refused("all objects under \(folder.prefix) are missing")
        }
        let removed: [ArchivedGroup] = try own.tail.catalog.groups.filter { $0.until != nil }
            .compactMap {
                try ArchivedGroup(
                    GroupFolder(store: folder.store, history: folder.history, group: $0.group))
            }
        var total: Int = 0
        for group in [own] + removed {
            try group.verify { byteCount in
                try task.checkActive()
                // At most 50 reads and 8 MB a second.
                Thread.pause(milliseconds: 20 + byteCount / 8000)
            } report: { text, count, affectsNewest in
                if total < 10 {
                    task.log("the archive has a damaged object", isWarning: true, ("error", text))
                }
                total += count
                task.state.withLock { state in
                    state.damagedObjects = max(state.damagedObjects, total)
                    if affectsNewest, group.folder.group == folder.group {
                        state.needsSnapshot = true
                    }
                }
            }
        }
        task.state.withLock { $0.damagedObjects = total }
    }
}
