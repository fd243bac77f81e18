// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Hands the jobs of a ``MachineSchedule`` to a node's ``MachineThread``, and the results back. Confined to the event loop.
final class BlockingDriver<Machine: StateMachine & ~Copyable>: @unchecked Sendable {
    typealias Node = NodeLane<Machine>

    let thread: MachineThread<Machine>
    let views: ViewPool<Machine>
    let limits: ReadLimits<Machine> = ReadLimits()
    /// The cluster time at the start of the latest job that serves reads. The state machine's thread reads it.
    let clusterTime: Locked<ClusterTime> = Locked(.zero)
    private var schedule: MachineSchedule = MachineSchedule()
    /// Rises when the state machine is discarded, so that the result of its last job is ignored.
    private var generation: Int = 0
    /// The reads that are ready to be served. The state machine's thread takes as many as fit into one job.
    private let readers: Locked<ArraySlice<Node.Reader>> = Locked([])
    /// The entry after which executed commands are added to the command history; nil while they are not recorded.
    private var historyStart: LogIndex?

    var summary: MachineSummary { schedule.summary }

    init(_ thread: MachineThread<Machine>, views: ViewPool<Machine>) {
        (self.thread, self.views) = (thread, views)
    }

    func begin(at origin: Origin, isRestored: Bool, for node: Node) {
        guard let start = schedule.begin(at: origin, isRestored: isRestored, for: &node.member)
        else { return }
        run(for: node) { [thread] in
            thread.begin(start)
        } then: { [self] in
            let now: Moment = node.moment
            schedule.finishBegin(for: &node.member, node.containment.recorder, at: now)
            node.lifecycle.finishLoading(
                at: summary.visibleIndex, hasValueFiles: false, isOnDisk: false)
            if let notify = node.observers.notify { show(to: notify) }
        }
    }

    func add(_ reader: Node.Reader, id: UInt64) {
        limits.confirm(id)
        readers.withLock { $0.append(reader) }
    }

    /// Wraps a linearizable read so that it stops the member if a durable state machine's files are ahead of the cluster.
    static func requiringReplay(_ reader: Node.Reader) -> Node.Reader {
        Node.Reader(
            body: { machine, context in
                if machine.confirmDurableFiles() { return reader.body(machine, context) }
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
        schedule.preferReads()
    }

    /// Drops the queued entries, fails the confirmed reads and ignores the running job, because the
    /// state machine is discarded or stops.
    func abandon(because error: ReadError) {
        (generation, historyStart) = (generation + 1, nil)
        schedule.abandon()
        for reader in readers.withLock({ exchange(&$0, with: []) }) { reader.failure(error) }
        limits.abandon(because: error)
        views.abandon(because: error)
    }

    /// Starts the next job on the state machine's thread, which serves reads or applies entries, unless one is running.
    func proceed(for node: Node, at now: Moment) {
        if schedule.checkFiles(of: &node.member, at: now) {
            let check: Node.Reader = Node.Reader(body: { _, _ in true }, failure: { _ in })
            node.request(.read(.linearizable, Node.Patience(), check))
        }
        if node.member.isParticipating, !schedule.isBusy { updateRecording(of: node) }
        switch schedule.next(for: &node.member, hasReads: readers.withLock { !$0.isEmpty }, at: now)
        {
        case .read(let need): read(need, for: node)
        case .apply(let batch): apply(batch, for: node)
        case nil: break
        }
    }

    /// Changes how crashes and executed commands are recorded, which is safe only between two jobs.
    private func updateRecording(of node: Node) {
        if let recorder = node.containment.recorder, recorder.isMapped, node.member.isReady {
            recorder.unmap()
        }
        if historyStart == nil,
            let reason = node.lifecycle.historyGap(through: summary.visibleIndex)
        {
            historyStart = summary.visibleIndex
            node.history.restart(after: summary.visibleIndex, because: reason)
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
            schedule.finishRead(part, for: &node.member)
        }
    }

    private func apply(_ batch: MachineBatch, for node: Node) {
        let recordsCommands: Bool = historyStart != nil
        run(for: node) {
            [thread, recorder = node.containment.recorder, notify = node.observers.notify] in
            thread.apply(batch, recordsCommands: recordsCommands, recorder, notify: notify)
        } then: { [self] steps in
            let now: Moment = node.moment
            schedule.finishApply(count: steps.count, for: &node.member, at: now)
            for step in steps { finish(step, for: node, at: now) }
        }
    }

    private func finish(_ step: MachineJobs<Machine>.Step, for node: Node, at now: Moment) {
        let (entry, result): (LogEntry, Applier<Machine>.Applied) = (step.entry, step.applied)
        step.report(to: &node.member, at: now)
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
        thread.perform { [self, started = generation] in
            let value: Value = job()
            let latest: MachineSummary = thread.summary
            node.loop.perform { [self] in
                guard started == generation,
                    schedule.finishJob(latest, for: &node.member, node.containment.recorder)
                else { return }
                finish(value)
            }
        }
    }
}
