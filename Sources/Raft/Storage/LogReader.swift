// SPDX-License-Identifier: Apache-2.0

/// What a member's reader lane does with what is asked of it: old entries are read back, spare segments made and
/// snapshots written, sent and received, beside everything that is urgent.
///
/// No thread of its own, as ``LogWriter``. Nothing that fails here ends the member, but what it needs to read.
package struct LogReader: Sendable {
    /// Something to do.
    package enum Job: Sendable {
        case read(ReplicaLogRead)
        /// Make these bytes of a spare segment, if so many are left beside all of it.
        case prepareSegment(Range<Int>, reserve: Int, isForBulk: Bool)
        /// Remove segments before this one: nobody needs what they hold.
        case removeSegments(before: UInt64)
        /// Keep those of the compacted segments that a ``LogHold`` needs. Their removal follows.
        case retainSegments([RetainedSegment])
        indirect case reviewRetention(RetentionReview)
        /// Free the space of the retained files, for a member that has no replica.
        case removeRetained
        /// Say when all is done that was asked for before.
        case comeToRest
        /// Work out what tells the state after an entry from others.
        case digest(LogIndex, @Sendable () -> UInt64)
        case snapshot(SnapshotJob)
        /// Keep the bytes of a command for a bug report.
        case saveCommand(ByteReader, at: CommandPosition)
        case scrub(ScrubJob)
        /// Read entries for a member whose log is damaged.
        indirect case lendEntries(LogFragment, through: LogIndex, to: MemberID)
    }

    /// Something to do with a snapshot.
    package enum SnapshotJob: Sendable {
        case write(SnapshotStep)
        /// Read a part of one for a member.
        case read(Snapshot, from: Int, count: Int, for: MemberID)
        /// No member is being sent this one any more: let go of its value files.
        case close(LogIndex)
        /// Read a part of one for a client that takes a backup.
        case lend(LogIndex, from: Int, count: Int)
        /// Write a part of one that another member sends.
        case receive([UInt8], at: Int)
        /// Let the one that was received count.
        case adopt(Snapshot)
        /// Check that the file of one is still what was written.
        case verify(Snapshot)
        /// Keep none that comes before this, if it is what was written.
        case keepOnly(Snapshot)
        case find(FallbackSearch)
        indirect case difference(DifferenceJob)
        indirect case shipping(ShippingJob)
    }

    /// What makes a snapshot, one after the other.
    package enum SnapshotStep: Sendable {
        /// In place of one that was not finished.
        case begin(Origin, preamble: Int?)
        case beginManifest(Origin)
        /// The next part, which is made only then.
        case append(@Sendable () throws(EncodingFailure) -> [UInt8])
        case appendToManifest(@Sendable () throws(EncodingFailure) -> [UInt8], marks: [UInt8])
        case finish
        case abandon
    }

    /// What was done.
    package enum Done: Sendable {
        case read(ReplicaLogRead, [LogEntry])
        case preparedPartOfSegment
        /// So many bytes are free now, if anybody can tell.
        case preparedSegment(free: Int?)
        /// Not fatal: without a spare the log makes its next segment itself.
        case failedToPrepareSegment(FileError)
        case removedSegments
        indirect case retentionReviewed(RetentionReport)
        case cameToRest
        case digested(StateMark)
        case snapshotAppended
        /// With the state in it, if the machine is to read that there.
        case snapshotFinished(Snapshot, StoredState?)
        /// Not fatal: the log has all that it would have stood for.
        case snapshotFailed(FileError)
        /// The snapshot was abandoned because of the state machine, not the disk.
        case stateNotEncoded(EncodingFailure)
        /// Nothing if the snapshot is not there any more.
        case snapshotRead(Snapshot, from: Int, [UInt8], for: MemberID)
        /// Nil if the snapshot is not there any more.
        case snapshotLent([UInt8]?)
        /// In place of its last part: what was lent of it is not what was written.
        case snapshotDamaged(LogIndex, RaftError)
        /// So many bytes of it are there.
        case snapshotReceived(Int)
        case snapshotNotReceived(FileError)
        /// With what was wrong with it, if it does not count.
        case snapshotAdopted(Snapshot, RaftError?)
        /// A snapshot failed its verification.
        case snapshotCorrupt(Snapshot, RaftError)
        /// With what is wrong with it, if others are kept.
        case keptOnly(Snapshot, RaftError?)
        /// The older snapshots stay, because a value of this one needs a repair.
        case keptOlder(than: Snapshot)
        /// Zero stands for the start of the log, and nil for no such snapshot.
        case foundSnapshot(LogIndex?, without: UInt32)
        /// The job needs a value that is being repaired. Submit it again soon.
        case postponed(SnapshotJob)
        case scrubbed(ScrubReport)
        /// nil if the entries cannot be read.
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
    private let values: ValueDirectory
    /// How often in a row the read of a backup has been postponed.
    private var postponedCount: Int = 0

    /// Touches nothing yet.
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

    /// Does a job.
    /// - Returns: Nil if there is nothing to say about it.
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
            // What is left over is removed at the next start.
            try? removeSegments(before: first)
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
            // The member does not need the file, and the command is still in the log.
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
            // The sender retransmits the part.
            if bytes == nil, snapshots.awaitsRepair { return nil }
            return .snapshotRead(snapshot, from: offset, bytes ?? [], for: member)
        case .difference(let job): return job.run(on: &snapshots)
        case .shipping(let job): return job.run(on: &snapshots, retained)
        case .close(let index):
            snapshots.close(index)
            return nil
        case .lend(let index, let offset, let count):
            let attempts: Int = exchange(&postponedCount, with: 0)
            do throws(RaftError) {
                return .snapshotLent(try snapshots.lend(index, from: offset, count: count))
            } catch {
                // For about three seconds.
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
