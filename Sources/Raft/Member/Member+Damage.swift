// SPDX-License-Identifier: Apache-2.0

// The member's part in scrubs and in the repair of damaged values and files.
extension Member {
    /// Starts a full scrub, which checks all files for damage, at once. It replaces one that is running.
    package mutating func requestScrub() { scrub.request() }

    /// Whether peers' messages about the repair of values wait for ``Applier/serveValues(of:isBeingRead:at:)``.
    package var hasValueMessages: Bool { !damage.inbox.isEmpty }

    /// Whether any value is being repaired or is lost, so that commands may be waiting for it.
    package var hasDamagedValues: Bool { damage.values != (0, 0) }

    package func diskHealth(at now: Moment) -> DiskHealth {
        var health: DiskHealth = damage.health
        (health.repairingCount, health.unrepairedCount) = damage.values
        if let replacement = damage.replacement {
            health.unrepairedCount += replacement.hasFailed ? replacement.findingCount : 0
            health.repairingCount += replacement.hasFailed ? 0 : replacement.findingCount
        }
        health.repairingCount += damage.isRepairingMachine ? 1 : 0
        health.unrepairedCount += damage.unwrittenFiles
        scrub.describe(in: &health, at: now)
        return health
    }

    mutating func report(_ problem: String) { actions.append(.tell(.diskTrouble(problem))) }

    mutating func send(_ message: ValueMessage, to peer: MemberID, at now: Moment) {
        guard let frame = replica?.frame(of: .value(message), to: peer, at: now) else { return }
        actions.append(.send(frame))
    }

    /// When the next scrub job or postponed backup read is due. ``maintainFiles(at:)`` starts it.
    @inline(__always)
    var fileDeadline: MonotonicTime? {
        guard let until = damage.postponed?.until else { return scrub.deadline }
        return min(until, scrub.deadline ?? until)
    }

    @inline(__always)
    mutating func maintainFiles(at now: Moment) {
        if damage.replacement != nil { continueReplacement(at: now.monotonic) }
        if let deadline = fileDeadline, now.monotonic >= deadline { startFileJobs(at: now) }
    }

    @inline(never)
    private mutating func startFileJobs(at now: Moment) {
        if let (job, until) = damage.postponed, now.monotonic >= until {
            damage.postponed = nil
            actions.append(.read(.snapshot(job)))
        }
        // Pause the scrub while many damaged values wait for repair, because each one that it finds takes memory. Also
        // pause it while a check of the files needed for a restart is in progress.
        let isHeld: Bool =
            damage.values.repairing > DamagedValues.capacity / 2 || damage.fileChecks.pending > 0
        let isReplacing: Bool = damage.replacement?.hasFailed == false
        let job: ScrubJob? = replica?.nextJob(
            of: &scrub, isHeld: isHeld, isReplacingSnapshot: isReplacing, at: now)
        if let job { actions.append(.read(.scrub(job))) }
        guard scrub.isInFullPass, damage.fileChecks.pass != scrub.passCount else { return }
        damage.fileChecks.pass = scrub.passCount
        checkFiles(damagedSegment: nil)
    }

    private mutating func checkFiles(damagedSegment: UInt64?) {
        guard let founding, let members = replica?.core.configurations.newest,
            let snapshot = replica?.snapshotIndex
        else { return }
        damage.fileChecks.pending += 1
        actions.append(
            .write(
                .check(
                    FileCheck(
                        founding: founding, members: members, snapshot: snapshot,
                        damagedSegment: damagedSegment))))
    }

    mutating func take(_ result: FileCheck.Result) {
        damage.fileChecks.pending = max(0, damage.fileChecks.pending - 1)
        scrub.logEnd = result.logEnd
        for finding in result.findings { report(finding) }
        damage.health.foundCount += result.findings.count
        damage.unwrittenFiles = result.failure == nil ? 0 : max(1, result.findings.count)
        if let failure = result.failure {
            return report("cannot write the files that a restart needs: \(failure)")
        }
        guard result.isSnapshotMissing || result.lostThrough != nil else {
            return damage.health.repairedCount += result.findings.count
        }
        if result.isSnapshotMissing, let index = replica?.snapshotIndex {
            replica?.snapshots.local.markDamaged(at: index)
        }
        replaceSnapshot(resolving: result.findings.count)
        guard let index = result.lostThrough else { return }
        let covered: LogIndex = max(index, damage.replacement?.index ?? index)
        damage.replacement?.index = covered
        damage.replacement?.deletesOlder = true
    }

