// SPDX-License-Identifier: Apache-2.0

import KVShipping
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// Prunes the archives of all groups on the directory's leader. Listings cost money, so it runs only when it has a reason.
struct ArchiveCleaner: Sendable {
    /// Monotonic, in milliseconds.
    private var lastRun: Int64 = SystemClock.monotonicMilliseconds
    /// The ``ArchiveSummary/revision`` at the last complete run; nil if the next run must not be skipped.
    private var revision: Int? = 0
    private var wasFailing: Bool = false
    /// When to look for abandoned uploads, which have to be days old anyway.
    private var nextSweep: Int64 = SystemClock.monotonicMilliseconds + 600_000

    mutating func runIfDue(for task: GroupTask, in cluster: ClusterProgress) {
        let summary: ArchiveSummary? = cluster.summary(of: task.source.history)
        let isFailing: Bool = summary?.isFailing == true || task.state.withLock { $0.isFailing }
        let hasReason: Bool =
            isFailing || revision == nil || summary?.revision != revision
            || cluster.lag > task.schedule.uploadInterval + 60_000
        let pause: Int64 = isFailing && !wasFailing ? 0 : hasReason ? 60_000 : 3_600_000
        let now: Int64 = SystemClock.monotonicMilliseconds
        guard now >= lastRun + min(pause, task.schedule.retention / 2) else { return }
        (lastRun, revision, wasFailing) = (now, nil, isFailing)
        do {
            let store: any ObjectStore = try task.source.host.openStore()
            var archive: ArchivedHistory = try ArchivedHistory(task.source.history, in: store)
            // The leaders cannot record in a full store what has expired, so those objects go first.
            if isFailing {
                archive.expire(before: try task.source.time() - task.schedule.retention)
            }
            let gapCount: Int = archive.gaps.count
            task.state.withLock { $0.gaps.history = gapCount }
            cluster.note(restorableTime: archive.ranges.last?.upperBound)
            var pruner: ArchivePruner = ArchivePruner(
                store, isDryRun: false, checkActive: task.checkActive)
            try pruner.deleteUnlisted(in: archive)
            try pruner.deleteEpochs(
                before: archive, windowStart: archive.lastTime - task.schedule.retention)
            if now >= nextSweep {
                try pruner.removeAbandonedUploads()
                nextSweep = now + 3_600_000
            }
            if !archive.hasOpenGap, !isFailing { revision = summary?.revision }
            task.succeed(.retention)
        } catch { task.fail(.retention, error) }
    }
}
