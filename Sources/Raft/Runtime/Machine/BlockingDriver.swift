// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Hands a node's work to its ``MachineThread``, and the results back. Confined to the event loop.
///
/// One job runs at a time. Meanwhile entries and reads stay in the replica, whose limits and timeouts apply to them.
final class BlockingDriver<Machine: StateMachine & ~Copyable>: @unchecked Sendable {
    typealias Node = NodeLane<Machine>

    let thread: MachineThread<Machine>
    let views: ViewPool<Machine>
    let limits: ReadLimits<Machine> = ReadLimits()
    /// The cluster time at the start of the latest job that serves reads. The state machine's thread reads it.
    let clusterTime: Locked<ClusterTime> = Locked(.zero)
    /// What the event loop knows of the state machine, as of the end of the last job on the state machine's thread.
    private(set) var summary: MachineSummary = MachineSummary()
    private var isBusy: Bool = false
    /// Rises when the state machine is discarded, so that the result of its last job is ignored.
    private var generation: Int = 0
    private var entries: [(entry: LogEntry, precautions: Precautions?)] = []
    /// The reads that are ready to be served. The state machine's thread takes as many as fit into one job.
    private let readers: Locked<ArraySlice<Node.Reader>> = Locked([])
    /// True if the state machine thread's last job served reads, so that serving reads and applying entries alternate.
    private var hasRead: Bool = false
    /// The entry after which executed commands are added to the command history; nil while they are not recorded.
    private var historyStart: LogIndex?
    /// The earliest time at which a follower asks its leader again whether its durable files are ahead of the cluster.
    private var nextCheck: MonotonicTime = .zero

    /// A leader accepts no commands while the next entry to apply is older than this.
    private static var maximumLagMilliseconds: Int64 { 5000 }

    init(_ thread: MachineThread<Machine>, views: ViewPool<Machine>) {
        (self.thread, self.views) = (thread, views)
    }

    func begin(at origin: Origin, isRestored: Bool, for node: Node) {
        guard let cluster = node.member.replica?.cluster, let checksums = node.member.replica?.marks
        else { return }
        run(for: node) { [thread] () -> LogEnd? in
            thread.begin(at: origin, isRestored: isRestored, in: cluster, checksums: checksums)
            return thread.lastStored
        } then: { [self] stored in
            let now: Moment = node.moment
            if let stored { node.member.replica?.noteCommitted(stored, at: now) }
            if let path = summary.previousFiles {
                node.observe(.diskTrouble(DurableLocation.warning(aboutPreviousFiles: path)))
            }
            node.lifecycle.finishLoading(
                at: summary.visibleIndex, hasValueFiles: false, isOnDisk: false)
            node.containment.recorder?.reached(summary.visibleIndex)
            if let notify = node.observers.notify { show(to: notify) }
        }
    }

    func add(_ reader: Node.Reader, id: UInt64) {
        limits.confirm(id)
        readers.withLock { $0.append(reader) }
    }

    /// Wraps a linearizable read so that it stops the member if a durable state machine's files are ahead of the cluster.
    ///
    /// Such a read runs after every entry that any member had applied when the read began. So by then, the replay has
    /// reached all files that belong to this log.
    static func requiringReplay(_ reader: Node.Reader) -> Node.Reader {
        Node.Reader(
            body: { machine, context in
                guard let control = Machine._durable?.control(machine), let end = control.replayEnd
                else { return reader.body(machine, context) }
                control.refuseFiles("reflect entry \(end), which the cluster has not committed")
                reader.failure(.unavailable)
                return true
            }, failure: reader.failure)
    }

    /// Queues a watcher's first call, with the current state, ahead of the waiting reads.
    func show(to body: @escaping RaftNode<Machine>.ReadBody) {
        let first: Node.Reader = Node.Reader { machine, context in
            body(machine, context)
            return true
        } failure: { _ in
        }
        readers.withLock { $0.insert(first, at: $0.startIndex) }
        hasRead = false
    }

