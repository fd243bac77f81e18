// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Slowly reads a group's objects back. The directory's leader also reads those of removed groups.
struct BackgroundVerifier {
    let task: GroupTask

    func run() throws {
        let folder: GroupFolder = try task.openFolder()
        guard let tail = task.state.withLock({ $0.tail }) else {
            throw ArchiveError.unavailable("the group has not been archived yet")
        }
        var own: ArchivedGroup = ArchivedGroup(folder, tail: tail)
        // The cleaner deletes expired objects from a full store before the catalog says so.
        own.tail.catalog.expire(before: try task.source.time() - task.schedule.retention)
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
