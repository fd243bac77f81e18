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
    private let folder: GroupFolder
    private let uploader: SnapshotUploader
    private var ownership: Ownership
    /// nil if it has to be read from the store.
    private var progress: Progress?
    /// It is sent until the store has an object with its number.
    private var unsent: (segment: Segment, bytes: [UInt8])?
    /// Monotonic times in milliseconds.
    private var nextSegment: Int64 = 0
    private var lastWrite: Int64 = 0

    private var source: GroupSource { task.source }

    private init(_ task: GroupTask) throws {
        (self.task, folder) = (task, try task.openFolder())
        (uploader, ownership) = (SnapshotUploader(task), Ownership(task.source))
        try folder.store.prepareForWriting()
    }

    /// Returns when the task has ended.
    static func run(_ task: GroupTask) {
        var archiver: LogArchiver?
        while task.isActive {
            var pause: Int = 250
            do {
                archiver = try archiver ?? LogArchiver(task)
                try archiver?.advance()
                if let buffer = archiver?.progress?.buffer, buffer.isBehind {
                    pause = buffer.isFull ? 100 : 0
                }
            } catch ArchiveError.unavailable(let text) {
                // An election is no error.
                let lag: Int64 =
                    SystemClock.monotonicMilliseconds - task.state.withLock { $0.archivedUntil }
                if lag > 10_000 { task.fail(.log, ArchiveError.unavailable(text)) }
            } catch {
                task.fail(.log, error)
                if case ObjectStoreError.temporary = error { pause = 500 } else { pause = 5000 }
            }
            Thread.pause(milliseconds: pause)
        }
    }

    private func advance() throws {
        try send()
        if progress == nil { progress = try resume() }
        guard progress != nil, progress?.tail?.endsHistory != true else { return task.end() }
        let now: Int64 = SystemClock.monotonicMilliseconds
        try progress?.buffer.fill(from: source, heartbeat: now >= nextSegment ? 250 : nil)
        guard now >= nextSegment || progress?.buffer.isFull == true else { return }
        nextSegment = now + 500
        try seal()
        try send()
        guard let current = progress else { return }
        if current.buffer.end == .compacted, current.buffer.entries.isEmpty {
            progress = try current.tail.flatMap { try startRun(after: $0, at: $0.sequence + 1) }
            if progress == nil, current.tail != nil { task.end() }
        } else if let tail = current.tail {
            if current.buffer.end == nil {
                uploader.startIfDue(after: tail, at: current.buffer.clock.time)
            }
            publish(tail, current.buffer)
        }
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
        guard try ownership.check(tail), highest == tail.sequence else {
            return try startRun(after: tail, at: highest + 1)
        }
        ownership.trust(tail)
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
            (start, last) = (
                LogPoint(sequence: sequence, index: index, time: entry.time.milliseconds), entry
            )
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
    private func seal() throws {
        guard var current = progress else { return }
        let limit: Int64 = try ownership.confirmedTime(beside: folder)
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
        segment.catalog.expire(before: current.buffer.clock.time - task.schedule.retention)
        guard current.tail == nil || segment != current.next else { return }
        let bytes: [UInt8] = segment.encode(body: body.bytes)
        ownership.trust(segment)
        (progress, unsent) = (current, (segment, bytes))
    }

    private func describeCluster(in segment: inout Segment, at clock: (time: Int64, at: Int64))
        throws
    {
        guard let description = try source.describePrimary() else { return }
        segment.writers = Ownership.writers(description)
        let now: Int64 = clock.time + SystemClock.monotonicMilliseconds - clock.at
        segment.catalog.note(
            description.layout, since: segment.start.time, until: max(now, segment.end.time))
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
        } catch ObjectStoreError.exists {
            progress = nil
        }
        unsent = nil
    }

    private func publish(_ tail: Segment, _ buffer: EntryBuffer) {
        task.succeed(.log)
        task.state.withLock { state in
            (state.isOwner, state.archivedUntil) = (true, buffer.takenUntil)
            let isRestorable: Bool = tail.catalog.currentSnapshot != nil && !state.needsSnapshot
            if isRestorable { state.restorableUntil = buffer.takenUntil }
            state.gaps.own = tail.catalog.gapCount
            if let newest = tail.catalog.snapshots.last {
                state.snapshotTime = buffer.clock.at - (buffer.clock.time - newest.start.time)
            }
        }
    }
}
