// SPDX-License-Identifier: Apache-2.0

// What the member and the simulator can ask a replica.
extension Replica {
    /// Where a member stands, for whoever looks on after a turn.
    ///
    /// All at once and by a call: a look into the core of a replica that stands in an optional costs a
    /// copy of the core, shallow, but for every single thing that is looked at.
    package struct Glance {
        package let hardState: HardState
        package let role: Role
        package let leader: MemberID?
        /// If it leads and wants another member to: until when.
        package let handOverEnd: MonotonicTime?
        package var isHandingOver: Bool { handOverEnd != nil }
        package let log: TermIndex
        package let window: LogWindow
        /// The entry that brought the members whom it goes by.
        package let configuredAt: LogIndex
        package let commitIndex: LogIndex
        package let durableIndex: LogIndex
        /// Whether it knows that its term is on its disk: what it says of the term waits for that.
        package let isTermDurable: Bool
        package let applied: LogIndex
        /// What a leader knows of its followers.
        package let progress: [Progress]
        package let versionRise: LogIndex?
        package let hasReadsAwaitingTime: Bool
        package let knowsClusterTime: Bool
    }

    /// Something that concerns the member as a whole.
    package enum News: Sendable {
        /// Others have another state.
        case divergence(Divergence)
        /// It is no member any more since this entry.
        case removal(since: LogIndex)
        /// Its log has given it this address in place of another.
        case move(to: String)
        /// Its state has executed a command that the group skipped.
        case violation(CommandPosition)
        case health(GroupHealth)
        /// Cluster time is behind, and may be corrected if that ends no session or token.
        case clockIsBehind
        case values([(peer: MemberID, message: ValueMessage)])
    }

    /// Takes what is new for the member as a whole.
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

    /// Whether commands that make the data grow are refused: the leader's disk is full, or those of so many other members
    /// that they may be all that is left of a majority.
    package func refusesGrowth(at now: Moment) -> Bool {
        disks.isAnyFull && disks.refusesGrowth(core, at: now.monotonic)
    }

    /// Whether it knows a leader and has applied an entry of that leader's term.
    var followsLeader: Bool {
        core.leader != nil && core.log.term(at: applyQueue.applied) == .term(core.term)
    }

    /// Whether ``takeCommitted(maximumBytes:)`` would return entries, or start to read them back.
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

    /// True if a finished snapshot holds a standby's copy, so that the member has to load it.
    func isCopy(_ snapshot: Snapshot) -> Bool {
        standby.copy != nil && snapshot.last.index == applyQueue.applied
    }

    package var halt: Halt? { containment.halt }

    /// False if the state has executed a command that the log says to skip.
    var mayShareState: Bool { containment.mayShareState(applied: applyQueue.applied) }

    /// Whether it knows a leader and has applied all that was committed when it learned so.
    mutating func catchesUp() -> Bool {
        followsLeader && applyQueue.catchesUp(with: max(core.commitIndex, core.leaderCommit))
    }

    // The following methods change nothing. They are mutating so that a replica in an optional is not copied.

    @inline(never)
    package mutating func glanceAtSnapshot() -> SnapshotNeed {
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

    /// When the member wants to be called at the latest, see ``deadline(at:)``.
    @inline(never)
    package mutating func nextDeadline(at now: Moment) -> MonotonicTime { deadline(at: now) }

    /// Whom it follows, and in which term.
    @inline(never)
    package mutating func glanceAtRole() -> RoleState {
        RoleState(role: core.role, term: core.term, leader: core.leader)
    }

    /// Until when it has promised to vote for nobody but its leader.
    @inline(never)
    package mutating func glanceAtPromise() -> MonotonicTime { core.promisedUntil }

    /// Until when it takes itself for the only leader, and among whom; nil if it would have to ask.
    @inline(never)
    package mutating func glanceAtLease(
        at now: Moment
    ) -> (end: MonotonicTime, voters: Configuration)? {
        guard let end = core.leaseEnd(at: now.monotonic) else { return nil }
        return (end, core.configuration)
    }

    /// What cluster time it is, see ``clusterTime(at:)``.
    @inline(never)
    package mutating func glanceAtClock(at now: Moment) -> ClusterTime { clusterTime(at: now) }

    /// Whether any member's disk is known to be full.
    @inline(never)
    mutating func glanceAtFullDisks() -> Bool { disks.isAnyFull }

    /// Whether ``takeOutput()`` has anything.
    @inline(never)
    mutating func glanceAtOutput() -> Bool { !output.isEmpty }

    /// Whether what makes the data grow is refused, see ``refusesGrowth(at:)``.
    @inline(never)
    package mutating func glanceAtRoom(at now: Moment) -> Bool {
        guard disks.isAnyFull else { return false }
        return refusesGrowth(at: now)
    }

    @inline(never)
    package mutating func glanceAtLogSpace(at now: Moment) -> LogSpace {
        disks.logSpace(core, at: now.monotonic)
    }

    @inline(never)
    package mutating func glanceAtHealth() -> GroupHealth { health.summary }

    /// See ``invariantViolation``.
    @inline(never)
    package mutating func glanceAtInvariants() -> String? { invariantViolation }

    /// How many reads wait for a leader to be confirmed, and how many parts of a snapshot for the disk.
    @inline(never)
    package mutating func glanceAtQueues() -> (reads: Int, snapshotParts: Int) {
        (core.leadership?.reads.waiting.count ?? 0, snapshots.local.unwrittenParts)
    }

    /// Whether it has whole segments that hold nothing after an entry.
    @inline(never)
    package mutating func glanceAtSegments(before index: LogIndex) -> Bool {
        log.map.firstNeeded(after: index) != nil
    }

    /// Whether no command, read or leadership transfer is in progress.
    @inline(never)
    package mutating func glanceAtQuiet() -> Bool {
        proposals.outbox.isEmpty && reads.pending.isEmpty && transfers.calls.isEmpty
    }

    /// Whether more is committed and at hand, see ``hasCommitted``.
    @inline(never)
    package mutating func glanceAtBacklog() -> Bool { hasCommitted }

    /// Takes what is to be applied next, see ``takeCommitted(maximumBytes:)``, and the reads that this may need.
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

    /// See ``RaftNode/visitUncommittedCommands(after:_:)``.
    @inline(never)
    package mutating func visitUncommittedCommands(
        after index: LogIndex, _ body: (ByteReader) -> Void
    ) -> LogIndex {
        log.window.visitCommands(after: max(index, core.commitIndex), except: stream, body)
        return log.window.last
    }

    /// The number of reads for other members' log repairs that count as in progress.
    package mutating func glanceAtLentReads() -> Int { snapshots.lending.count }

    /// Where the member stands.
    @inline(never)
    package mutating func glance() -> Glance {
        Glance(
            hardState: core.hardState, role: core.role, leader: core.leader,
            handOverEnd: core.leadership?.transfer?.deadline, log: core.log, window: log.window,
            configuredAt: core.configurations.newest.index,
            commitIndex: core.commitIndex,
            durableIndex: core.durability.durableIndex,
            isTermDurable: core.durability.isTermDurable, applied: applyQueue.applied,
            progress: core.leadership?.progress ?? [], versionRise: versions.survey.rise,
            hasReadsAwaitingTime: reads.pending.awaitTime(appliedThrough: applyQueue.applied),
            knowsClusterTime: timekeeper.isKnown)
    }
}
