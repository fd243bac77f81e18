// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// Appends one group's log to its chain of segments. It is confined to its thread.
final class LogArchiver {
    /// The end of the chain, and what is to follow it.
    private struct Progress {
        /// nil until the first segment of a run is stored.
        var tail: Segment?
        var next: Segment
        var buffer: EntryBuffer
    }

    private let task: GroupTask
    private let cluster: ClusterProgress
    private let folder: GroupFolder
    private let uploader: SnapshotUploader
    private var ownership: Ownership
    private var pacer: UploadPacer
    private var isStorePrepared: Bool = false
    /// nil if it has to be read from the store.
    private var progress: Progress?
    /// It is sent until the store has an object with its number.
    private var unsent: (segment: Segment, bytes: [UInt8])?
    /// Monotonic, in milliseconds.
    private var lastWrite: Int64 = 0

    private var source: GroupSource { task.source }

    private init(_ task: GroupTask, _ cluster: ClusterProgress) throws {
        (self.task, self.cluster, folder) = (task, cluster, try task.openFolder())
        (uploader, ownership) = (SnapshotUploader(task), Ownership(task.source))
        pacer = UploadPacer(task.source.group, task.schedule)
    }

    /// Returns when the task has ended.
    static func run(_ task: GroupTask, _ cluster: ClusterProgress) {
        var archiver: LogArchiver?
        var lastSuccess: Int64 = SystemClock.monotonicMilliseconds
        while task.isActive {
            var pause: Int = cluster.isBusy ? 100 : 250
            do {
                archiver = try archiver ?? LogArchiver(task, cluster)
                try archiver?.advance()
                lastSuccess = SystemClock.monotonicMilliseconds
                if let buffer = archiver?.progress?.buffer, buffer.isBehind {
                    pause = buffer.isFull ? 100 : 0
                }
            } catch ArchiveError.unavailable(let text) {
                // An election is no error.
                if SystemClock.monotonicMilliseconds > lastSuccess + 10_000 {
                    task.fail(.log, ArchiveError.unavailable(text))
                }
            } catch {
                task.fail(.log, error)
                if case ObjectStoreError.temporary = error { pause = 500 } else { pause = 5000 }
            }
            Thread.pause(milliseconds: pause)
        }
    }

    private func advance() throws {
        try prepareStore()
        try send()
        if progress == nil { progress = try resume() }
        guard progress != nil, progress?.tail?.endsHistory != true else { return task.end() }
        try read(stamps: situation().map { pacer.takeStamp($0) } ?? false)
        publish()
        if let state = situation(), pacer.isDue(state) || progress?.buffer.isFull == true {
            // The data groups can upload what precedes this stamp.
            if source.group == .directory, state.isSharded { try read(stamps: true) }
            try seal(state.cluster)
            try send()
            publish()
        }
        guard let current = progress else { return }
        if current.buffer.end == .compacted, current.buffer.entries.isEmpty {
            progress = try current.tail.flatMap { try startRun(after: $0, at: $0.sequence + 1) }
            if progress == nil, current.tail != nil { task.end() }
        } else if let tail = current.tail {
            if current.buffer.end == nil {
                uploader.startIfDue(after: tail, at: current.buffer.clock.time)
            }
            task.succeed(.log)
        }
    }

    private func prepareStore() throws {
        guard !isStorePrepared else { return }
        do { try folder.store.prepareForWriting() } catch {
            // A full store fails here. Its expired objects are deleted only once the archive is known to be this cluster's.
            if let tail = try? folder.newest()?.segment, (try? ownership.check(tail)) != nil {
                task.state.withLock { $0.isOwner = true }
            }
            throw error
        }
        isStorePrepared = true
    }

    private func situation() -> UploadPacer.Situation? {
        guard let progress else { return nil }
        let summary: ArchiveSummary? = cluster.summary(of: source.history)
        return UploadPacer.Situation(
            now: SystemClock.monotonicMilliseconds, cluster: summary,
            isSharded: !progress.next.isOnlyGroup, logged: progress.buffer.time,
            archived: progress.tail?.end.time,
            hasNews: progress.buffer.hasNews || uploader.isFinished
                || expiring(progress.next, summary) != progress.next.catalog)
    }

