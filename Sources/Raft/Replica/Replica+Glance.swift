// SPDX-License-Identifier: Apache-2.0

// What the member and the simulator can ask a replica.
extension Replica {
    /// A view of the member's state, for observers that inspect it after an event-loop iteration.
    ///
    /// One call collects all fields. Reading them one by one through an optional replica would make a shallow copy of
    /// the core for each field.
    package struct Glance {
        package let hardState: HardState
        package let role: Role
        package let leader: MemberID?
        /// The deadline of the leadership transfer; nil unless this member is the leader and is transferring
        /// leadership.
        package let transferDeadline: MonotonicTime?
        package var isTransferringLeadership: Bool { transferDeadline != nil }
        package let log: TermIndex
        package let window: LogWindow
        /// The index of the entry that holds the member's newest configuration.
        package let configuredAt: LogIndex
        package let commitIndex: LogIndex
        package let durableIndex: LogIndex
        /// Whether the current term is known to be on disk. Messages that promise the term wait until it is.
        package let isTermDurable: Bool
        package let applied: LogIndex
        /// The leader's replication progress for each follower; empty on other members.
        package let progress: [Progress]
        package let versionRise: LogIndex?
        package let hasReadsAwaitingTime: Bool
        package let knowsClusterTime: Bool
    }

    /// An event that the `Member` must handle, because it reaches beyond the replica.
    package enum News: Sendable {
        /// The state checksums of other members differ from this member's.
        case divergence(Divergence)
        /// The configuration at this index has removed the member.
        case removal(since: LogIndex)
        /// The log has changed this member's address to the given one.
        case move(to: String)
        /// The member has executed a command that the group decided to skip.
        case violation(CommandPosition)
        case health(GroupHealth)
        /// Cluster time is behind the wall clocks. It may be moved forward, unless the jump would expire a session or
        /// an idempotency token early.
        case clockIsBehind
        case values([(peer: MemberID, message: ValueMessage)])
    }

    /// Takes the next event that the `Member` must handle, if any.
    @inline(never)
    mutating func takeNews() -> News? {
        if let index = membership.removal.take() { return .removal(since: index) }
        if let address = membership.newAddress.take() { return .move(to: address) }
        if let command = containment.takeViolation() { return .violation(command) }
        if exchange(&health.hasChanged, with: false) { return .health(health.summary) }
        if timekeeper.wantsCorrection, ClockHandler.needsTick(core, applyQueue) {
            timekeeper.wantsCorrection = false
            return .clockIsBehind
        }
        if let divergence = marks.takeDivergence() { return .divergence(divergence) }
        return valueMessages.isEmpty ? nil : .values(exchange(&valueMessages, with: []))
    }

    package func clusterTime(at now: Moment) -> ClusterTime { timekeeper.clusterTime(at: now) }

    /// How long ago the state was last known to be current; nil if this incarnation has never known that.
    package func stateAge(at now: Moment) -> Interval? { reads.stateAge(at: now.monotonic) }

    /// Whether commands that add data are refused.
    ///
    /// They are refused if the leader's disk is full, or if some followers are full and the responsive members with
    /// free space are not a majority.
    package func refusesGrowth(at now: Moment) -> Bool {
        disks.isAnyFull && disks.refusesGrowth(core, at: now.monotonic)
    }

    /// Whether this member knows a leader and has applied an entry of that leader's term.
    var followsLeader: Bool {
        core.leader != nil && core.log.term(at: applyQueue.applied) == .term(core.term)
    }

    /// Whether committed entries are ready to be applied, or need a read from disk that has not started.
    @inline(__always)
    package var hasCommitted: Bool {
        applyQueue.hasEntries(through: min(core.commitIndex, containment.summary.limit))
    }

    /// Whether committed entries are being applied, so that a command's outcome may be known soon.
    @inline(__always)
    var isApplying: Bool { applyQueue.hasDispatched || hasCommitted }

    /// The last entry that the newest snapshot covers; zero if there is none.
    package var snapshotIndex: LogIndex { snapshots.local.index }

    /// The bytes of entries that the log holds after the newest snapshot.
    package var logBytes: Int { snapshots.local.logBytes }

    /// Whether a snapshot is in progress or has been requested.
    package var isTakingSnapshot: Bool {
        snapshots.local.isInProgress || snapshots.local.isRequested
    }

    /// True if a finished snapshot holds the state that a standby has copied from its source, so
    /// that the member has to load it.
    func isCopy(_ snapshot: Snapshot) -> Bool {
        standby.copy != nil && snapshot.last.index == applyQueue.applied
    }

    package var halt: Halt? { containment.halt }

    /// Whether this member may pass its state on to others, for example as a snapshot. It may not if it has executed a
    /// command that the log says to skip.
    var mayShareState: Bool { containment.mayShareState(applied: applyQueue.applied) }

    /// Whether this member has caught up: it has applied an entry of the current leader's term, and everything that it
    /// knew to be committed when that was first the case.
    mutating func catchesUp() -> Bool {
        followsLeader && applyQueue.catchesUp(with: max(core.commitIndex, core.leaderCommit))
    }

    // The following methods change nothing. They are mutating so that a replica in an optional is not copied.

    @inline(never)
    package mutating func snapshotNeed() -> SnapshotNeed {
        SnapshotHandler.need(&snapshots, core, applyQueue, shipper, isCopying: standby.isCopying)
    }

    @inline(never)
    mutating func otherMembers() -> [MemberID] { RepairHandler.otherMembers(core) }

    @inline(never)
    mutating func hasOnlyState() -> Bool { RepairHandler.hasOnlyState(core) }

