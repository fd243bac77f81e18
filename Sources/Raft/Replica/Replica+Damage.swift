// SPDX-License-Identifier: Apache-2.0

/// An entry that a member cannot apply, because it needs a value that the member has lost.
struct Stall: Sendable {
    let index: LogIndex
    /// The member that has been asked for a snapshot.
    let source: MemberID?
    let nextRequest: MonotonicTime
    /// How much of a snapshot had been received at the request.
    let receivedBytes: Int
    /// Until when the source is kept although it sends nothing, because it has sent something.
    let keptUntil: MonotonicTime
}

// What repairs and the scrub need from a replica. The methods are mutating so that it is not copied.
extension Replica {
    /// The members that can be asked for a value, voters first.
    @inline(never)
    mutating func otherMembers() -> [MemberID] {
        let others: [MemberID] = core.configuration.members.map(\.id).filter { $0 != member }
        return others.filter(core.configuration.hasVote)
            + others.filter { !core.configuration.hasVote($0) }
    }

    /// Whether all other members are learners that have yet to get a state from this one.
    @inline(never)
    mutating func hasOnlyState() -> Bool {
        guard core.configuration.members.contains(where: { $0.id != member }) else { return true }
        guard core.configuration.voters == [member], let leadership = core.leadership else {
            return false
        }
        return leadership.progress.allSatisfy { $0.match == .zero || $0.mode == .snapshot }
    }

    @inline(never)
    mutating func frame(of message: WireMessage, to peer: MemberID, at now: Moment) -> Frame {
        Frame(peer: peer, channel: message.channel, bytes: message.encoded(frameHeader(at: now)))
    }

    /// Requests a snapshot, unless one is in progress or an entry has not been applied yet.
    /// - Returns: Whether it has.
    @inline(never)
    mutating func wantSnapshot(covering index: LogIndex) -> Bool {
        guard applyQueue.applied >= min(index, core.log.lastIndex), applyQueue.applied > .zero,
            !snapshots.local.isInProgress
        else { return false }
        wantSnapshot()
        return true
    }

    @inline(never)
    mutating func nextJob(
        of scrub: inout Scrub, isHeld: Bool, isReplacingSnapshot: Bool, at now: Moment
    ) -> ScrubJob? {
        let files: Scrub.Files = Scrub.Files(
            entries: core.log.base.index.next..<max(core.log.base.index, core.settledIndex).next,
            map: log.map, isSnapshotCurrent: snapshotIndex >= applyQueue.applied,
            isTakingSnapshot: isTakingSnapshot || isReplacingSnapshot)
        let step: Scrub.Step? = scrub.next(files, isHeld: isHeld, at: now)
        switch step {
        case .run(let job): return job
        case .takeSnapshot: wantSnapshot()
        case nil: break
        }
        return nil
    }

    @inline(never)
    mutating func fallbackSearch(without file: UInt32) -> FallbackSearch {
        FallbackSearch(file: file, base: core.log.base.index, end: core.settledIndex, map: log.map)
    }

    /// The stall, until the member has applied its entry.
    var currentStall: Stall? {
        snapshots.stall.flatMap { $0.index > applyQueue.applied ? $0 : nil }
    }

    /// Asks for a snapshot in place of an entry that cannot be applied. The member keeps voting and replicating.
    /// - Parameter ahead: The members that are known to have applied the entry.
    @inline(never)
    mutating func requestSnapshot(covering index: LogIndex, from ahead: [MemberID], at now: Moment)
    {
        if let stall = currentStall, now.monotonic < stall.nextRequest { return }
        let isLeader: Bool = core.role == .leader
        let receiver: SnapshotReceiver = snapshots.receiver
        let isReceiving: Bool =
            receiver.writtenBytes > currentStall?.receivedBytes ?? .max || receiver.hasAllParts
            || receiver.signatureReceiver != nil
        let keptUntil: MonotonicTime =
            isReceiving ? now.monotonic + .seconds(5) : currentStall?.keptUntil ?? .zero
        let kept: MemberID? = now.monotonic < keptUntil ? currentStall?.source : nil
        let source: MemberID? = isLeader ? kept ?? nextSource(among: ahead, at: now) : core.leader
        let pause: Interval = options.core.electionTimeoutMaximum * (source == nil ? 8 : 1)
        snapshots.stall = Stall(
            index: index, source: source, nextRequest: now.monotonic + pause,
            receivedBytes: receiver.writtenBytes, keptUntil: keptUntil)
        if let source, !snapshots.receiver.hasAllParts {
            let request: SnapshotRequest = SnapshotRequest(term: core.term, needed: index)
            send(.snapshotRequest(request), to: source, at: now)
        }
        // Another leader can serve clients meanwhile.
        guard isLeader, transfers.isEmpty, source.map(core.configuration.hasVote) ?? true,
            core.configuration.voters.count > 1
        else { return }
        wantLeader(source, for: nil, at: now)
    }

    /// The follower that a stalled leader asks next. One that answers no heartbeats is passed over.
    private func nextSource(among ahead: [MemberID], at now: Moment) -> MemberID? {
        let timeout: Interval = options.core.electionTimeoutMaximum
        let reachable: [MemberID] = ahead.filter { peer in
            core.leadership?.progress.contains {
                $0.member == peer && now.monotonic - $0.lastContact < timeout
            } ?? false
        }
        return reachable.drop { $0 != currentStall?.source }.dropFirst().first ?? reachable.first
    }

    /// Appends the decision to skip a command, on a member that has been alone since before the command.
    /// - Returns: Whether it has.
    @inline(never)
    mutating func appendSkipAlone(_ command: CommandPosition, at now: Moment) -> Bool {
        // In an earlier term, a learner may have had more of the log than it is known to have now.
        let isSameTerm: Bool = core.log.term(at: command.index) == .term(core.term)
        guard hasOnlyState(), core.configurations.newest.index < command.index,
            isSameTerm || core.configuration.members.count == 1
        else { return false }
        if core.mayAppend,
            !containment.gate.decisions.all.contains(where: { $0.command == command })
        {
            appendSkip(command, at: now)
        }
        return true
    }

    /// Whether the decision to skip a command is in the log, and whether it is committed and durable.
    @inline(never)
    mutating func skipDecision(on command: CommandPosition) -> (isLogged: Bool, isSettled: Bool) {
        let index: LogIndex? = containment.gate.decisions.all.first { $0.command == command }?.index
        return (index != nil, index.map { $0 <= core.settledIndex } ?? false)
    }

    /// Records that the state has skipped a command of the entry that it is applying.
    @inline(never)
    mutating func noteSkipped(_ command: CommandPosition) {
        containment.gate.noteSkipped(command)
    }
}
