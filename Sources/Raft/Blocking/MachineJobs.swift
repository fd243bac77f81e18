// SPDX-License-Identifier: Apache-2.0

/// What the event loop knows of a state machine that runs on another thread.
package struct MachineSummary: Sendable {
    package var index: LogIndex = .zero
    /// The last entry that reads of the state reflect. After a restart, a durable state machine is
    /// ahead of the applied ``index``.
    package var visibleIndex: LogIndex = .zero
    package var stateHash: UInt64?
    var standby: StandbyState = StandbyState()
    var hasSessions: Bool = false
    /// The size of the cached replies that a durable state machine stores until the next snapshot.
    var replyBytes: Int = 0
    /// The entries that a durable state machine's files record as committed.
    var knownCommitted: [LogEnd] = []
    var canBeginSnapshot: Bool = false
    var isTakingSnapshot: Bool = false
    var snapshotFailure: RaftError?
    /// The path of a durable state machine's files that the member has set aside.
    var previousFiles: String?
    var failure: RaftError?
    var fault: DurableFault?
}

/// Stands in for a restored state machine in the report to the member. The state machine itself stays on its own thread.
package final class LoadedMachine: RestoredState {
    package let deadline: ClusterTime?
    package let skipped: [CommandPosition]

    /// Stands in for a restore that a stop has interrupted.
    package init() { (deadline, skipped) = (nil, []) }

    package init<Machine: ~Copyable>(_ applier: inout Applier<Machine>) {
        deadline = applier.standby.isStandby ? nil : applier.machine.nextDeadline
        skipped = applier.skipped
    }
}