    private func read(stamps: Bool) throws {
        var hasChanged: Bool = false
        try progress?.buffer.fill(from: source, stamps: stamps) { time in
            pacer.noteChanges(time...time)
            hasChanged = true
        }
        guard let progress, let state = situation() else { return }
        pacer.noteClock(progress.buffer.clock.time, in: state)
        var isUrgent: Bool =
            progress.buffer.isBehind || progress.buffer.end != nil
            || progress.tail?.currentCuts == nil
        if hasChanged, source.group == .directory,
            task.schedule.uploadInterval > ArchiveSchedule.defaultUploadInterval,
            let layout = try source.describePrimary()?.layout
        {
            isUrgent =
                isUrgent || Set(layout.groups.dropFirst()) != Set(progress.next.catalog.liveGroups)
        }
        if isUrgent { pacer.hurry(until: state.now + 2000) }
    }

    /// The catalog without what has expired. It keeps the cluster's newest restorable state, however old that is.
    private func expiring(_ segment: Segment, _ summary: ArchiveSummary?) -> Catalog {
        var time: Int64 = (progress?.buffer.clock.time ?? 0) - task.schedule.retention
        if !segment.isOnlyGroup, !cluster.predatesBoard {
            time = min(time, summary?.restorableUntil ?? 0)
        }
        var catalog: Catalog = segment.catalog
        catalog.expire(before: time)
        return catalog
    }

    /// - Returns: nil if there is nothing more to archive in this history.
    private func resume() throws -> Progress? {
        task.state.withLock { $0.isOwner = false }
        guard let (tail, highest) = try folder.newest() else {
            return try startRun(after: nil, at: 0)
        }
        if tail.endsHistory {
            guard try source.describePrimary() != nil else { return nil }
            throw ArchiveError.refused(
                "the archive says that this epoch has ended, so this cluster runs on an old copy of its data directories: use another --archive URL"
            )
        }
        let isContinued: Bool = try ownership.check(tail)
        task.state.withLock { $0.isOwner = true }
        guard isContinued, highest == tail.sequence else {
            return try startRun(after: tail, at: highest + 1)
        }
        ownership.trust(tail)
        pacer.noteArchived(tail.end.time)
        source.releaseLog(before: tail.end.index)
        return Progress(tail: tail, next: tail.successor, buffer: EntryBuffer(after: tail.end))
    }

    /// Begins at the oldest snapshot that certainly belongs to the history, and is not before the archived log's end.
    private func startRun(after tail: Segment?, at sequence: Int) throws -> Progress? {
        guard try source.describePrimary() != nil else {
            if let tail {
                task.log(
                    "the archive lacks the end of the epoch", isWarning: true,
                    ("after_index", "\(tail.end.index)"))
            }
            return nil
        }
        let old: GroupShipment.Header? = try? source.read(.oldSnapshot(notAfter: .zero)).header
        var start: LogPoint
        var last: LogEntry?
        if let old, tail.map({ old.index > $0.end.index }) ?? (old.fork == nil),
            let first = try? source.entry(at: old.index.next)
        {
            start = LogPoint(sequence: sequence, index: old.index, time: first.time.milliseconds)
        } else {
            let index: LogIndex = try source.read(.newSnapshot).header.index
            guard let entry = try source.entry(at: index) else {
                throw ArchiveError.unavailable("the group is starting")
            }
            start = LogPoint(sequence: sequence, index: index, time: entry.time.milliseconds)
            last = entry
        }
        // The history may have ended before the snapshot.
        guard try source.describePrimary() != nil else { return nil }
        var catalog: Catalog = tail?.catalog ?? Catalog()
        if let tail {
            start.time = max(start.time, tail.end.time)
            catalog.noteGap(after: tail.end)
            task.log(
                "the archive has a gap; starting over with a snapshot", isWarning: true,
                ("after", "\(Timestamp(milliseconds: tail.end.time))"))
        }
        let first: Segment = Segment(
            history: source.history, group: source.group, run: start, start: start, end: start,
            fingerprint: last.map(Fingerprint.init), catalog: catalog)
        return Progress(tail: nil, next: first, buffer: EntryBuffer(after: start))
    }

