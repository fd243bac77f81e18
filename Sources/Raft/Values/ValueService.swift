// SPDX-License-Identifier: Apache-2.0

/// What a driver has to do for a member's value files after an event-loop iteration.
package struct ValueWork {
    package var jobs: [ValueJob] = []
    /// When the next event-loop iteration is due at the latest.
    package var deadline: MonotonicTime?
    /// True if the next event-loop iteration must follow at once.
    package var hasMore: Bool = false
    /// The error of a lost value, if the group's only member has just decided to skip the command that needs it.
    package var skipCause: RaftError?
}

/// The member's side of a state machine's ``ValueFiles``: it turns reads and appends into disk jobs, and coordinates
/// the files with snapshots.
///
/// Only the ``Applier`` refers to it, so it is freed with the state, even if other code still holds the files.
final class ValueService {
    let files: ValueFiles
    /// Repairs damaged values one by one; nil unless the state machine can describe them.
    let repairs: RepairService?
    /// The position of a paused command that is to be skipped because it needs a lost value. It is set from the
    /// decision to skip the command until that decision is durable in the log.
    var skippedCommand: CommandPosition?
    /// True if the state was restored from a snapshot that contains its values, so that a new snapshot is due which
    /// refers to the value files instead. It is cleared when the next snapshot begins.
    private(set) var needsManifest: Bool = false
    /// For each entry whose values are read in advance and that is not being applied yet, the numbers of its reads.
    private var preloads: Queue<(index: LogIndex, loads: Range<UInt64>)> = Queue()
    /// The value that the write buffer's `durableBytes` must reach before the manifest in progress is complete, so that
    /// all values it refers to are on disk; nil while the manifest's parts are still being written.
    private var manifestEnd: Int?
    /// The total size of the value files that the snapshot in progress no longer refers to, and that it will therefore
    /// allow to be deleted.
    private var releasedBytes: Int = 0
    /// The range of the write buffer's `appendedBytes` counter during the latest snapshot. Its length is the size of
    /// the values that were appended while that snapshot was written.
    private var storedBySnapshot: Range<Int> = 0..<0
    private var retryAt: MonotonicTime = .zero
    /// The outcome of the last write of values, until the member has been told.
    private var writeOutcome: FileError??
    private var space: ValueSpace = ValueSpace()
    /// True from the start of a compaction pass that uses the reserved disk space until the first check after that
    /// pass.
    private var holdsReserve: Bool = false

    init(_ directory: ValueDirectory, _ options: ValueOptions) {
        files = ValueFiles(directory, options)
        repairs = directory.damage.isEnabled ? RepairService(files) : nil
        repairs?.takeFindings()
    }

    deinit {
        files.options.budget.close(files.owner)
        files.failure = RaftError(.inputOutput, "the state has been discarded")
        repairs?.repairer.close()
        for load in files.loads.finishAll() { load.completion(nil) }
    }

    /// Creates the ``ValueService`` for a state machine that is about to be restored from a snapshot.
    /// - Parameter named: The value files that the snapshot refers to; nil if it is not a manifest.
    convenience init(
        _ directory: ValueDirectory, _ options: ValueOptions, restoring named: [Manifest.File]?
    ) {
        self.init(directory, options)
        files.isRestoring = true
        needsManifest = named == nil
        for file in named ?? [] { files.ledger.grow(file.number, by: file.size) }
        directory.use(named?.map(\.number) ?? [])
    }

    func endRestoring() {
        files.writeNow()
        files.isRestoring = false
    }

    // MARK: Applying

    /// Remembers the background reads that `body` starts for an entry, so that applying the entry waits for them.
    func preload(_ index: LogIndex, _ body: () -> Void) {
        let start: UInt64 = files.loads.nextNumber
        body()
        let end: UInt64 = files.loads.nextNumber
        guard end > start else { return }
        preloads.append((index, start..<end))
        files.loads.markUrgent(from: start)
    }

    /// Whether applying an entry has to wait for a value's read, write or repair. Until the entry has begun, client
    /// reads can be answered.
    func holds(_ index: LogIndex) -> Bool {
        if files.isSuspended || files.hasFailed { return true }
        if skippedCommand != nil || !files.damaged.isEmpty && repairs?.holds(index) == true {
            return true
        }
        while let first = preloads.first, files.loads.hasFinished(first.loads) {
            preloads.removeFirst(1)
        }
        return preloads.first.map { $0.index <= index } ?? false
    }

    // MARK: Jobs

