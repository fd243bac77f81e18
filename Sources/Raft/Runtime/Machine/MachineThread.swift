// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform
internal import Synchronization

/// What the event loop knows of a state machine that runs on another thread.
struct MachineSummary: Sendable {
    var index: LogIndex = .zero
    /// The last entry that reads of the state reflect. After a restart, a durable state machine is
    /// ahead of the applied ``index``.
    var visibleIndex: LogIndex = .zero
    var stateHash: UInt64?
    var standby: StandbyState = StandbyState()
    var hasSessions: Bool = false
    /// The size of the cached replies that a durable state machine stores until the next snapshot.
    var replyBytes: Int = 0
    var canBeginSnapshot: Bool = false
    var isTakingSnapshot: Bool = false
    var snapshotFailure: RaftError?
    /// The path of a durable state machine's files that the member has set aside.
    var previousFiles: String?
    var failure: RaftError?
    var fault: DurableFault?
}

/// The thread that creates, uses and destroys a blocking state machine. The methods under "Jobs" run only there.
final class MachineThread<Machine: StateMachine & ~Copyable>: @unchecked Sendable {
    /// The entries for the state machine's thread to apply, with the event loop's data that it needs to apply them.
    struct Batch: Sendable {
        let entries: [(entry: LogEntry, precautions: Precautions?)]
        let stream: StreamID
        let snapshotIndex: LogIndex
        let recordsCommands: Bool
        let recorder: CrashRecorder?
        let notify: RaftNode<Machine>.ReadBody?
    }

    /// The result of applying one log entry.
    struct Step: Sendable {
        let applied: Applier<Machine>.Applied
        let digest: StateDigest?
        /// The standby state after the entry, and any completed copy of the source cluster's
        /// snapshot. Set only if the entry is a ``StandbyStep``.
        let standby: (state: StandbyState, copy: CompletedCopy?)?
    }

    /// Stands in for a restored state machine in the report to the member. The state machine itself
    /// stays on its own thread.
    private final class Loaded: RestoredState {
        let deadline: ClusterTime?
        let skipped: [CommandPosition]

        init(deadline: ClusterTime? = nil, skipped: [CommandPosition] = []) {
            (self.deadline, self.skipped) = (deadline, skipped)
        }
    }

    private let slot: MachineSlot<Machine>
    /// The path of the member's data directory; nil unless its files are on a real disk.
    private let dataDirectory: String?
    private let worker: Worker<@Sendable () -> Void> = Worker(name: "raft-machine", capacity: .max)
    { jobs in for job in jobs { job() } }
    private let isStopping: Atomic<Bool> = Atomic(false)
    /// A copy of the replica's checksum schedule, which tells this thread after which entries to
    /// compute a checksum.
    private var checksums: StateMarks?
    private var failure: RaftError?
    /// The hash of the replicated state, cached when the state last changed.
    private var stateHash: UInt64?
    /// What is known about a durable state machine's files, from its discarding until the next open.
    private var standing: FileStanding = .unchecked

    /// The time budget of one job on the state machine's thread. A batch then ends with the current
    /// entry, so that its proposers and the reads need not wait longer.
    private static var batchNanoseconds: UInt64 { 20_000_000 }

    @safe private var applier: Applier<Machine> {
        @inline(__always) unsafeAddress { unsafe UnsafePointer(slot.address) }
        @inline(__always) unsafeMutableAddress { unsafe slot.address }
    }

    init(_ slot: MachineSlot<Machine>, _ fileSystem: any FileSystem) {
        self.slot = slot
        dataDirectory = (fileSystem as? POSIXFileSystem)?.location
    }

    /// Queues a job for the state machine's thread.
    /// - Returns: False if the thread has stopped.
    @discardableResult
    func perform(_ job: @escaping @Sendable () -> Void) -> Bool { worker.submit(job) }