    @inline(never)
    mutating func fallbackSearch(without file: UInt32) -> FallbackSearch {
        FallbackSearch(file: file, base: core.log.base.index, end: core.settledIndex, map: log.map)
    }

    /// Whether the decision to skip a command is in the log, and whether it is committed and durable.
    @inline(never)
    mutating func skipDecision(on command: CommandPosition) -> (isLogged: Bool, isSettled: Bool) {
        let index: LogIndex? = containment.gate.decisions.all.first { $0.command == command }?.index
        return (index != nil, index.map { $0 <= core.settledIndex } ?? false)
    }

    /// The latest time at which the replica must be called again. See ``deadline(at:)``.
    @inline(never)
    package mutating func nextDeadline(at now: Moment) -> MonotonicTime { deadline(at: now) }

    /// The member's role, term and leader.
    @inline(never)
    package mutating func roleState() -> RoleState {
        RoleState(role: core.role, term: core.term, leader: core.leader)
    }

    /// The time until which the member has promised its leader not to vote for another candidate.
    @inline(never)
    package mutating func leasePromiseEnd() -> MonotonicTime { core.promisedUntil }

    /// The end of the leader lease and the current configuration; nil if this member holds no lease.
    @inline(never)
    package mutating func currentLease(
        at now: Moment
    ) -> (end: MonotonicTime, voters: Configuration)? {
        guard let end = core.leaseEnd(at: now.monotonic) else { return nil }
        return (end, core.configuration)
    }

    /// The current cluster time. See ``clusterTime(at:)``.
    @inline(never)
    package mutating func currentClusterTime(at now: Moment) -> ClusterTime { clusterTime(at: now) }

    /// Whether any member's disk is known to be full.
    @inline(never)
    mutating func isAnyDiskFull() -> Bool { disks.isAnyFull }

    /// Whether the replica has frames, disk jobs or results that wait for ``takeOutput()``.
    @inline(never)
    mutating func hasOutput() -> Bool { !output.isEmpty }

    /// Whether commands that add data are refused for lack of disk space. See ``refusesGrowth(at:)``.
    @inline(never)
    package mutating func isGrowthRefused(at now: Moment) -> Bool {
        guard disks.isAnyFull else { return false }
        return refusesGrowth(at: now)
    }

    @inline(never)
    package mutating func logSpace(at now: Moment) -> LogSpace {
        disks.logSpace(core, at: now.monotonic)
    }

    @inline(never)
    package mutating func groupHealth() -> GroupHealth { health.summary }

    /// A description of the first invariant that the replica violates; nil if all hold.
    @inline(never)
    package mutating func firstInvariantViolation() -> String? { invariantViolation }

    /// The number of reads that wait for leadership confirmation, and of snapshot parts that wait for the disk.
    @inline(never)
    package mutating func queueLengths() -> (reads: Int, snapshotParts: Int) {
        (core.leadership?.reads.waiting.count ?? 0, snapshots.local.unwrittenParts)
    }

    /// Whether the log has whole segments with no entry after an index, which compaction could delete.
    @inline(never)
    package mutating func hasSegments(before index: LogIndex) -> Bool {
        log.map.firstNeeded(after: index) != nil
    }

    /// Whether no command, read or leadership transfer is in progress.
    @inline(never)
    package mutating func isIdle() -> Bool {
        proposals.outbox.isEmpty && proposals.large.isEmpty && reads.pending.isEmpty
            && transfers.calls.isEmpty
    }

    /// Whether committed entries wait to be passed to the state machine. See ``hasCommitted``.
    @inline(never)
    package mutating func hasBacklog() -> Bool { hasCommitted }

    /// Takes the next entries to apply, as ``takeCommitted(maximumBytes:)`` does, and the pending
    /// jobs for the reader thread.
    @inline(never)
    package mutating func takeNext(
        maximumBytes: Int
    ) -> (entries: [LogEntry], reads: [LogReader.Job]) {
        let entries = takeCommitted(maximumBytes: maximumBytes)
        guard !output.readerJobs.isEmpty else { return (entries, []) }
        var reads: [LogReader.Job] = []
        swap(&reads, &output.readerJobs)
        return (entries, reads)
    }

    /// Visits the uncommitted commands that other members have proposed, and returns the index to pass to the next
    /// call. See ``EventLoopAccess/visitUncommittedCommands(after:_:)``.
    @inline(never)
    package mutating func visitUncommittedCommands(
        after index: LogIndex, _ body: (ByteReader) -> Void
    ) -> LogIndex {
        log.window.visitCommands(after: max(index, core.commitIndex), except: stream, body)
        return log.window.last
    }

    /// The number of disk reads in progress that fetch entries for the repair of other members' logs.
    package mutating func repairReadCount() -> Int { snapshots.lending.count }

    /// Returns a view of the member's current state.
    @inline(never)
    package mutating func glance() -> Glance {
        Glance(
            hardState: core.hardState, role: core.role, leader: core.leader,
            transferDeadline: core.leadership?.transfer?.deadline, log: core.log,
            window: log.window,
            configuredAt: core.configurations.newest.index,
            commitIndex: core.commitIndex,
            durableIndex: core.durability.durableIndex,
            isTermDurable: core.durability.isTermDurable, applied: applyQueue.applied,
            progress: core.leadership?.progress ?? [], versionRise: versions.survey.rise,
            hasReadsAwaitingTime: reads.pending.awaitTime(appliedThrough: applyQueue.applied),
            knowsClusterTime: timekeeper.isKnown)
    }
}
