// SPDX-License-Identifier: Apache-2.0

/// What a member's log lane does with what is asked of it: recovery, identity, log and vote, in order.
///
/// No thread of its own, so that the same code runs on one in production and in virtual time in a
/// simulation. After a failure it does nothing more. What there is no room for waits until there may be some, and so
/// does all that comes after it.
package struct LogWriter: Sendable {
    private let fileSystem: any FileSystem
    private let member: MemberID
    private let group: GroupID
    private let restore: Restoration
    private let copyGuard: CopyGuard?
    private var log: WriteAheadLog?
    private var knownMembers: KnownMembers?
    /// The start that the directory records.
    private var start: StartID?
    /// What ended the work.
    package private(set) var failure: RaftError?
    /// The segment in which a spare could not be made, so that it is not retried at once.
    private var spareFailedIn: UInt64 = 0
    /// How many bytes of the next spare were ordered.
    private var spareBytes = 0
    /// Spares are made one at a time: two at once would write into the same file.
    private var isSpareUnderWay = false
    private var ownsDirectory = false
    /// What was wrong with the identity, until that is told with what recovery finds.
    private var identityDamage: String?
    /// What there is no room for, and what came after it.
    private var waiting: [Job] = []

    /// Touches nothing yet.
    /// - Parameters:
    ///   - restore: Makes a state machine of what a snapshot holds.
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

    /// Closes the log and gives the directory back.
    package mutating func close() {
        log?.close()
        log = nil
        if ownsDirectory { Storage.unlock(fileSystem) }
    }

    /// Does jobs in their order; those that follow one another in the log share a sync.
    package mutating func run(_ batch: [Job], _ report: (Done) -> Void) {
        guard failure == nil else { return }
        do throws(RaftError) {
            if waiting.isEmpty {
                try runAll(batch, report)
            } else if mayHaveRoom(after: batch) {
                let jobs = waiting
                waiting = []
                // One by one, as there may be room for some of them.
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

    /// Has what comes wait behind what there is no room for.
    /// - Returns: Whether there may be room now.
    private mutating func mayHaveRoom(after batch: [Job]) -> Bool {
        var mayHaveRoom = false
        for job in batch {
            switch job {
            case .tryAgain: mayHaveRoom = true
            case .spare(let outcome):
                note(outcome)
                if outcome == .ready { mayHaveRoom = true }
            case .recover:
                // The log is left behind, and nobody has been promised what waits.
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

    /// Takes what is to be made of a spare now, if anything.
    private mutating func orderSpare() -> Range<Int>? {
        guard !isSpareUnderWay, var due = log?.spareBytesDue,
            spareFailedIn != log?.segment.life.number
        else { return nil }
        // Where room is short, a part of one is of no use: it becomes whole, or goes.
        if !waiting.isEmpty, spareBytes > 0 { due = log?.options.segmentBytes ?? 0 }
        guard due > spareBytes else { return nil }
        defer { (isSpareUnderWay, spareBytes) = (true, due) }
        return spareBytes..<due
    }

    /// - Parameter together: Whether jobs that follow one another in the log share a sync.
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
                // For the next try. The newest snapshot has just been read, but not its value files.
                SnapshotStore.removeUnfinished(in: fileSystem)
                RetentionFiles.removeData(in: fileSystem)
                let check: ReplacementCheck? = restore.values.map {
                    ReplacementCheck(fileSystem: fileSystem, values: $0)
                }
                // Peers can repair a value, but only after this member has started.
                let hasPeers: Bool = saved?.origin.step.configuration.voters.count ?? 0 > 1
                if let newest = saved?.snapshot.last.index,
                    hasPeers || (try? check?.hasIntactValues(newest) ?? true) == true
                {
                    try? SnapshotStore.removeAll(before: newest, in: fileSystem)
                }
            }
            if error.code == .inputOutput, !damage.isEmpty { cover(.diskErrorBesideDamage) }
            // The next start may succeed, so the operator must not be told to replace the member.
            if error.code == .noSpace || error.code == .inputOutput { throw error }
            // What the log lacks would have stood in the snapshot.
            throw damage.first?.error ?? error
        }
        // A group that was founded with a backup has no log of what stood in it.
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
            // Without the stored list, the entries that are gone may have added members.
            if recovered.repairSources.count == 1, isStateLost || stored != nil {
                let reason =
                    isStateLost
                    ? "the cluster was restored from a backup" : "the log has been compacted"
                throw damage.first?.error
                    ?? .damage(
                        SnapshotStore.directory, at: 0, "a snapshot is missing, although \(reason)")
            }
        }
        if let damage = identityDamage.take() { recovered.damage.append(damage) }
        try reporting { () throws(FileError) in
            try SnapshotStore.putAside(damage.map(\.index), in: fileSystem)
        }
        for (_, error) in damage {
            recovered.damage.append("\(error.message); the snapshot was renamed to *.damaged")
        }
        if let saved, recovered.isWhole {
            recovered.state = (saved.snapshot, try saved.restored.get())
        }
        // What the group was founded with has done its part.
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
                // What keeps the member from starting may be another damage than the first.
                do throws(RaftError) { return try recover(aroundDamage: true) } catch {
                    guard error.code == .logDamaged,
                        let note = HeaderCorrection.attempt(
                            in: fileSystem, of: request.founding.identity)
                    else { throw error }
                    // A disk that loses the correction must not cause a loop.
                    var result: (log: WriteAheadLog, recovered: RecoveredLog) =
                        if let whole = try? recover(aroundDamage: false) { whole } else {
                            try recover(aroundDamage: true)
                        }
                    result.recovered.damage.append(note)
                    return result
                }
            case .inputOutput:
                // A disk may be out of order for a moment only.
                if let recovered = try? recover(aroundDamage: false) { return recovered }
                let unreadable = error
                do throws(RaftError) { return try recover(aroundDamage: true) } catch {
                    // If it is the repair that fails, the next start may succeed.
                    throw error.code == .logDamaged ? unreadable : error
                }
            case .invalidConfiguration, .directoryLocked, .directoryUnusable, .noSpace,
                .foreignCluster, .transport, .undecodableEntry, .unsupportedMachineVersion,
                .removed:
                throw error
            }
        }
    }

    /// Runs what writes into a directory that was usable when the member started.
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
        start = try copyGuard?.admit(founding, in: fileSystem)
        guard let founding, founding.isLegacy else { return founding }
        return try Migration.run(founding, in: fileSystem, commands: restore.migrateCommand)
    }
}