    /// Destroys the state machine after its current command, and ends the thread.
    func stop(onStopped: @escaping @Sendable () -> Void) {
        isStopping.store(true, ordering: .relaxed)
        perform { self.slot.clear() }
        worker.stop(drain: true, onStopped: onStopped)
    }

    /// Returns the callback that restores a snapshot on the state machine's thread, while the log thread waits for it.
    func restoration(_ values: ValueDirectory) -> Restoration {
        Restoration(values: values) { [self] snapshot throws(RaftError) in
            let (saved, done): (SavedState, Gate) = (snapshot, Gate())
            let result: Locked<Result<Loaded, RaftError>> = Locked(.success(Loaded()))
            let isQueued: Bool = perform {
                let loaded: Result<Loaded, RaftError> = Result { () throws(RaftError) in
                    try self.restore(saved)
                }
                result.withLock { $0 = loaded }
                done.open()
            }
            if isQueued { done.wait() }
            return try result.withLock { $0 }.get()
        }
    }

    // MARK: Jobs

    private var abilities: Abilities { Abilities(machine: Machine.machineVersions) }

    private func location(in cluster: ClusterID, snapshot: LogEnd) -> DurableLocation? {
        guard let dataDirectory else { return nil }
        return DurableLocation(
            dataDirectory: dataDirectory, cluster: cluster, snapshot: snapshot.index,
            isStopping: { self.isStopping.load(ordering: .relaxed) }, snapshotTerm: snapshot.term,
            standing: exchange(&standing, with: .unchecked))
    }

    private func restore(_ saved: SavedState) throws(RaftError) -> Loaded {
        slot.clear()
        guard !isStopping.load(ordering: .relaxed) else { return Loaded() }
        do throws(RaftError) {
            slot.fill(
                try Applier.restore(
                    saved, slot.environment, sessions: SessionLimits(), abilities: abilities,
                    steps: 256, values: nil,
                    location: location(in: saved.cluster, snapshot: saved.origin.last)))
        } catch {
            // A stop interrupts the restore of a durable state machine, which is not a failure.
            guard isStopping.load(ordering: .relaxed) else { throw error }
            return Loaded()
        }
        return Loaded(
            deadline: applier.standby.isStandby ? nil : applier.machine.nextDeadline,
            skipped: applier.skipped)
    }

    /// Creates the state machine, unless it has just been restored.
    func begin(at origin: Origin, isRestored: Bool, in cluster: ClusterID, checksums: StateMarks) {
        (self.checksums, failure) = (checksums, nil)
        if !isRestored {
            slot.clear()
            if let durable = Machine._durable, let location = location(in: cluster, snapshot: .zero)
            {
                slot.fill(
                    Applier(
                        durable.open(location, slot.environment),
                        ReplicatedMetadata(sessions: SessionTable()), abilities: abilities,
                        steps: 256))
            } else {
                slot.fill(Applier(slot.environment))
            }
            do throws(RaftError) { try applier.begin(at: origin) } catch { failure = error }
        }
        stateHash = applier.stateHash
        applier.holder.hasTime = { [unowned self] in !isStopping.load(ordering: .relaxed) }
    }

    /// Destroys the state machine before a recovery.
    /// - Parameter isWrong: Whether other members have the right state, so that durable files may be deleted.
    func discard(isWrong: Bool) {
        if !slot.isEmpty, let durable = applier.durable {
            if isWrong { durable.invalidate() }
            standing = durable.standing
        }
        slot.clear()
    }

    func rest(on state: StoredState) { applier.rest(on: state) }

    /// The last entry that a durable state machine's files reflect.
    var lastStored: LogEnd? { applier.durable?.lastStored }

    var summary: MachineSummary {
        MachineSummary(
            index: applier.index, visibleIndex: context.appliedIndex, stateHash: stateHash,
            standby: applier.standby,
            hasSessions: applier.holder.table.count + applier.holder.table.tokens.count > 0,
            replyBytes: applier.durable?.replyBytes ?? 0,
            canBeginSnapshot: applier.machine.canBeginCapture,
            isTakingSnapshot: applier.capturing != nil,
            snapshotFailure: applier.durable?.snapshotFailure,
            previousFiles: applier.durable?.previousFiles,
            failure: failure ?? applier.stateFailure, fault: applier.durable?.fault)
    }

