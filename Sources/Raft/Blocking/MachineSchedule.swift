// SPDX-License-Identifier: Apache-2.0

/// What a blocking state machine's thread needs to begin with a state.
package struct MachineStart: Sendable {
    let origin: Origin
    /// True if the state machine has just been restored from a snapshot.
    package let isRestored: Bool
    let cluster: ClusterID
    let checksums: StateMarks
}

/// The entries for a blocking state machine's thread to apply.
package struct MachineBatch: Sendable {
    package let entries: [(entry: LogEntry, precautions: Precautions?)]
    let stream: StreamID
    let snapshotIndex: LogIndex
    /// The last entry that is both committed and on this member's disk, if its term is known.
    let settled: LogEnd?
}

/// Chooses the jobs of a blocking state machine's thread, and passes their results to the ``Member``.
///
/// One job runs at a time. Meanwhile entries and reads stay in the replica, whose limits and timeouts apply to them.
/// The type does no I/O, so ``BlockingDriver`` and the simulator make the same decisions.
package struct MachineSchedule: Sendable {
    /// Work for the state machine's thread. After it, call ``finishJob(_:for:_:)`` and then the method for its kind.
    package enum Job: Sendable {
        /// Serve the confirmed reads, and take a part of a snapshot if one is needed.
        case read(SnapshotNeed?)
        case apply(MachineBatch)
    }

    /// What the event loop knows of the state machine, as of the end of the last job.
    package private(set) var summary: MachineSummary = MachineSummary()
    private(set) var isBusy: Bool = false
    private var entries: [(entry: LogEntry, precautions: Precautions?)] = []
    /// True if the last job served reads, so that serving reads and applying entries alternate.
    private var hasRead: Bool = false
    /// When the latest job of entries began.
    private var applyStart: MonotonicTime = .zero
    /// The earliest time at which a follower asks its leader again whether its durable files are ahead of the cluster.
    private var nextCheck: MonotonicTime = .zero

    /// A leader accepts no commands while the next entry to apply is older than this.
    private static var maximumLagMilliseconds: Int64 { 5000 }

    package init() {}

    // MARK: Starting jobs

    /// Starts the job that sets up the state machine; nil if the member has no replica.
    package mutating func begin(at origin: Origin, isRestored: Bool, for member: inout Member)
        -> MachineStart?
    {
        guard let cluster = member.replica?.cluster, let checksums = member.replica?.marks else {
            return nil
        }
        startJob(for: &member)
        return MachineStart(
            origin: origin, isRestored: isRestored, cluster: cluster, checksums: checksums)
    }

    /// Drops the queued entries, because the state machine is discarded or stops. Ignore the result of the running job.
    package mutating func abandon() { (isBusy, entries, summary.stateHash) = (false, [], nil) }

    /// Makes the next job serve reads, if there are any.
    mutating func preferReads() { hasRead = false }

    /// Checks a durable state machine's files that are ahead of the commit index, although the member has caught up.
    /// Either the log or the files may have been restored from a copy. Call it before ``next(for:hasReads:at:)``.
    /// - Returns: True if the driver has to start a linearizable read, which confirms or refuses the files.
    package mutating func checkFiles(of member: inout Member, at now: Moment) -> Bool {
        guard !isBusy, summary.visibleIndex > summary.index, member.isParticipating,
            let commit = member.replica?.core.commitIndex, commit < summary.visibleIndex,
            member.replica?.catchesUp() == true
        else { return false }
        guard member.replica?.core.role == .leader else {
            // A follower applies entries before it has synced them, so a crash can leave its files ahead of its log. It
            // may then know a leader but not yet its commit index. Only a linearizable read tells the cases apart.
            guard now.monotonic >= nextCheck else { return false }
            nextCheck = now.monotonic + .seconds(1)
            return true
        }
        member.fail(
            .keepingFiles(
                at: "\(member.location)/\(DurableLocation.name)",
                because:
                    "reflect entry \(summary.visibleIndex), but the cluster has committed only \(commit)"
            ))
        return false
    }

    /// Starts the next job; nil if one is running or there is no work.
    /// - Parameter hasReads: Whether confirmed reads wait for the state machine.
    package mutating func next(for member: inout Member, hasReads: Bool, at now: Moment) -> Job? {
        guard member.isParticipating else { return nil }
        limitBacklog(of: &member, at: now)
        guard !isBusy else { return nil }
        if entries.isEmpty, member.hasBacklog() {
            let (committed, reads): ([LogEntry], [LogReader.Job]) = member.takeCommitted()
            for read in reads { member.actions.append(.read(read)) }
            entries = committed.map { ($0, member.replica?.precautions(for: $0.index)) }
        }
        let need: SnapshotNeed? = snapshotWork(of: &member)
        hasRead = (hasReads || need != nil) && (!hasRead || entries.isEmpty)
        if hasRead {
            startJob(for: &member)
            return .read(need)
        }
        guard !entries.isEmpty, let stream = member.replica?.stream,
            let snapshotIndex = member.replica?.snapshotIndex
        else { return nil }
        // Tell the health monitor that applying now waits for the state machine's thread, so that a leader notices if
        // its own state machine hangs while those of the other members go on.
        member.replica?.awaitValues(at: now)
        applyStart = now.monotonic
        startJob(for: &member)
        let settled: LogEnd? = member.replica?.settledEntry
        return .apply(
            MachineBatch(
                entries: entries, stream: stream, snapshotIndex: snapshotIndex, settled: settled))
    }

    private mutating func startJob(for member: inout Member) {
        isBusy = true
        member.replica?.holdReads()
    }

    private func limitBacklog(of member: inout Member, at now: Moment) {
        var isBackedUp: Bool = false
        if let first = entries.first?.entry, let time = member.replica?.currentClusterTime(at: now)
        {
            isBackedUp = time.milliseconds - first.time.milliseconds > Self.maximumLagMilliseconds
        }
        member.replica?.applyQueue.isBackedUp = isBackedUp
    }

    private func snapshotWork(of member: inout Member) -> SnapshotNeed? {
        switch member.snapshotNeed() {
        case .begin: summary.canBeginSnapshot ? .begin : nil
        case .part: .part
        case .nothing: summary.isTakingSnapshot ? .nothing : nil
        case .room: nil
        }
    }

    // MARK: Finishing jobs

    /// Ends the running job. If the state machine has failed, the member stops or rebuilds its state.
    /// - Returns: False if the job's result must be dropped.
    package mutating func finishJob(
        _ latest: MachineSummary, for member: inout Member, _ recorder: (any ApplyRecorder)?
    ) -> Bool {
        guard member.isParticipating else { return false }
        guard let error = latest.failure else {
            (isBusy, summary) = (false, latest)
            member.replica?.releaseHeldReads()
            return true
        }
        switch latest.fault {
        case .member: member.fail(error)
        case .command(let position):
            recorder?.blame(position)
            member.fail(error)
        case .damage: member.repairMachineFiles(after: error)
        case .replacedFiles, nil: member.couldNotApply(error)
        }
        return false
    }

    package func finishBegin(
        for member: inout Member, _ recorder: (any ApplyRecorder)?, at now: Moment
    ) {
        for entry in summary.knownCommitted { member.replica?.noteCommitted(entry, at: now) }
        recorder?.reached(summary.visibleIndex)
        guard let path = summary.previousFiles else { return }
        member.actions.append(
            .tell(.diskTrouble(DurableLocation.warning(aboutPreviousFiles: path))))
    }

    package mutating func finishRead(_ part: CapturedPart?, for member: inout Member) {
        // A disk error may have aborted the snapshot while the job ran.
        if let part, part.isFirst || member.replica?.snapshots.local.isInProgress == true {
            member.replica?.addToSnapshot(part)
            if part.progress == .overrun {
                let trouble: NodeEvent? = summary.snapshotFailure.map { .diskTrouble($0.message) }
                member.actions.append(.tell(trouble ?? .snapshotGivenUp))
            }
        }
        if !entries.isEmpty { member.replica?.holdReads() } else { hasRead = false }
    }

    /// Removes the entries that a job has applied. Report each of its ``MachineJobs/Step``s afterwards.
    package mutating func finishApply(count: Int, for member: inout Member, at now: Moment) {
        member.replica?.measureApplying(Interval(nanoseconds: 0), at: now)
        // Enough time spent applying triggers the next snapshot, which keeps the replay after a restart short. A
        // durable state machine restarts from its own files, so its time is not counted.
        if !member.isDurable { member.replica?.hasApplied(for: now.monotonic - applyStart) }
        let snapshotBytes: Int = member.replica?.snapshots.local.newest?.byteCount ?? 0
        if summary.replyBytes
            > max(member.configuration.options.snapshotLogBytes, snapshotBytes / 2)
        {
            member.replica?.machineWantsSnapshot()
        }
        entries.removeFirst(count)
        limitBacklog(of: &member, at: now)
    }
}

extension Member {
    /// Whether the member runs a durable state machine. Set it before the member starts.
    package var isDurable: Bool {
        get { rebuildLimit.isDurable }
        set { rebuildLimit.isDurable = newValue }
    }

    /// Returns whether the state that is being discarded is wrong while other members have the right one.
    package mutating func takeIsStateWrong() -> Bool { exchange(&isStateWrong, with: false) }
}