    mutating func take(_ report: ScrubReport, at now: Moment) {
        scrub.take(report, at: now)
        guard let error = report.error else { return }
        self.report("\(error)")
        damage.health.foundCount += report.findingCount
        replaceSnapshot(resolving: report.findingCount)
        damage.replacement?.deletesOlder = true
        guard case .log(let segment, _) = report.subject,
            let index = replica?.glance().log.lastIndex
        else {
            return
        }
        damage.replacement?.index = index
        checkFiles(damagedSegment: segment)
    }

    // MARK: Replacing snapshots

    /// Requests a new snapshot to replace damaged files. A snapshot that is already in progress does not count.
    mutating func replaceSnapshot(resolving findingCount: Int) {
        var replacement: SnapshotReplacement = damage.replacement ?? SnapshotReplacement()
        (replacement.stage, replacement.retryAt) = (.waiting, .zero)
        replacement.findingCount += findingCount
        damage.replacement = replacement
    }

    @inline(never)
    private mutating func continueReplacement(at now: MonotonicTime) {
        guard var replacement = damage.replacement, now >= replacement.retryAt,
            replica?.wantSnapshot(covering: replacement.index) == true
        else { return }
        if replacement.stage != .waiting { replacement.hasFailed = true }
        (replacement.stage, replacement.retryAt) = (.writing, now + .seconds(10))
        damage.replacement = replacement
    }

    mutating func noteForReplacement(finished snapshot: Snapshot, at now: MonotonicTime) {
        guard let replacement = damage.replacement, replacement.stage == .writing,
            snapshot.last.index >= replacement.index
        else { return }
        guard replacement.deletesOlder else { return endReplacement() }
        damage.replacement?.stage = .deleting
        damage.replacement?.retryAt = now + .seconds(60)
        actions.append(.read(.snapshot(.keepOnly(snapshot))))
    }

    /// Handles the result of deleting the older snapshot, the last step of replacing damaged files with a new snapshot.
    ///
    /// The older snapshot is not deleted while a value that the new one refers to needs a repair. The replacement is
    /// then tried again later.
    mutating func noteForReplacement(hasDeletedOlder: Bool, at now: MonotonicTime) {
        guard damage.replacement?.stage == .deleting else { return }
        guard !hasDeletedOlder else { return endReplacement() }
        damage.replacement?.backOff(at: now)
    }

    mutating func endReplacement() {
        guard let count = damage.replacement.take()?.findingCount, count > 0 else { return }
        damage.health.repairedCount += count
        report(NodeEvent.filesReplaced)
    }

    // MARK: Lost values

    mutating func findSnapshot(without file: UInt32) {
        guard let search = replica?.fallbackSearch(without: file) else { return }
        actions.append(.read(.snapshot(.find(search))))
    }

    /// Rebuilds the state from a snapshot that does not need a damaged file, and from the log after it.
    /// - Parameter index: nil if there is no such snapshot.
    mutating func found(snapshot index: LogIndex?, without file: UInt32) {
        if damage.avoidedFile == file {
            (damage.avoidedFile, lastTrusted) = (nil, index)
            return
        }
        guard index != nil else { return damage.neededFiles.append(file) }
        guard case .serving = phase else { return }
        // Jobs that are already queued on the reader thread may still delete the snapshot that was found. So queue a
        // second search behind them, and rebuild only from its result.
        damage.avoidedFile = file
        findSnapshot(without: file)
        take(
            damage: .damage(
                ValueDirectory.path(file), at: 0,
                "no other member has sent a damaged value, so the state is rebuilt from the log"))
    }

    /// Appends a decision to skip a command that needs a value lost to disk damage. It does so only if this member has
    /// the group's only copy of the state, so that no peer can supply the value or have executed the command.
    /// - Returns: False if the command is not skipped, as when this member may have completed it before.
    mutating func decideToSkip(_ command: CommandPosition, at now: Moment) -> Bool {
        guard let completed = damage.completedIndex, command.index > completed else { return false }
        return replica?.appendSkipAlone(command, at: now) ?? false
    }
}