    private var context: ReadContext {
        ReadContext(appliedIndex: applier.durable?.replayEnd ?? applier.index, now: applier.now)
    }

    /// Serves reads until the job's time is up.
    func serve(atMost count: Int, next: () -> NodeLane<Machine>.Reader?) {
        let end: UInt64 = SystemClock.monotonicNanoseconds() + Self.batchNanoseconds
        for _ in 0..<count {
            guard SystemClock.monotonicNanoseconds() < end, let reader = next() else { return }
            serve(reader)
        }
    }

    private func serve(_ reader: NodeLane<Machine>.Reader) {
        repeat {
            guard !isStopping.load(ordering: .relaxed) else { return reader.failure(.stopped) }
        } while !reader.body(applier.machine, context)
    }

    func capture(_ need: SnapshotNeed) -> CapturedPart? {
        defer { while applier.clearLeftovers() {} }
        let end: UInt64 = SystemClock.monotonicNanoseconds() + Self.batchNanoseconds
        return applier.capture(need) { $0 >= 1 << 20 || SystemClock.monotonicNanoseconds() >= end }
    }

    /// Applies as many entries of a batch as fit into the time budget, and commits them in a
    /// durable state machine. After a failure, none of them has a result.
    func apply(_ batch: Batch) -> [Step] {
        let end: UInt64 = SystemClock.monotonicNanoseconds() + Self.batchNanoseconds
        (applier.cursor, applier.recordsCommands) = (batch.recorder?.cursor, batch.recordsCommands)
        applier.durable?.noteSnapshot(at: batch.snapshotIndex)
        batch.recorder?.enter()
        defer {
            batch.recorder?.move(to: nil)
            batch.recorder?.leave()
        }
        var steps: [Step] = []
        do throws(RaftError) {
            for (entry, precautions) in batch.entries {
                guard let step = try apply(entry, precautions, of: batch) else { return [] }
                steps.append(step)
                // End the batch after an entry at which a member has crashed, so that the transaction commits right
                // after it. If the commit caused that crash and crashes again, the new crash is attributed to the same
                // entry.
                if precautions != nil || SystemClock.monotonicNanoseconds() >= end { break }
            }
            try commit(batch)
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
    private func apply(_ entry: LogEntry, _ precautions: Precautions?, of batch: Batch)
        throws(RaftError) -> Step?
    {
        let isReplayed: Bool = applier.durable?.replayEnd != nil
        batch.recorder?.move(to: CommandPosition(endOf: entry.index))
        var applied: Applier<Machine>.Applied? = try applier.apply(
            entry, awaiting: batch.stream, precautions)
        while applied == nil, !isStopping.load(ordering: .relaxed) {
            applied = try applier.proceed()
        }
        guard let applied else { return nil }
        if applier.durable == nil { batch.recorder?.reached(entry.index) }
        applier.durable?.finishEntry(
            LogEnd(term: entry.term, index: entry.index), followsSkip: !applier.skipped.isEmpty)
        var digest: StateDigest?
        if let mayTakeLong = checksums?.isDue(at: entry.time) {
            try commit(batch)
            digest = applier.digest(mayTakeLong: mayTakeLong)
        }
        if let notify = batch.notify, !isReplayed, precautions?.isUnwatched != true {
            try commit(batch)
            notify(applier.machine, context)
        }
        return Step(
            applied: applied, digest: digest,
            standby: entry.standbyAction == nil ? nil : (applier.standby, applier.completedCopy))
    }

    private func commit(_ batch: Batch) throws(RaftError) {
        applier.durable?.commit()
        if let failure = applier.stateFailure { throw failure }
        batch.recorder?.reached(applier.index)
    }
}
