// SPDX-License-Identifier: Apache-2.0

/// Runs the background disk work of a member's reader thread.
///
/// It reads old entries, prepares spare segments, and writes, sends and receives snapshots, so that none of this
/// blocks the log thread.
///
/// Like ``LogWriter``, it has no thread of its own. Only a failure to read entries that the member needs is fatal.
package struct LogReader: Sendable {
    /// A request to the reader thread.
    package enum Job: Sendable {
        case read(ReplicaLogRead)
        /// Prepare this byte range of the spare file that becomes the next log segment, provided that the complete file
        /// leaves `reserve` bytes of disk space free. With `isForBulk`, reserve the space instead of writing zeros
        /// where possible.
        case prepareSegment(Range<Int>, reserve: Int, isForBulk: Bool)
        /// Delete the segments before this one, whose entries are no longer needed.
        case removeSegments(before: UInt64)
        /// Keep the compacted segments that log shipping still needs (see ``LogHold``). A job to remove the segments
        /// follows.
        case retainSegments([RetainedSegment])
        indirect case reviewRetention(RetentionReview)
        /// Delete the files that were retained for log shipping, to free space for a member that is not serving.
        case removeRetained
        /// Report when all earlier jobs are done.
        case comeToRest
        /// Compute the checksum of the state machine's state after this entry.
        case digest(LogIndex, @Sendable () -> UInt64)
        case snapshot(SnapshotJob)
        /// Save the bytes of a command at which the member has crashed, for a bug report.
        case saveCommand(ByteReader, at: CommandPosition)
        case scrub(ScrubJob)
        /// Read entries to send to a peer whose log is damaged.
        indirect case lendEntries(LogFragment, through: LogIndex, to: MemberID)
    }

    /// A request that concerns a snapshot.
    package enum SnapshotJob: Sendable {
        case write(SnapshotStep)
        /// Read a part of a snapshot, to send it to a member.
        case read(Snapshot, from: Int, count: Int, for: MemberID)
        /// This snapshot is no longer being sent to any member, so release its value files.
        case close(LogIndex)
        /// Read a part of a snapshot for a client that takes a backup.
        case lend(LogIndex, from: Int, count: Int)
        /// Write a part of a snapshot that another member sends.
        case receive([UInt8], at: Int)
        /// Verify the received snapshot, and store it as one of this member's snapshots.
        case adopt(Snapshot)
        /// Verify the file of this snapshot.
        case verify(Snapshot)
        /// Verify this snapshot, and delete all older ones if it is intact.
        case keepOnly(Snapshot)
        case find(FallbackSearch)
        indirect case difference(DifferenceJob)
        indirect case shipping(ShippingJob)
    }

    /// The steps of writing a snapshot, which run in order.
    package enum SnapshotStep: Sendable {
        /// Begin a snapshot, and abandon any unfinished one. `preamble` is set if the state machine will read its state
        /// from the file, and is the size of the replicated metadata that precedes that state.
        case begin(Origin, preamble: Int?)
        case beginManifest(Origin)
        /// Append the next part. The closure encodes it on the reader thread.
        case append(@Sendable () throws(EncodingFailure) -> [UInt8])
        case appendToManifest(@Sendable () throws(EncodingFailure) -> [UInt8], marks: [UInt8])
        case finish
        case abandon
    }

    /// The result of a job.
    package enum Done: Sendable {
        case read(ReplicaLogRead, [LogEntry])
        case preparedPartOfSegment
        /// The spare log segment is complete. `free` is the remaining disk space in bytes, or nil if that is unknown.
        case preparedSegment(free: Int?)
        /// The spare segment could not be prepared. That is not fatal: the log thread creates the next one itself.
        case failedToPrepareSegment(FileError)
        case removedSegments
        indirect case retentionReviewed(RetentionReport)
        case cameToRest
        case digested(StateMark)
        case snapshotAppended
        /// The snapshot is durable. The `StoredState` is set if the state machine reads its state from the file.
        case snapshotFinished(Snapshot, StoredState?)
        /// The snapshot could not be written. That is not fatal: the log still has all entries it would have covered.
        case snapshotFailed(FileError)
        /// The snapshot was abandoned because of the state machine, not the disk.
        case stateNotEncoded(EncodingFailure)
        /// A part of a snapshot to send to a member; empty if the snapshot no longer exists or cannot be read.
        case snapshotRead(Snapshot, from: Int, [UInt8], for: MemberID)
        /// A part of a snapshot for a backup; nil if the snapshot no longer exists or cannot be read.
        case snapshotLent([UInt8]?)
        /// Reported instead of a backup's part, usually the last one: the bytes read do not match their checksum.
        case snapshotDamaged(LogIndex, RaftError)
        /// The number of bytes of the incoming snapshot that have been written.
        case snapshotReceived(Int)
        case snapshotNotReceived(FileError)
        /// The outcome of verifying and storing a received snapshot. The error is set if it was not stored.
        case snapshotAdopted(Snapshot, RaftError?)
        /// A snapshot failed its verification.
        case snapshotCorrupt(Snapshot, RaftError)
        /// The snapshots older than this one were deleted, unless the error says that verifying or deleting failed.
        case keptOnly(Snapshot, RaftError?)
        /// The older snapshots were not deleted, because a value that this snapshot refers to needs a repair.
        case keptOlder(than: Snapshot)
        /// The index of the newest snapshot that does not need the damaged value file numbered `without`. It is zero if
        /// the state can be rebuilt only from the start of the log, and nil if neither way is usable.
        case foundSnapshot(LogIndex?, without: UInt32)
        /// The snapshot job needs a damaged value that is being repaired. Submit the job again soon.
        case postponed(SnapshotJob)
        case scrubbed(ScrubReport)
        /// The reply with entries for a peer that repairs its log; nil if the entries cannot be read.
        indirect case entriesLent(LogRepairMessage?, to: MemberID)
        indirect case difference(DifferenceJob.Done)
        case failed(RaftError)
    }

    private let fileSystem: any FileSystem
    private let identity: Identity
    private let options: WriteAheadLog.Options
    private var snapshots: SnapshotStore
    private var scrub: ScrubReader
    private var retained: RetainedLog
    private var shipments: ShipmentReader = ShipmentReader()
    private let values: ValueDirectory
    /// How often in a row the read of a backup has been postponed to wait for the repair of a value.
    private var postponedCount: Int = 0

    /// Creates a reader without accessing any file.
    package init(
        fileSystem: any FileSystem, identity: Identity, options: WriteAheadLog.Options,
        values: ValueDirectory? = nil, retention: LogRetentionBudget = LogRetentionBudget()
    ) {
        self.fileSystem = fileSystem
        self.identity = identity
        self.options = options
        let directory: ValueDirectory = values ?? ValueDirectory(fileSystem)
        self.values = directory
        snapshots = SnapshotStore(fileSystem: fileSystem, identity: identity, values: directory)
        scrub = ScrubReader(fileSystem: fileSystem, identity: identity, values: directory)
        retained = RetainedLog(in: fileSystem, of: identity, directory, retention)
    }

    /// Runs a job.
    /// - Returns: Nil if there is no result to report.
    package mutating func run(_ job: Job) -> Done? {
        switch job {
        case .read(let read):
            do throws(RaftError) {
                return .read(
                    read, try WriteAheadLog.read(read.job, in: fileSystem, identity: identity))
            } catch {
                return .failed(error)
            }
        case .prepareSegment(let part, let reserve, let isForBulk):
            do throws(FileError) {
                try WriteAheadLog.prepareSegment(
                    part, in: fileSystem, options: options, reserve: reserve,
                    writesZeros: !isForBulk)
                guard part.upperBound == options.segmentBytes else { return .preparedPartOfSegment }
                return .preparedSegment(free: fileSystem.space()?.freeBytes)
            } catch {
                return .failedToPrepareSegment(error)
            }
        case .removeSegments(let first):
            // Segments that cannot be deleted now are deleted after the next start.
            try? removeSegments(before: first)
            shipments.releaseEntry()
            return .removedSegments
        case .retainSegments(let segments):
            retained.retain(segments)
            return nil
        case .reviewRetention(let review):
            defer { snapshots.isHeld = retained.holdsSnapshots }
            return .retentionReviewed(retained.review(review))
        case .removeRetained:
            RetentionFiles.removeData(in: fileSystem)
            ValueCollector(fileSystem: fileSystem, values: values).run()
            return nil
        case .comeToRest:
            scrub.close()
            return .cameToRest
        case .lendEntries(let fragment, let last, let peer):
            return .entriesLent(
                fragment.reply(through: last, in: fileSystem, of: identity), to: peer)
        case .scrub(let job): return .scrubbed(scrub.run(job))
        case .digest(let index, let hash):
            return .digested(StateMark(index: index, hash: hash()))
        case .snapshot(let job): return run(job)
        case .saveCommand(let command, let position):
            // Ignore a failure to save the command: the member does not need the file, and the log still has it.
            try? SavedCommands.save(
                command.copy(command.position..<command.end), at: position, in: fileSystem)
            return nil
        }
    }

    private func removeSegments(before first: UInt64) throws(FileError) {
        for number in try Storage.segmentNumbers(in: fileSystem) where number < first {
            try fileSystem.remove(Storage.segmentPath(number))
        }
    }

    private mutating func run(_ job: SnapshotJob) -> Done? {
        switch job {
        case .write(let step):
            do throws(FileError) { return try write(step) } catch {
                snapshots.abandon()
                return .snapshotFailed(error)
            }
        case .read(let snapshot, let offset, let count, let member):
            let bytes: [UInt8]? = try? snapshots.read(snapshot, from: offset, count: count)
            // Report nothing while a value that the snapshot refers to is being repaired. This member's snapshot
            // transfer retransmits the part later, which reads it again.
            if bytes == nil, snapshots.awaitsRepair { return nil }
            return .snapshotRead(snapshot, from: offset, bytes ?? [], for: member)
        case .difference(let job): return job.run(on: &snapshots)
        case .shipping(let job): return job.run(on: &snapshots, retained, &shipments)
        case .close(let index):
            snapshots.close(index)
            return nil
        case .lend(let index, let offset, let count):
            let attempts: Int = exchange(&postponedCount, with: 0)
            do throws(RaftError) {
                return .snapshotLent(try snapshots.lend(index, from: offset, count: count))
            } catch {
                // A damaged value is being repaired, so keep retrying the backup's read for about three seconds.
                if snapshots.awaitsRepair, attempts < 150 {
                    postponedCount = attempts + 1
                    return .postponed(job)
                }
                return error.code == .logDamaged
                    ? .snapshotDamaged(index, error) : .snapshotLent(nil)
            }
        case .receive(let bytes, let offset):
            do throws(FileError) { try snapshots.receive(bytes, at: offset) } catch {
                return .snapshotNotReceived(error)
            }
            return .snapshotReceived(offset + bytes.count)
        case .adopt(let snapshot):
            do throws(RaftError) { try snapshots.adopt(snapshot) } catch {
                return .snapshotAdopted(snapshot, error)
            }
            scrub.noteNewSnapshot(at: snapshot.last.index)
            return .snapshotAdopted(snapshot, nil)
        case .verify(let snapshot):
            do throws(RaftError) { try snapshots.verify(snapshot) } catch {
                return .snapshotCorrupt(snapshot, error)
            }
            return nil
        case .find(let search):
            return .foundSnapshot(
                search.run(in: fileSystem, of: identity, values), without: search.file)
        case .keepOnly(let snapshot):
            scrub.releaseDeletedFiles()
            do throws(RaftError) {
                guard try snapshots.keepOnly(snapshot) else { return .keptOlder(than: snapshot) }
            } catch {
                if error.code == .logDamaged { cover(.olderSnapshotSpared) }
                return .keptOnly(snapshot, error)
            }
            return .keptOnly(snapshot, nil)
        }
    }

    private mutating func append(
        _ part: () throws(EncodingFailure) -> [UInt8], marks: [UInt8]?
    ) throws(FileError) -> Done {
        let bytes: [UInt8]
        do throws(EncodingFailure) { bytes = try part() } catch {
            snapshots.abandon()
            return .stateNotEncoded(error)
        }
        if let marks {
            try snapshots.append(bytes, marks: marks)
        } else {
            try snapshots.append(bytes)
        }
        return .snapshotAppended
    }

    private mutating func write(_ step: SnapshotStep) throws(FileError) -> Done? {
        switch step {
        case .begin(let origin, let preamble): try snapshots.begin(origin, preamble: preamble)
        case .append(let part): return try append(part, marks: nil)
        case .beginManifest(let origin): try snapshots.beginManifest(origin)
        case .appendToManifest(let part, let marks): return try append(part, marks: marks)
        case .finish:
            guard let (snapshot, state) = try snapshots.finish() else { return nil }
            scrub.noteNewSnapshot(at: snapshot.last.index)
            return .snapshotFinished(snapshot, state)
        case .abandon: snapshots.abandon()
        }
        return nil
    }
}