    /// Returns the disk jobs for the pending reads and writes of values. A read of a value that is still in the write
    /// buffer needs no job: it finishes here, and sets the result's `hasMore`.
    func takeWork(at now: MonotonicTime) -> ValueWork {
        var jobs: [ValueJob] = []
        var hasFinishedLoads: Bool = false
        while files.loads.hasUnsent {
            let fromDisk: [ValueJob.Load] = files.loads.takeUnsent(at: now).filter { load in
                if let bytes = files.buffer.bytes(at: load.address) {
                    finish(load.number, .success(bytes), at: now)
                } else if let known = files.damaged[load.address] {
                    finish(load.number, .failure(known.error), at: now)
                } else {
                    return true
                }
                hasFinishedLoads = true
                return false
            }
            if !fromDisk.isEmpty {
                jobs.append(ValueJob(owner: files.owner, work: .load(fromDisk)))
            }
        }
        if now >= retryAt, let chunks = files.buffer.beginWrite() {
            jobs.append(ValueJob(owner: files.owner, work: .write(chunks)))
        }
        if space.takeMeasurementRequest(), !files.buffer.isWriting {
            jobs.append(ValueJob(owner: files.owner, work: .measure))
        }
        return ValueWork(jobs: jobs, deadline: deadline, hasMore: hasFinishedLoads)
    }

    func finish(_ done: ValueJob.Done, at now: MonotonicTime) {
        guard done.owner === files.owner else { return }
        switch done.outcome {
        case .loaded(let results): for (number, bytes) in results { finish(number, bytes, at: now) }
        case .written(let error, let freeBytes):
            files.isSuspended = false
            files.buffer.endWrite(isDurable: error == nil)
            files.isDiskFull = error != nil
            if error != nil { retryAt = now + .seconds(1) }
            writeOutcome = .some(error)
            measured(freeBytes)
        case .measured(let freeBytes): measured(freeBytes)
        case .inspected(let address, let guess): repairs?.repairer.inspected(address, guess: guess)
        case .rewritten(let address): repairs?.repairer.written(address)
        case .clearedSuspects: break
        }
    }

    private func measured(_ freeBytes: Int?) {
        space.measured(freeBytes: freeBytes.map { $0 - files.buffer.unwrittenBytes })
    }

    private func finish(
        _ number: UInt64, _ bytes: Result<[UInt8], RaftError>, at now: MonotonicTime
    ) {
        guard let load = files.loads.finish(number) else { return }
        files.isSuspended = false
        files.statistics.loadTimes.add(now - load.start)
        // A failed read is damage only if the file still has live values. Otherwise it may just have been deleted.
        if case .failure(let error) = bytes, files.ledger.hasLiveValues(in: load.address.file) {
            if let repairs, load.awaitsRepair {
                return holdPreload(of: number, for: repairs.repairer.park(load, error, at: now))
            } else if repairs != nil {
                files.damaged.add(load.address, error)
            } else {
                files.failure = files.failure ?? error
            }
        }
        load.completion(try? bytes.get())
    }

    /// If a log entry was preloading a value that turned out to be damaged, keeps that entry from beginning. Client
    /// reads can then continue during the repair, which they cannot while an entry is partly applied.
    private func holdPreload(of number: UInt64, for value: DamagedValue) {
        guard value.failedAttempts == 0, value.heldEntry == nil, !value.waiters.isEmpty else {
            return
        }
        value.heldEntry = preloads.elements.first { $0.loads.contains(number) }?.index
        if value.heldEntry != nil { files.damaged.holders.append(value) }
    }

    /// Reports write results and disk space to the member, and starts a compaction if one is due.
    func inform(_ member: inout Member, at now: Moment) {
        member.scrub.hasValueFiles = true
        if let error = writeOutcome.take() { member.valuesWritten(error, at: now) }
        if space.takeNews() { guardReserve(of: &member, at: now) }
        let isShort: Bool = member.isLowOnSpace
        space.planMeasurement(isShort: isShort, at: now.monotonic)
        let wantsSnapshot: Bool = reclaimSpace(
            isShort: isShort, logBytes: member.replica?.snapshots.local.logBytes ?? 0,
            at: now.monotonic)
        if member.isDiskFull {
            member.replica?.snapshots.local.requestToFreeFiles(
                hasNewFiles: wantsSnapshot, at: now.monotonic)
        } else if wantsSnapshot {
            member.replica?.machineWantsSnapshot()
        }
    }

    /// Recomputes the disk space that the member must keep free to be able to take a snapshot and compact. Below that
    /// reserve, commands that add data are refused. If not even a snapshot would fit, compaction stops too.
    private func guardReserve(of member: inout Member, at now: Moment) {
        space.reserve = ValueSpace.Reserve(
            snapshotBytes: member.replica?.snapshots.local.nextSizeBound ?? 0,
            logBytes: 2 * member.logOptions.segmentBytes, fileBytes: files.ledger.largestFileBytes)
        member.replica?.snapshots.valueReserve = space.reserve.logBytes + space.reserve.fileBytes
        member.noteReserve(isLacking: space.isBelowReserve, at: now)
        if space.isExhausted { files.ledger.endCompaction() }
    }