    /// Drops the queued entries, fails the confirmed reads and ignores the running job, because the
    /// state machine is discarded or stops.
    func abandon(because error: ReadError) {
        (generation, isBusy, entries, historyStart, summary.stateHash) = (
            generation + 1, false, [], nil, nil
        )
        for reader in readers.withLock({ exchange(&$0, with: []) }) { reader.failure(error) }
        limits.abandon(because: error)
        views.abandon(because: error)
    }

    /// Starts the next job on the state machine's thread, which serves reads or applies entries, unless one is running.
    func proceed(for node: Node, at now: Moment) {
        guard node.member.isParticipating else { return }
        limitBacklog(of: node)
        guard !isBusy else { return }
        if summary.visibleIndex > summary.index, rejectsState(of: node, at: now) { return }
        if let recorder = node.containment.recorder, recorder.isMapped, node.member.isReady {
            recorder.unmap()
        }
        if historyStart == nil,
            let reason = node.lifecycle.historyGap(through: summary.visibleIndex)
        {
            historyStart = summary.visibleIndex
            node.history.restart(after: summary.visibleIndex, because: reason)
        }
        if entries.isEmpty, node.member.hasBacklog() {
            entries = node.takeCommitted().map {
                ($0, node.member.replica?.precautions(for: $0.index))
            }
        }
        let need: SnapshotNeed? = snapshotWork(of: node)
        hasRead = (readers.withLock { !$0.isEmpty } || need != nil) && (!hasRead || entries.isEmpty)
        if hasRead {
            read(need, for: node)
        } else if !entries.isEmpty {
            apply(for: node, at: now)
        }
    }

    /// Checks a durable state machine's files that are ahead of the commit index, although the member has caught up.
    /// Either the log or the files may have been restored from a copy.
    /// - Returns: True if the member stops.
    private func rejectsState(of node: Node, at now: Moment) -> Bool {
        guard let commit = node.member.replica?.core.commitIndex, commit < summary.visibleIndex,
            node.member.replica?.catchesUp() == true
        else { return false }
        guard node.member.replica?.core.role == .leader else {
            // A follower applies entries before it has synced them, so a crash can leave its files ahead of its log. It
            // may then know a leader but not yet its commit index. Only a linearizable read tells the cases apart.
            if now.monotonic >= nextCheck {
                nextCheck = now.monotonic + .seconds(1)
                let check: Node.Reader = Node.Reader(body: { _, _ in true }, failure: { _ in })
                node.request(.read(.linearizable, Node.Patience(), check))
            }
            return false
        }
        node.member.fail(
            .keepingFiles(
                at: "\(node.member.location)/\(DurableLocation.name)",
                because:
                    "reflect entry \(summary.visibleIndex), but the cluster has committed only \(commit)"
            ))
        return true
    }

    private func limitBacklog(of node: Node) {
        let isBackedUp: Bool =
            entries.first.map {
                node.clusterTime.milliseconds - $0.entry.time.milliseconds
                    > Self.maximumLagMilliseconds
            } ?? false
        node.member.replica?.applyQueue.isBackedUp = isBackedUp
    }

    private func snapshotWork(of node: Node) -> SnapshotNeed? {
        switch node.member.snapshotNeed() {
        case .begin: summary.canBeginSnapshot ? .begin : nil
        case .part: .part
        case .nothing: summary.isTakingSnapshot ? .nothing : nil
        case .room: nil
        }
    }