/// The work of a blocking state machine's thread: it opens the state machine, and applies entries in transactions.
///
/// It has no thread or clock of its own, so ``MachineThread`` and the simulator run the same code.
package final class MachineJobs<Machine: StateMachine & ~Copyable> {
    /// The result of applying one log entry.
    package struct Step: Sendable {
        package let entry: LogEntry
        package let applied: Applier<Machine>.Applied
        let digest: StateDigest?
        /// The standby state after the entry, and any completed copy of the source cluster's
        /// snapshot. Set only if the entry is a ``StandbyStep``.
        let standby: (state: StandbyState, copy: CompletedCopy?)?

        /// Tells a member that the entry is applied, and returns the machine version that is now active.
        @discardableResult
        package func report(to member: inout Member, at now: Moment) -> MachineVersion? {
            if applied.wantsSnapshot { member.replica?.machineWantsSnapshot() }
            let version: MachineVersion? = member.applied(
                entry, own: applied.lastSequence, deadline: applied.deadline,
                digest: { _ in digest }, at: now)
            if let action = entry.standbyAction, let (state, copy) = standby {
                member.replica?.applied(action, state, copy, at: now)
            }
            return version
        }
    }

    package typealias Watcher = @Sendable (borrowing Machine, ReadContext) -> Void

    private let environment: Machine.Environment
    private let sessions: SessionLimits
    private let abilities: Abilities
    private let files: (dataDirectory: String, volume: any MachineVolume)?
    private let isStopping: @Sendable () -> Bool
    /// A copy of the replica's checksum schedule, which tells this thread after which entries to
    /// compute a checksum.
    private var checksums: StateMarks?
    private var failure: RaftError?
    /// The hash of the replicated state, cached when the state last changed.
    private var stateHash: UInt64?
    /// What is known about a durable state machine's files, from its discarding until the next open.
    private var standing: FileStanding = .unchecked

    /// - Parameters:
    ///   - files: Where a durable state machine keeps its files; nil for a temporary directory.
    ///   - isStopping: Returns true once the member is stopping, so that long work has to end.
    package init(
        _ environment: Machine.Environment, sessions: SessionLimits = SessionLimits(),
        abilities: Abilities = Abilities(machine: Machine.machineVersions),
        files: (dataDirectory: String, volume: any MachineVolume)?,
        isStopping: @escaping @Sendable () -> Bool
    ) {
        (self.environment, self.sessions, self.abilities) = (environment, sessions, abilities)
        (self.files, self.isStopping) = (files, isStopping)
    }

    // MARK: Loading

    private func location(in cluster: ClusterID, snapshot: LogEnd) -> DurableLocation? {
        guard let files else { return nil }
        return DurableLocation(
            dataDirectory: files.dataDirectory, volume: files.volume, cluster: cluster,
            snapshot: snapshot.index, isStopping: isStopping, snapshotTerm: snapshot.term,
            standing: exchange(&standing, with: .unchecked))
    }

    /// Restores the state machine from a snapshot. Release the previous one first.
    /// - Returns: nil if the member is stopping.
    package func restore(_ saved: SavedState) throws(RaftError) -> Applier<Machine>? {
        guard !isStopping() else { return nil }
        do throws(RaftError) {
            return try Applier.restore(
                saved, environment, sessions: sessions, abilities: abilities, steps: 256,
                values: nil,
                location: location(in: saved.cluster, snapshot: saved.origin.last))
        } catch {
            // A stop interrupts the restore of a durable state machine, which is not a failure.
            guard isStopping() else { throw error }
            return nil
        }
    }

    /// Creates the state machine of a member without a snapshot. Release the previous one first.
    package func create(for start: MachineStart) -> Applier<Machine> {
        guard let durable = Machine._durable,
            var location = location(in: start.cluster, snapshot: .zero)
        else { return Applier(environment, sessions: sessions, abilities: abilities) }
        location.version = start.origin.versions.machine
        return Applier(
            durable.open(location, environment),
            ReplicatedMetadata(sessions: SessionTable(sessions)), abilities: abilities, steps: 256)
    }

    /// Prepares a state machine that was just created or restored.
    package func begin(_ start: MachineStart, with applier: inout Applier<Machine>) {
        (checksums, failure) = (start.checksums, nil)
        if !start.isRestored {
            do throws(RaftError) { try applier.begin(at: start.origin) } catch { failure = error }
        }
        stateHash = applier.stateHash
        applier.holder.hasTime = { [isStopping] in !isStopping() }
    }

    /// Prepares to release the state machine before a recovery.
    /// - Parameter isWrong: Whether other members have the right state, so that durable files may be deleted.
    package func discard(_ applier: inout Applier<Machine>, isWrong: Bool) {
        guard let durable = applier.durable else { return }
        if isWrong { durable.invalidate() }
        standing = durable.standing
    }

    package func summary(of applier: inout Applier<Machine>) -> MachineSummary {
        MachineSummary(
            index: applier.index, visibleIndex: applier.readContext.appliedIndex,
            stateHash: stateHash, standby: applier.standby,
            hasSessions: applier.holder.table.count + applier.holder.table.tokens.count > 0,
            replyBytes: applier.durable?.replyBytes ?? 0,
            knownCommitted: applier.durable?.knownCommitted ?? [],
            canBeginSnapshot: applier.machine.canBeginCapture,
            isTakingSnapshot: applier.capturing != nil,
            snapshotFailure: applier.durable?.snapshotFailure,
            previousFiles: applier.durable?.previousFiles,
            failure: failure ?? applier.stateFailure, fault: applier.durable?.fault)
    }

    // MARK: Applying

    /// Applies the entries of a batch until the job's time is up, and commits them in a durable
    /// state machine. After a failure, none of them has a result.
    package func apply(
        _ batch: MachineBatch, to applier: inout Applier<Machine>, recorder: (any ApplyRecorder)?,
        notify: Watcher?, until isTimeUp: () -> Bool
    ) -> [Step] {
        applier.durable?.noteSnapshot(at: batch.snapshotIndex)
        if let settled = batch.settled { applier.durable?.noteSettled(settled) }
        defer { recorder?.move(to: nil) }
        var steps: [Step] = []
        do throws(RaftError) {
            for (entry, precautions) in batch.entries {
                guard
                    let step = try apply(
                        entry, precautions, awaiting: batch.stream, to: &applier, recorder, notify)
                else { return [] }
                steps.append(step)
                // End the batch after an entry at which a member has crashed, so that the transaction commits right
                // after it. If the commit caused that crash and crashes again, the new crash is attributed to the same
                // entry.
                if precautions != nil || isTimeUp() { break }
            }
            try commit(&applier, recorder)
        } catch {
            failure = error
            return []
        }
        while applier.clearLeftovers() {}
        stateHash = applier.stateHash
        return steps
    }

    /// Applies one entry, and computes a state checksum and calls the watchers if needed.
    /// - Returns: nil if the node has stopped within the entry.
    private func apply(
        _ entry: LogEntry, _ precautions: Precautions?, awaiting stream: StreamID,
        to applier: inout Applier<Machine>, _ recorder: (any ApplyRecorder)?, _ notify: Watcher?
    ) throws(RaftError) -> Step? {
        let isReplayed: Bool = applier.durable?.replayEnd != nil
        recorder?.move(to: CommandPosition(endOf: entry.index))
        var applied: Applier<Machine>.Applied? = try applier.apply(
            entry, awaiting: stream, precautions)
        while applied == nil, !isStopping() { applied = try applier.proceed() }
        guard let applied else { return nil }
        if applier.durable == nil { recorder?.reached(entry.index) }
        applier.durable?.finishEntry(
            LogEnd(term: entry.term, index: entry.index), followsSkip: !applier.skipped.isEmpty)
        var digest: StateDigest?
        if let mayTakeLong = checksums?.isDue(at: entry.time) {
            try commit(&applier, recorder)
            digest = applier.digest(mayTakeLong: mayTakeLong)
        }
        if let notify, !isReplayed, precautions?.isUnwatched != true {
            try commit(&applier, recorder)
            notify(applier.machine, applier.readContext)
        }
        return Step(
            entry: entry, applied: applied, digest: digest,
            standby: entry.standbyAction == nil ? nil : (applier.standby, applier.completedCopy))
    }

    private func commit(_ applier: inout Applier<Machine>, _ recorder: (any ApplyRecorder)?)
        throws(RaftError)
    {
        applier.durable?.commit()
        if let failure = applier.stateFailure { throw failure }
        recorder?.reached(applier.index)
    }
}

extension Applier where Machine: ~Copyable {
    /// The context of a read. After a restart, a durable state machine's files are ahead of the applied index.
    var readContext: ReadContext {
        ReadContext(appliedIndex: durable?.replayEnd ?? index, now: now)
    }
}

extension StateMachine where Self: ~Copyable {
    /// While a durable state machine's files are ahead of the applied index, the last entry that they reflect.
    package var durableReplayEnd: LogIndex? { Self._durable?.control(self).replayEnd }

    /// Stops the member if a durable state machine's files are ahead of the cluster. Call it in a linearizable read.
    ///
    /// Such a read runs after every entry that any member had applied when the read began. So by then, the replay has
    /// reached all files that belong to this log.
    /// - Returns: False if the read has to fail.
    package func confirmDurableFiles() -> Bool {
        guard let control = Self._durable?.control(self), let end = control.replayEnd else {
            return true
        }
        control.refuseFiles("reflect entry \(end), which the cluster has not committed")
        return false
    }
}
