// SPDX-License-Identifier: Apache-2.0

import KVShipping
import Raft
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// Decides when a group needs a snapshot in the archive, and uploads it on a thread of its own.
final class SnapshotUploader {
    private typealias Outcome = Locked<Result<ArchivedSnapshot, any Error>?>

    private let task: GroupTask
    private var upload: (outcome: Outcome, run: LogPoint)?
    private var nextAttempt: Int64 = 0
    /// It doubles after each failure, because an attempt makes the node write a whole snapshot.
    private var retrySeconds: Int64 = 0

    init(_ task: GroupTask) { self.task = task }

    /// True if ``record(in:)`` has a result to take.
    var isFinished: Bool { upload?.outcome.withLock { $0 != nil } ?? false }

    /// - Parameter time: The group's clock.
    func startIfDue(after tail: Segment, at time: Int64) {
        guard upload == nil, SystemClock.monotonicMilliseconds >= nextAttempt else { return }
        if let newest = tail.catalog.currentSnapshot?.start,
            !task.state.withLock({ $0.needsSnapshot })
        {
            guard tail.end.index > newest.index,
                time >= newest.time + task.schedule.snapshotInterval
            else { return }
        }
        let outcome: Outcome = Locked(nil)
        upload = (outcome, tail.run)
        Thread.spawn(name: "kvd-archive-up") { [task] in
            let result: Result<ArchivedSnapshot, any Error> = Result {
                try Self.upload(after: tail, for: task)
            }
            outcome.withLock { $0 = result }
        }
    }

    /// Adds a finished upload to the catalog, once the archived log has reached it.
    func record(in segment: inout Segment) {
        guard let (outcome, run) = upload, let result = outcome.withLock({ $0 }) else { return }
        switch result {
        case .failure(let error):
            retrySeconds = min(max(5, 2 * retrySeconds), 300)
            task.fail(.snapshot, ArchiveError.refused("\(error); retrying in \(retrySeconds) s"))
            nextAttempt = SystemClock.monotonicMilliseconds + 1000 * retrySeconds
        case .success(var snapshot):
            // After another leader's later snapshot, this one may already have been deleted.
            guard run == segment.run,
                snapshot.start.sequence > segment.catalog.snapshots.last?.start.sequence ?? -1
            else { break }
            guard snapshot.start.index <= segment.end.index else { return }
            snapshot.start.time = min(snapshot.start.time, segment.end.time)
            segment.catalog.snapshots.append(snapshot)
            task.state.withLock { $0.needsSnapshot = false }
            retrySeconds = 0
            task.succeed(.snapshot)
            task.log("uploaded a snapshot to the archive", ("index", "\(snapshot.start.index)"))
        }
        upload = nil
    }

    private static func upload(after tail: Segment, for task: GroupTask) throws -> ArchivedSnapshot
    {
        let folder: GroupFolder = try task.openFolder()
        try folder.store.prepareForWriting()
        if tail.catalog.currentSnapshot == nil {
            // If this node lacks the snapshot with which the run began, a new one has to do.
            do { return try copy(at: tail.run, to: folder, for: task) } catch is ArchiveError {}
        }
        let header: GroupShipment.Header = try read(.newSnapshot, for: task).header
        return try copy(
            at: LogPoint(sequence: tail.sequence + 1, index: header.index, time: header.time),
            to: folder, for: task)
    }

    private static func copy(at start: LogPoint, to folder: GroupFolder, for task: GroupTask) throws
        -> ArchivedSnapshot
    {
        var snapshot: ArchivedSnapshot = ArchivedSnapshot(
            start: start, nonce: SystemRandom.uint64())
        let object: any ObjectUpload = try folder.store.beginUpload(folder.key(of: snapshot))
        defer { object.abort() }
        var digest: SnapshotDigest = SnapshotDigest()
        while true {
            let request: GroupRead =
                start.index == .zero
                ? .oldSnapshot(notAfter: .zero)
                : .snapshot(start.index, offset: digest.byteCount, count: GroupSource.partBytes)
            let part: GroupShipment = try read(request, for: task)
            guard part.header.index == start.index else { throw ArchiveError.gone }
            digest.add(part.bytes)
            try object.write(part.bytes)
            if start.index == .zero || part.bytes.count < GroupSource.partBytes { break }
        }
        guard digest.isIntact else {
            throw ArchiveError.refused(
                "this node's snapshot at index \(start.index) is damaged: run kvcli check disk")
        }
        try object.finish()
        (snapshot.bytes, snapshot.checksum) = (digest.byteCount, digest.checksum)
        return snapshot
    }

    private static func read(_ request: GroupRead, for task: GroupTask) throws -> GroupShipment {
        var failures: Int = 0
        while true {
            try task.checkActive()
            do { return try task.source.read(request) } catch ArchiveError.unavailable(let text)
                where failures < 50
            {
                if !text.hasPrefix("BUSY") { failures += 1 }
                Thread.pause(milliseconds: 100)
            }
        }
    }
}