    /// Starts a job on the state machine's thread that serves the queued reads, and takes a part of
    /// a snapshot if needed.
    private func read(_ need: SnapshotNeed?, for node: Node) {
        clusterTime.withLock { [now = node.clusterTime] in $0 = now }
        run(for: node) {
            [thread, readers, count = readers.withLock { $0.count }] () -> CapturedPart? in
            thread.serve(atMost: count) {
                readers.withLock { $0.count > 1 ? $0.popFirst() : exchange(&$0, with: []).first }
            }
            return need.flatMap(thread.capture)
        } then: { [self] part in
            // A disk error may have aborted the snapshot while the job ran.
            if let part, part.isFirst || node.member.replica?.snapshots.local.isInProgress == true {
                node.member.replica?.addToSnapshot(part)
                if part.progress == .overrun {
                    node.observe(
                        summary.snapshotFailure.map { .diskTrouble($0.message) } ?? .snapshotGivenUp
                    )
                }
            }
            if !entries.isEmpty { node.member.replica?.holdReads() } else { hasRead = false }
        }
    }

    private func apply(for node: Node, at start: Moment) {
        guard let stream = node.member.replica?.stream,
            let snapshotIndex = node.member.replica?.snapshotIndex
        else { return }
        let batch: MachineThread<Machine>.Batch = .init(
            entries: entries, stream: stream, snapshotIndex: snapshotIndex,
            recordsCommands: historyStart != nil,
            recorder: node.containment.recorder, notify: node.observers.notify)
        // Tell the health monitor that applying now waits for the state machine's thread, so that a leader notices if
        // its own state machine hangs while those of the other members go on.
        node.member.replica?.awaitValues(at: start)
        run(for: node) { [thread] in
            thread.apply(batch)
        } then: { [self] steps in
            let now: Moment = node.moment
            node.member.replica?.measureApplying(Interval(nanoseconds: 0), at: now)
            // Enough time spent applying triggers the next snapshot, which keeps the replay after a restart short. A
            // durable state machine restarts from its own files, so its time is not counted.
            if Machine._durable == nil {
                node.member.replica?.hasApplied(for: now.monotonic - start.monotonic)
            }
            let snapshotBytes: Int = node.member.replica?.snapshots.local.newest?.byteCount ?? 0
            if summary.replyBytes
                > max(node.member.configuration.options.snapshotLogBytes, snapshotBytes / 2)
            {
                node.member.replica?.machineWantsSnapshot()
            }
            entries.removeFirst(steps.count)
            for (queued, step) in zip(batch.entries, steps) {
                finish(queued.entry, step, for: node, at: now)
            }
            limitBacklog(of: node)
        }
    }

    private func finish(
        _ entry: LogEntry, _ step: MachineThread<Machine>.Step, for node: Node, at now: Moment
    ) {
        let result: Applier<Machine>.Applied = step.applied
        if result.wantsSnapshot { node.member.replica?.machineWantsSnapshot() }
        node.member.applied(
            entry, own: result.lastSequence, deadline: result.deadline,
            digest: { _ in step.digest }, at: now)
        if let action = entry.standbyAction, let (state, copy) = step.standby {
            node.member.replica?.applied(action, state, copy, at: now)
        }
        if let recorded = result.recorded, entry.index > historyStart ?? entry.index {
            node.history.append(recorded)
        }
        guard let last = result.lastSequence else { return }
        node.proposalTimes.ended(through: last, at: now.monotonic)
        node.pending.finish(result.outputs, at: entry.index)
    }

    /// Runs `job` on the state machine's thread, and then `finish` on the event loop unless the
    /// state machine has failed.
    private func run<Value: Sendable>(
        for node: Node, _ job: @escaping @Sendable () -> Value,
        then finish: @escaping @Sendable (Value) -> Void
    ) {
        isBusy = true
        node.member.replica?.holdReads()
        thread.perform { [self, started = generation] in
            let value: Value = job()
            let latest: MachineSummary = thread.summary
            node.loop.perform { [self] in
                guard started == generation, node.member.isParticipating else { return }
                if let failure = latest.failure {
                    return node.machineFailed(failure, latest.fault)
                }
                (isBusy, summary) = (false, latest)
                node.member.replica?.releaseHeldReads()
                finish(value)
            }
        }
    }
}