    /// Starts a compaction of the value files if one is due.
    /// - Parameters:
    ///   - isShort: Whether the disk is nearly full.
    ///   - logBytes: The size of the log after the newest snapshot.
    /// - Returns: Whether a snapshot would free much space.
    func reclaimSpace(isShort: Bool, logBytes: Int, at now: MonotonicTime) -> Bool {
        files.pace.advance(to: now)
        guard files.pace.isTimeToCheck() else { return false }
        let smallest: Int = files.options.fileBytes.lowerBound
        let unfinished: Int = files.buffer.activeBytes + files.buffer.unwrittenBytes
        let tolerated: Int = max(files.ledger.liveBytes / 8, 2 * smallest)
        files.divideResources()
        let directory: ValueDirectory = files.owner.directory
        let suspects: [UInt32] =
            repairs == nil ? directory.suspects : directory.damage.unwritableFiles
        // Compaction cannot empty a file with a lost value, so leave such files out.
        let lost: Set<UInt32> = Set(files.damaged.all.lazy.filter(\.isLost).map(\.address.file))
        if suspects.contains(where: { $0 == files.buffer.activeFile }) { files.buffer.seal() }
        let spare: Int = space.spareBytes(sharedBy: files.budget.stateCount, isShort: isShort)
        // Do not claim the reserved disk space for two passes in a row, so that other groups on the disk can use it.
        let usesReserve: Bool =
            !exchange(&holdsReserve, with: false) && spare < space.reservedBytes
            && files.budget.claimReserve(for: files.owner)
        let isDue: Bool = files.ledger.chooseFiles(
            required: suspects, smallestFile: smallest, isShortOfSpace: isShort,
            budget: usesReserve ? space.reservedBytes : spare
        ) { files.buffer.isUnfinished($0) || lost.contains($0) }
        if isDue { files.pace.begin() }
        holdsReserve = usesReserve && isDue
        if !holdsReserve { files.budget.releaseReserve(of: files.owner) }
        if isShort, files.ledger.hasEmptyFile(except: files.buffer.isUnfinished) { return true }
        // Ask for a snapshot once compaction has emptied a value file in which a repaired value could not be written.
        // Until that snapshot is taken, the newest one depends on repaired values that are only in memory.
        if repairs != nil, suspects.contains(where: files.ledger.isEmptyFile) { return true }
        let freed: Int = files.ledger.emptyFileBytes - unfinished
        return needsManifest || freed - rewrittenBytes(logBytes: logBytes) > tolerated
    }

    /// Estimates how many bytes of values a new snapshot would write to value files again, which offsets the space that
    /// it frees. It is 0 once the log has grown by as much as the last snapshot stored.
    ///
    /// A small change to a large value in memory releases the copy that the last snapshot stored. A snapshot that frees
    /// that copy only writes another, so without this estimate each such change would cause a snapshot.
    private func rewrittenBytes(logBytes: Int) -> Int {
        let stored: Int = storedBySnapshot.count
        return logBytes < stored ? min(stored, files.statistics.usage.cachedBytes) : 0
    }

    private var deadline: MonotonicTime? {
        files.isDiskFull && !files.buffer.isWriting ? retryAt : files.pace.deadline
    }

    // MARK: Snapshots

    /// Whether a snapshot may begin. If single values cannot be repaired, it waits until compaction has emptied the
    /// value files suspected of damage, because a new manifest would refer to the same damaged files.
    var canBeginSnapshot: Bool {
        !files.options.writesManifests || repairs != nil
            || !files.owner.directory.suspects.contains(where: files.ledger.hasLiveValues)
    }

    /// Prepares for a snapshot, and releases the value files that neither the state nor that snapshot can refer to.
    /// - Parameter isIncremental: Whether the state machine writes the snapshot in parts, as a manifest needs.
    func beginSnapshot(isIncremental: Bool) {
        let before: Int = files.ledger.fileBytes
        files.owner.directory.stopUsing(
            files.ledger.removeEmptyFiles(except: files.buffer.isUnfinished))
        releasedBytes = before - files.ledger.fileBytes
        needsManifest = false
        manifestEnd = nil
        storedBySnapshot = files.buffer.appendedBytes..<files.buffer.appendedBytes
        if isIncremental, files.options.writesManifests { files.manifest = ManifestWriter() }
    }

    /// Whether the snapshot in progress, or the next one, will free much disk space.
    var awaitsSnapshot: Bool {
        releasedBytes + files.ledger.emptyFileBytes
            > max(files.ledger.liveBytes / 4, files.options.fileBytes.upperBound)
    }

    /// Called after the manifest's last part. It ends the value file that is being appended to, and records how many
    /// appended bytes must be durable before the manifest is complete.
    func endManifest() {
        files.buffer.seal()
        manifestEnd = files.buffer.appendedBytes
        storedBySnapshot = storedBySnapshot.lowerBound..<files.buffer.appendedBytes
    }

    /// Whether writing the manifest must wait for the disk: before its next part while the write buffer is full, and
    /// after its last part until the values that it refers to are durable.
    var holdsManifest: Bool {
        guard let manifestEnd else { return files.isBackedUp }
        return files.buffer.durableBytes < manifestEnd
    }
}
