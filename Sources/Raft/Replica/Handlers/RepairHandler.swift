// SPDX-License-Identifier: Apache-2.0

/// An entry that a member cannot apply, because it needs a value that the member has lost.
struct Stall: Sendable {
    let index: LogIndex
    /// The peer that has been asked for a snapshot that covers the entry which cannot be applied; nil if none was
    /// asked.
    let source: MemberID?
    let nextRequest: MonotonicTime
    /// How many bytes of a snapshot had been received when the last snapshot request was sent.
    let receivedBytes: Int
    /// Until this time, a leader repeats its snapshot request to the same follower instead of trying the next one.
    /// It is extended whenever the transfer makes progress.
    let keptUntil: MonotonicTime
}

/// Requests help from other members to repair damaged data, and answers their requests.
enum RepairHandler {
    /// The members that can be asked for a copy of a damaged value, voters first.
    static func otherMembers(_ core: RaftCore) -> [MemberID] {
        let others: [MemberID] = core.configuration.members.map(\.id).filter { $0 != core.id }
        return others.filter(core.configuration.hasVote)
            + others.filter { !core.configuration.hasVote($0) }
    }

    /// Whether this member has the only copy of the state: all others, if any, are learners that have yet to receive
    /// it.
    static func hasOnlyState(_ core: RaftCore) -> Bool {
        guard core.configuration.members.contains(where: { $0.id != core.id }) else { return true }
        guard core.configuration.voters == [core.id], let leadership = core.leadership else {
            return false
        }
        return leadership.progress.allSatisfy { $0.match == .zero || $0.mode == .snapshot }
    }

    /// Answers a member that asks for entries to repair its damaged log.
    static func receive(
        _ message: LogRepairMessage, from peer: MemberID, _ core: RaftCore, _ map: LogMap,
        snapshotIndex: LogIndex, _ lending: inout LendingLimit, into output: inout ReplicaOutput
    ) {
        guard case .request(let entry) = message, core.leader == nil else { return }
        let whole: LogFragment = LogFragment(terms: core.log, map: map)
        if whole.contains(entry), entry.index <= core.durability.durableIndex {
            if lending.begin() {
                output.readerJobs.append(.lendEntries(whole, through: entry.index, to: peer))
            }
        } else if snapshotIndex >= entry.index, snapshotIndex > .zero {
            output.send(.logRepair(.compacted(core.term)), to: peer)
        }
    }

    static func nextJob(
        of scrub: inout Scrub, isHeld: Bool, isTakingSnapshot: Bool,
        _ map: LogMap, applied: LogIndex, _ local: inout LocalSnapshots, at now: Moment
    ) -> ScrubJob? {
        let files: Scrub.Files = Scrub.Files(
            firstSegment: map.placements.first?.position.segment,
            isSnapshotCurrent: local.index >= applied, isTakingSnapshot: isTakingSnapshot)
        let step: Scrub.Step? = scrub.next(files, isHeld: isHeld, at: now)
        switch step {
        case .run(let job): return job
        case .takeSnapshot: local.request()
        case nil: break
        }
        return nil
    }

    /// Asks a peer for a snapshot that covers an entry which this member cannot apply, because it has lost a value that
    /// the entry needs. The member keeps voting and replicating meanwhile.
    /// - Parameter ahead: The members that are known to have applied the entry.
    static func requestSnapshot(
        covering index: LogIndex, from ahead: [MemberID], _ snapshots: inout SnapshotState,
        _ core: RaftCore, applied: LogIndex, timeout: Interval, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        let stall: Stall? = snapshots.stall(after: applied)
        if let stall, now < stall.nextRequest { return }
        let isLeader: Bool = core.role == .leader
        let receiver: SnapshotReceiver = snapshots.receiver
        let isReceiving: Bool =
            receiver.writtenBytes > stall?.receivedBytes ?? .max || receiver.hasAllParts
            || receiver.signatureReceiver != nil
        let keptUntil: MonotonicTime = isReceiving ? now + .seconds(5) : stall?.keptUntil ?? .zero
        var source: MemberID? = core.leader
        if isLeader {
            // A leader that cannot apply an entry asks its followers for a snapshot in turn, except
            // those that answer no heartbeats.
            let reachable: [MemberID] = ahead.filter { peer in
                core.leadership?.progress.contains {
                    $0.member == peer && now - $0.lastContact < timeout
                } ?? false
            }
            let next: MemberID? =
                reachable.drop { $0 != stall?.source }.dropFirst().first ?? reachable.first
            source = (now < keptUntil ? stall?.source : nil) ?? next
        }
        snapshots.stall = Stall(
            index: index, source: source, nextRequest: now + timeout * (source == nil ? 8 : 1),
            receivedBytes: receiver.writtenBytes, keptUntil: keptUntil)
        if let source, !receiver.hasAllParts {
            let request: SnapshotRequest = SnapshotRequest(term: core.term, needed: index)
            output.send(.snapshotRequest(request), to: source)
        }
        // Transfer leadership, because another leader can serve clients while this member waits for the snapshot.
        guard isLeader, source.map(core.configuration.hasVote) ?? true,
            core.configuration.voters.count > 1
        else { return }
        output.request(.yieldLeadership(to: source))
    }

    /// Appends the decision to skip a command without asking the other members, if none of them can have executed it,
    /// because this member has had the only copy of the state since before that command.
    /// - Returns: Whether that is the case, so that this member may decide alone.
    static func skipAlone(
        _ command: CommandPosition, _ core: RaftCore, _ gate: ApplyGate,
        into output: inout ReplicaOutput
    ) -> Bool {
        // Match indexes show only what followers have received in this term. If the command is from an earlier term, a
        // learner may have received it then, so decide alone only if there is no other member.
        let isSameTerm: Bool = core.log.term(at: command.index) == .term(core.term)
        guard hasOnlyState(core), core.configurations.newest.index < command.index,
            isSameTerm || core.configuration.members.count == 1
        else { return false }
        if core.mayAppend, !gate.decisions.all.contains(where: { $0.command == command }) {
            output.request(.appendSkip(command))
        }
        return true
    }
}
