// SPDX-License-Identifier: Apache-2.0

/// Runs the jobs of a member's log thread in order: recovery, and writes of the identity, the log and the vote.
///
/// It has no thread of its own, so the same code runs on a real thread in production and in virtual time in a
/// simulation. After a failure it ignores all jobs. A job that runs out of disk space waits until space may be
/// available, and so do all jobs after it.
package struct LogWriter: Sendable {
    private let fileSystem: any FileSystem
    private let member: MemberID
    private let group: GroupID
    private let restore: Restoration
    private let copyGuard: CopyGuard?
    private var log: WriteAheadLog?
    private var knownMembers: KnownMembers?
    /// The id of the current start, as recorded in the data directory to detect old copies of it.
    private var start: StartID?
    /// The error that has stopped the writer.
    package private(set) var failure: RaftError?
    /// The segment during which preparing a spare segment failed. There is no further attempt until the next segment.
    private var spareFailedIn: UInt64 = 0
    /// The number of bytes of the spare segment that the reader thread has been asked to prepare.
    private var spareBytes = 0
    /// True while a part of the spare segment is being prepared. Two concurrent requests would write to the same file.
    private var isSpareUnderWay = false
    private var ownsDirectory = false
    /// A description of damage to the identity file, kept until it is reported with the result of the recovery.
    private var identityDamage: String?
    /// The warning of the ``CommandAudit``, kept in the same way.
    private var auditWarning: String?
    /// The job that ran out of disk space, followed by all later jobs.
    private var waiting: [Job] = []

    /// Creates a writer without accessing any file.
    /// - Parameters:
    ///   - restore: Builds a state machine from a snapshot.
    ///   - copyGuard: Checks the directory when it is loaded; nil if no member is going to run on it.
    package init(
        fileSystem: any FileSystem, member: MemberID, group: GroupID = .first,
        restore: Restoration, copyGuard: CopyGuard? = nil
    ) {
        self.copyGuard = copyGuard
        self.restore = restore
        self.fileSystem = fileSystem
        self.member = member
        self.group = group
    }

    /// Closes the log and unlocks the directory.
    package mutating func close() {
        log?.close()
        log = nil
        if ownsDirectory { Storage.unlock(fileSystem) }
    }

    /// Runs jobs in order. Consecutive log writes share one sync.
    package mutating func run(_ batch: [Job], _ report: (Done) -> Void) {
        guard failure == nil else { return }
        do throws(RaftError) {
            if waiting.isEmpty {
                try runAll(batch, report)
            } else if mayHaveRoom(after: batch) {
                let jobs = waiting
                waiting = []
                // Run the jobs one by one, because there may be space for only some of them.
                try runAll(jobs, together: false, report)
                if waiting.isEmpty { report(.foundRoom) }
            }
            if let part = orderSpare() {
                report(.needsSpare(part, isForBulk: log?.hasBulkWrites ?? false))
            }
        } catch {
            failure = error
            report(.failed(error))
        }
    }

    /// Queues new jobs behind those that are waiting for disk space.
    /// - Returns: Whether space may be available now, so that the waiting jobs should be retried.
    private mutating func mayHaveRoom(after batch: [Job]) -> Bool {
        var mayHaveRoom = false
        for job in batch {
            switch job {
            case .tryAgain: mayHaveRoom = true
            case .spare(let outcome):
                note(outcome)
                if outcome == .ready { mayHaveRoom = true }
            case .recover:
                // Recovery reopens the log. The waiting writes were never acknowledged, so they can be dropped.
                waiting = [job]
                mayHaveRoom = true
            case .load, .store, .perform, .mark, .check, .recordPromise: waiting.append(job)
            }
        }
        return mayHaveRoom
    }

    private mutating func note(_ outcome: SpareOutcome) {
        isSpareUnderWay = false
        switch outcome {
        case .grown: return
        case .ready: log?.spareIsReady()
        case .failed: spareFailedIn = log?.segment.life.number ?? 0
        }
        spareBytes = 0
    }

    /// Returns the next range of the spare segment to prepare, if one is due, and records it as requested.
    private mutating func orderSpare() -> Range<Int>? {
        guard !isSpareUnderWay, var due = log?.spareBytesDue,
            spareFailedIn != log?.segment.life.number
        else { return nil }
        // On a full disk, a partial spare segment only wastes space. Request the rest, so it is completed or deleted.
        if !waiting.isEmpty, spareBytes > 0 { due = log?.options.segmentBytes ?? 0 }
        guard due > spareBytes else { return nil }
        defer { (isSpareUnderWay, spareBytes) = (true, due) }
        return spareBytes..<due
    }

    /// Runs jobs in order until one has to wait for disk space, and queues that job and all later ones.
    /// - Parameter together: Whether consecutive log writes share one sync.
    private mutating func runAll(
        _ batch: [Job], together: Bool = true, _ report: (Done) -> Void
    ) throws(RaftError) {
        var position = 0
        while position < batch.count {
            do throws(RaftError) {
                position = try run(batch, from: position, together: together, report)
            } catch {
                guard error.code == .noSpace, batch[position].mayWait else { throw error }
                waiting = Array(batch[position...])
                return report(.needsRoom)
            }
        }
    }

    private mutating func run(
        _ batch: [Job], from position: Int, together: Bool, _ report: (Done) -> Void
    ) throws(RaftError) -> Int {
        switch batch[position] {
        case .load:
            do throws(RaftError) {
                let founding = try load()
                let isEstablished = founding?.isEstablished ?? false
                if let founding,
                    let members = KnownMembers(of: founding.identity, in: fileSystem).stored(
                        since: founding.origin.step), members != founding.origin.members
                {
                    report(.knows(members))
                }
                report(.loaded(founding, isEstablished ? nil : try Backup.load(from: fileSystem)))
            } catch {
                throw error.keepingFromStart
            }
        case .recover(let request):
            do throws(RaftError) { report(.recovered(try recover(request))) } catch {
                throw error.keepingFromStart
            }
        case .store(let request):
            try Storage.store(
                request.founding, salt: request.salt, options: request.options, in: fileSystem)
            report(.stored)
        case .mark:
            try attempt { () throws(FileError) in try log?.mark() }
        case .spare(let outcome): note(outcome)
        case .tryAgain: break
        case .recordPromise(let length):
            let written: Void? = try? PromiseFile(in: fileSystem).replace(by: length)
            report(.recordedPromise(hasSucceeded: written != nil))
        case .check(let check):
            guard var open = log else { break }
            defer { log = open }
            report(
                .checked(
                    try attempt { () throws(FileError) in
                        try check.run(in: fileSystem, log: &open, start: start)
                    }))
        case .perform:
            var jobs: [LogJob] = []
            var end = position
            while end < batch.count, together || jobs.isEmpty, case .perform(let job) = batch[end] {
                jobs.append(job)
                end += 1
            }
            let done = try attempt { () throws(FileError) in try log?.perform(jobs) }
            if let done { report(.performed(done)) }
            knownMembers?.record(jobs)
            return end
        }
        return position + 1
    }

    private mutating func recover(_ request: RecoveryRequest) throws(RaftError) -> RecoveredLog {
        log?.close()
        log = nil
        (isSpareUnderWay, spareFailedIn, spareBytes) = (false, 0, 0)
        let founding = request.founding
        let identity = founding.identity
        let promise: Interval = try reporting { () throws(FileError) in
            try PromiseFile(in: fileSystem).length
        }
        let snapshots = try SnapshotLoader(
            in: fileSystem, of: identity, lastTrusted: request.lastTrusted, restore)
        let (saved, damage) = (snapshots.newest, snapshots.damage)
        var repairNote: String?
        if let repair = request.repair,
            repair.origin.last == (saved?.origin ?? founding.origin).last
        {
            repairNote = LogRewriter.attempt(
                repair, of: identity, salt: request.salt, in: fileSystem)
        }
        let (log, found): (WriteAheadLog, RecoveredLog)
        do throws(RaftError) {
            (log, found) = try recoverLog(request, from: saved?.origin)
        } catch {
            if error.code == .noSpace {
                // Free disk space for the next attempt to recover. The newest snapshot can replace the older ones: its
                // file has just been verified, although its value files have not.
                SnapshotStore.removeUnfinished(in: fileSystem)
                RetentionFiles.removeData(in: fileSystem)
                let check: ReplacementCheck? = restore.values.map {
                    ReplacementCheck(fileSystem: fileSystem, values: $0)
                }
                // Delete older snapshots despite damaged values if there are peers: they can repair a value, but only
                // after this member has started.
                let hasPeers: Bool = saved?.origin.step.configuration.voters.count ?? 0 > 1
                if let newest = saved?.snapshot.last.index,
                    hasPeers || (try? check?.hasIntactValues(newest) ?? true) == true
                {
                    try? SnapshotStore.removeAll(before: newest, in: fileSystem)
                }
            }
            if error.code == .inputOutput, !damage.isEmpty { cover(.diskErrorBesideDamage) }
            // Report a full disk or an I/O error as such, not as damage. The next start may succeed, so the operator
            // must not be told to replace the member.
            if error.code == .noSpace || error.code == .inputOutput { throw error }
            // If a snapshot is damaged, report that as the cause: it covered the entries that the log lacks.
            throw damage.first?.error ?? error
        }
        // If the group was bootstrapped from a backup, the log cannot rebuild the state without a snapshot.
        let isStateLost = saved == nil && founding.origin.last != .zero
        var recovered = found
        (recovered.isStateLost, recovered.promise) = (isStateLost, promise)
        recovered.freeBytes = fileSystem.space()?.freeBytes ?? 0
        let known = KnownMembers(of: identity, in: fileSystem)
        knownMembers = known
        self.log = log
        let stateBytes: Int = saved.map { $0.snapshot.manifestBytes ?? $0.snapshot.byteCount } ?? 0
        let isShort: Bool =
            fileSystem.space()?.freeBytes ?? .max < stateBytes + found.byteCount + 7
            * request.options.segmentBytes
        self.log?.isSpareUrgent = isShort
        if let repairNote { recovered.damage.append(repairNote) }
        let members = recovered.configurations.newest
        if recovered.isWhole {
            known.record(members)
        } else {
            let stored = known.stored(since: members)
            recovered.repairSources = stored ?? members.configuration.members
            // Fail if this is certainly the only member, because no peer can then repair its log. If the `members` file
            // is unusable and the group's state is not known to be lost, the missing entries may have added other
            // members, so go on.
            if recovered.repairSources.count == 1, isStateLost || stored != nil {
                let reason =
                    isStateLost
                    ? "the cluster was restored from a backup" : "the log has been compacted"
                throw damage.first?.error
                    ?? .damage(
                        SnapshotStore.directory, at: 0, "a snapshot is missing, although \(reason)")
            }
        }
        recovered.damage += [identityDamage.take(), auditWarning.take()].compactMap { $0 }
        try reporting { () throws(FileError) in
            try SnapshotStore.putAside(damage.map(\.index), in: fileSystem)
        }
        for (_, error) in damage {
            recovered.damage.append("\(error.message); the snapshot was renamed to *.damaged")
        }
        if let saved, recovered.isWhole {
            recovered.state = (saved.snapshot, try saved.restored.get())
        }
        // The backup from which the group was bootstrapped is no longer needed.
        if recovered.isWhole, founding.origin.last != .zero {
            try? fileSystem.remove(Backup.path)
        }
        return recovered
    }

    private func recoverLog(
        _ request: RecoveryRequest, from origin: Origin?
    ) throws(RaftError) -> (WriteAheadLog, RecoveredLog) {
        func recover(aroundDamage: Bool) throws(RaftError) -> (WriteAheadLog, RecoveredLog) {
            try WriteAheadLog.recover(
                in: fileSystem, founding: request.founding, from: origin, salt: request.salt,
                options: request.options, aroundDamage: aroundDamage)
        }
        do throws(RaftError) { return try recover(aroundDamage: false) } catch {
            switch error.code {
            case .logDamaged:
                // Scan again, skipping damage. If that fails, report the second scan's error, because the damage that
                // prevents the start may not be the first one.
                do throws(RaftError) { return try recover(aroundDamage: true) } catch {
                    guard error.code == .logDamaged,
                        let note = HeaderCorrection.attempt(
                            in: fileSystem, of: request.founding.identity)
                    else { throw error }
                    // Correct the segment header only once, so that a disk that loses the correction cannot cause a
                    // loop.
                    var result: (log: WriteAheadLog, recovered: RecoveredLog) =
                        if let whole = try? recover(aroundDamage: false) { whole } else {
                            try recover(aroundDamage: true)
                        }
                    result.recovered.damage.append(note)
                    return result
                }
            case .inputOutput:
                // The disk error may be transient, so try once more.
                if let recovered = try? recover(aroundDamage: false) { return recovered }
                let unreadable = error
                do throws(RaftError) { return try recover(aroundDamage: true) } catch {
                    // This scan treats unreadable blocks as zeros, so damage that it finds results from the read error.
                    // Report the read error, because the next start may succeed.
                    throw error.code == .logDamaged ? unreadable : error
                }
            case .invalidConfiguration, .directoryLocked, .directoryUnusable, .noSpace,
                .foreignCluster, .transport, .undecodableEntry, .unsupportedMachineVersion,
                .removed:
                throw error
            }
        }
    }

    /// Runs file operations after the start. Any error except lack of space becomes a fatal `.inputOutput`.
    private func attempt<Result>(
        _ body: () throws(FileError) -> Result
    ) throws(RaftError) -> Result {
        do throws(FileError) { return try body() } catch {
            if error.reason == .noSpace { throw RaftError(error) }
            throw RaftError(
                .inputOutput,
                "stopping after a disk error (\(error)). Check the disk, then restart the member"
            )
        }
    }

    private mutating func load() throws(RaftError) -> Founding? {
        try Storage.lock(fileSystem)
        ownsDirectory = true
        let founding = try Founding.load(from: fileSystem) { identityDamage = $0 }
        if let owner = founding?.identity, (owner.member, owner.group) != (member, group) {
            throw RaftError(
                .foreignCluster,
                "the data directory \(fileSystem.location) belongs to \(owner), but this is member "
                    + "\(member)\(group == .first ? "" : ", group \(group.rawValue)"). Check the member "
                    + "id and the directory")
        }
        if let founding, founding.isEstablished, !founding.isLegacy {
            auditWarning = try restore.commandAudit?.run(in: fileSystem, of: founding.identity)
        }
        start = try copyGuard?.admit(founding, in: fileSystem)
        guard let founding, founding.isLegacy else { return founding }
        return try Migration.run(founding, in: fileSystem, commands: restore.migrateCommand)
    }
}
