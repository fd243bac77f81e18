// SPDX-License-Identifier: Apache-2.0

package import KVShipping
package import SwiftRaftObjectStore

/// Deletes the objects that no restore within the retention period needs.
package struct ArchivePruner {
    package private(set) var objectCount: Int = 0
    package private(set) var byteCount: Int = 0
    private let store: any ObjectStore
    private let isDryRun: Bool
    private let checkActive: () throws -> Void

    /// - Parameter checkActive: It is called before each listing, and throws to stop.
    package init(
        _ store: any ObjectStore, isDryRun: Bool, checkActive: @escaping () throws -> Void = {}
    ) {
        (self.store, self.isDryRun, self.checkActive) = (store, isDryRun, checkActive)
    }

    /// Prunes a history from outside its cluster, which may be running.
    /// - Parameter time: Earlier times expire. With nil, only what the cluster has let expire is deleted.
    /// - Returns: What remains.
    package mutating func prune(_ history: History, before time: Int64?) throws -> ArchivedHistory {
        var archive: ArchivedHistory = try ArchivedHistory(history, in: store)
        let bound: Int64? = time.map { archive.expire(before: $0) }
        var unrecorded: Int64?
        if let bound, !isDryRun {
            // A full store takes the new catalogs only after the deletion.
            do { try record(archive, before: bound) } catch let error as ObjectStoreError
                where error.isFull
            {
                unrecorded = bound
            }
        }
        try deleteUnlisted(in: archive)
        if let unrecorded {
            do { try record(archive, before: unrecorded) } catch let error as ObjectStoreError {
                throw ArchiveError.refused(
                    "deleted \(objectCount) objects, but cannot record that in the archive, so verify will miss them until you prune again: \(error)"
                )
            }
        }
        return archive
    }

    /// The cluster's earlier epochs expire when this one covers the whole window.
    /// - Returns: True if it does.
    @discardableResult
    package mutating func deleteEpochs(before archive: ArchivedHistory, windowStart: Int64) throws
        -> Bool
    {
        guard let first = archive.ranges.first, first.lowerBound < windowStart else { return false }
        let cluster: String = archive.history.cluster
        for epoch in try store.folders(in: cluster + "/").compactMap({ UInt64($0) })
        where epoch < archive.history.epoch {
            try delete(History(cluster: cluster, epoch: epoch).prefix)
        }
        return true
    }

    package func removeAbandonedUploads() throws {
        if !isDryRun { try store.removeAbandonedUploads(olderThanSeconds: 2 * 86_400) }
    }

    /// Deletes what the catalogs do not list.
    mutating func deleteUnlisted(in archive: ArchivedHistory) throws {
        for group in archive.groups {
            let (folder, snapshots): (GroupFolder, [ArchivedSnapshot]) = (
                group.folder, group.tail.catalog.snapshots
            )
            if archive.hasExpired(folder.group) {
                // The log goes last, because the next round finds the group by it.
                try delete(folder.prefix + "snapshots/")
                try delete(folder.prefix + "log/")
            } else if let newest = snapshots.last {
                // An upload with a higher number may yet be recorded.
                try delete(
                    folder.prefix + "snapshots/",
                    before: folder.snapshotPrefix(newest.start.sequence + 1),
                    except: Set(snapshots.map(folder.key(of:))))
                try delete(
                    folder.prefix + "log/", before: folder.key(ofSegment: group.tail.firstSequence))
            }
        }
    }

    /// Appends a segment without entries to each group whose catalog changes. A running leader continues after it.
    private func record(_ archive: ArchivedHistory, before time: Int64) throws {
        for group in archive.groups where !archive.hasExpired(group.folder.group) {
            var attempts: Int = 0
            while try !record(group.folder, before: time) {
                attempts += 1
                guard attempts < 50 else {
                    throw ArchiveError.refused(
                        "the cluster writes to \(group.folder.prefix) too often to be pruned from outside: shorten its --archive-retention instead"
                    )
                }
            }
        }
    }

    /// - Returns: False if the group's leader has taken the segment's number.
    private func record(_ folder: GroupFolder, before time: Int64) throws -> Bool {
        guard let (tail, highest) = try folder.newest() else { return true }
        var next: Segment = tail.successor
        next.catalog.expire(before: time)
        guard next.catalog != tail.catalog else { return true }
        guard highest == tail.sequence else {
            throw ArchiveError.damaged(
                key: folder.key(ofSegment: highest), reason: "is damaged: run kvcli archive verify")
        }
        do {
            try store.put(folder.key(ofSegment: next.sequence), next.encode(body: []))
        } catch ObjectStoreError.exists {
            return false
        }
        return true
    }

    private mutating func delete(
        _ prefix: String, before end: String? = nil, except kept: Set<String> = []
    ) throws {
        var last: String?
        repeat {
            try checkActive()
            let entries: [ObjectEntry] = try store.list(
                prefix: prefix, startAfter: last, limit: 500, delimited: false
            )
            .filter { entry in end.map { entry.key < $0 } ?? true }
            let expired: [ObjectEntry] = entries.filter { !kept.contains($0.key) }
            if !expired.isEmpty, !isDryRun { try store.delete(expired.map(\.key)) }
            objectCount += expired.count
            byteCount = expired.reduce(byteCount) { $0 &+ $1.size }
            last = entries.count == 500 ? entries.last?.key : nil
        } while last != nil
    }
}