    /// Makes the next segment, if there is anything to record.
    private func seal(_ summary: ArchiveSummary?) throws {
        guard var current = progress else { return }
        let limit: Int64 = try ownership.confirmedTime(
            beside: folder, reported: current.buffer.end == .history ? nil : summary?.directory)
        guard current.next.start.time <= limit else {
            throw ArchiveError.unavailable("waiting for the archive of the directory")
        }
        var (segment, body): (Segment, ByteWriter) = (current.next, ByteWriter())
        for entry in current.buffer.take(through: limit) { segment.add(entry, to: &body) }
        guard segment.fingerprint != nil else { return }
        segment.endsHistory = current.buffer.end == .history && current.buffer.entries.isEmpty
        if source.group == .directory, current.tail == nil || !body.bytes.isEmpty {
            try describeCluster(in: &segment, at: current.buffer.clock)
        }
        uploader.record(in: &segment)
        if let snapshot = segment.catalog.snapshots.last,
            snapshot != current.next.catalog.snapshots.last
        {
            // Only a later time can be restored from it.
            pacer.noteArchived(snapshot.start.time)
        }
        segment.catalog = expiring(segment, summary)
        guard current.tail == nil || segment != current.next else { return }
        let bytes: [UInt8] = segment.encode(body: body.bytes)
        ownership.trust(segment)
        (progress, unsent) = (current, (segment, bytes))
        pacer.noteUpload(at: SystemClock.monotonicMilliseconds)
    }

    private func describeCluster(in segment: inout Segment, at clock: (time: Int64, at: Int64))
        throws
    {
        guard let description = try source.describePrimary() else { return }
        segment.writers = Ownership.writers(description)
        let now: Int64 = SystemClock.monotonicMilliseconds
        let time: Int64 = max(clock.time + now - clock.at, segment.end.time)
        let live: [GroupNumber] = segment.catalog.liveGroups
        segment.catalog.note(description.layout, since: segment.start.time, until: time)
        guard !Set(live).isSubset(of: segment.catalog.liveGroups) else { return }
        // An emptied group has to be archived up to that time before it is removed, 10 seconds later.
        pacer.noteChanges(time...time)
        pacer.hurry(until: now + 10_000)
    }

    private func send() throws {
        guard let (segment, bytes) = unsent else { return }
        let key: String = folder.key(ofSegment: segment.sequence)
        do {
            // After a long pause, the number may be free because another writer's segment has expired.
            if SystemClock.monotonicMilliseconds > lastWrite + min(60_000, task.schedule.retention),
                try !folder.sequences(after: segment.sequence, limit: 1).isEmpty
            {
                throw ObjectStoreError.exists(key: key)
            }
            try folder.store.put(key, bytes)
            progress?.tail = segment
            progress?.next = segment.successor
            lastWrite = SystemClock.monotonicMilliseconds
            source.releaseLog(before: segment.end.index)
        } catch ObjectStoreError.exists {
            progress = nil
        }
        unsent = nil
    }

    /// Updates what the metrics and the other groups know about this one.
    private func publish() {
        guard let progress, let state = situation() else { return }
        let tail: Segment? = progress.tail
        let clock: (time: Int64, at: Int64) = progress.buffer.clock
        var report: ArchiveProgress = ArchiveProgress(group: source.group)
        report.restorable = task.state.withLock { $0.needsSnapshot } ? nil : tail?.currentCuts
        let isAlone: Bool = !state.isSharded || state.cluster == nil
        if let time = isAlone ? report.restorable?.upperBound : state.cluster?.restorableUntil {
            pacer.noteRestorable(until: time)
        }
        (report.lastChange, report.logged, report.tail) = (
            pacer.lastChange, state.logged, tail?.summary
        )
        if source.group != .directory, pacer.wantsUpload(state) {
            report.awaited = max(state.logged, ownership.unconfirmedTime.map { $0 + 1 } ?? 0)
        }
        report.isUrgent = pacer.isUrgent(at: state.now)
        if let tail {
            let emptied: Int = tail.catalog.groups.count { $0.until != nil }
            report.revision = tail.firstSequence + tail.catalog.gapCount + emptied
        }
        let oldest: Int64 =
            pacer.oldestChange ?? (progress.buffer.isBehind ? state.logged : clock.time)
        task.state.withLock { [report] shared in
            (shared.progress, shared.tail) = (report, tail)
            if report.restorable != nil {
                shared.restorableUntil = clock.at - max(0, clock.time - oldest)
            }
            guard let tail else { return }
            (shared.isOwner, shared.gaps.own) = (true, tail.catalog.gapCount)
            if let newest = tail.catalog.snapshots.last {
                shared.snapshotTime = clock.at - (clock.time - newest.start.time)
            }
        }
    }
}
