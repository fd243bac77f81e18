// SPDX-License-Identifier: Apache-2.0

/// The snapshot work that is due at the end of an event-loop iteration.
package enum SnapshotNeed: Sendable {
    case nothing
    /// A snapshot is due: freeze the state machine.
    case begin
    /// The next part of the snapshot can be written.
    case part
    /// The snapshot has more to write, but must pause until more of its earlier parts have been written to disk.
    case room
}

/// Takes this member's own snapshots. The owner of the state machine captures their parts.
enum SnapshotHandler {
    /// Compaction does not wait for a follower that has not answered for this long.
    private static let followerTimeout: Interval = .seconds(2)

    @inline(__always)
    static func need(
        _ snapshots: inout SnapshotState, _ core: RaftCore, _ queue: ApplyQueue,
        _ shipper: LogShipper, isCopying: Bool
    ) -> SnapshotNeed {
        if let step = snapshots.local.nextStep { return step }
        guard !queue.holdsReads else { return .nothing }
        guard !isCopying else { return .nothing }
        if snapshots.local.isRequested { return .begin }
        guard queue.applied > snapshots.local.index else { return .nothing }
        // A follower, or a receiver of log shipping, may need entries that the next snapshot would delete.
        let isLogInUse: Bool =
            snapshots.sender.holdsLog
            || shipper.needsLog(before: snapshots.local.index, base: core.log.base.index)
        return snapshots.local.isDue(
            isSending: isLogInUse, rank: rank(core), isReplaying: isReplaying(core, queue))
            ? .begin : .nothing
    }

    /// This member's position in the configuration, which staggers the members' snapshots.
    static func rank(_ core: RaftCore) -> Int {
        core.configuration.members.firstIndex { $0.id == core.id } ?? 0
    }

    /// The snapshot metadata at the applied index.
    static func origin(_ core: RaftCore, _ queue: ApplyQueue, _ versions: Versions) -> Origin {
        guard case .term(let term) = core.log.term(at: queue.applied) else {
            preconditionFailure("entry \(queue.applied) was applied and is not in the log")
        }
        let last: LogEnd = LogEnd(term: term, index: queue.applied)
        let step = core.configurations.step(at: queue.applied)
        return Origin(
            last: last, time: queue.appliedTime, configuration: step.configuration,
            configuredAt: step.index, versions: versions)
    }

    /// Queues the next part of a snapshot for writing.
    /// Call it in the event-loop iteration in which the part was captured.
    static func add(
        _ part: CapturedPart, to local: inout LocalSnapshots, _ core: RaftCore, _ queue: ApplyQueue,
        _ versions: Versions, into output: inout ReplicaOutput
    ) {
        if part.isFirst {
            let origin: Origin = origin(core, queue, versions)
            let laterBytes: Int =
                isReplaying(core, queue)
                ? local.unappliedBytes : core.sizes.byteCount(after: queue.applied)
            local.begin(through: origin.last, laterLogBytes: laterBytes)
            let begin: LogReader.SnapshotStep =
                part.marks == nil ? .begin(origin, preamble: part.preamble) : .beginManifest(origin)
            output.readerJobs.append(.snapshot(.write(begin)))
        }
        local.partQueued(isLast: part.progress == .done)
        let append: LogReader.SnapshotStep =
            part.marks.map { .appendToManifest(part.bytes, marks: $0) } ?? .append(part.bytes)
        output.readerJobs.append(.snapshot(.write(append)))
        switch part.progress {
        case .more: break
        case .done: output.readerJobs.append(.snapshot(.write(.finish)))
        case .overrun:
            local.abandon()
            output.readerJobs.append(.snapshot(.write(.abandon)))
        }
    }

    /// Records a finished snapshot.
    /// - Returns: The index through which the log can be compacted; nil if the snapshot is not the one in progress.
    static func finish(
        _ snapshot: Snapshot, _ local: inout LocalSnapshots, _ core: RaftCore, at now: MonotonicTime
    ) -> LogIndex? {
        guard local.finish(snapshot) else { return nil }
        let timeout: Interval = max(followerTimeout, local.installTime)
        let catchingUp: [Progress]? = core.leadership?.progress.filter {
            $0.mode != .snapshot && now - $0.lastContact < timeout
        }
        return local.compactionIndex(slowestFollower: catchingUp?.map(\.match).min())
    }

    /// True while the next entry to apply is only on disk.
    private static func isReplaying(_ core: RaftCore, _ queue: ApplyQueue) -> Bool {
        queue.applied.next < core.sizes.first
    }
}
