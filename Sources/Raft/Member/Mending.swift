// SPDX-License-Identifier: Apache-2.0

/// The repair of a member that cannot rebuild its state from its own disk.
///
/// The member asks the leader for a snapshot that covers the missing entries. Without a leader, it asks all members
/// for the entries instead: see ``LogRepair``.
///
/// The member still knows how its log ends, and keeps that on disk. Until the repair is complete it takes no part in
/// consensus, not even in elections. To the other members it looks down.
package struct Mending: Sendable {
    let founding: Founding
    /// The members to ask for a snapshot while no leader is known.
    private let members: [MemberID]
    /// The snapshot that repairs this member must cover the log at least through this index.
    let needed: LogIndex
    /// The member to ask for a snapshot: normally the leader, as known from its heartbeats.
    private(set) var leader: MemberID?
    private(set) var term = Term.zero
    /// The member's own term.
    private let ownTerm: Term
    var receiver = SnapshotReceiver()
    var repair: LogRepair?
    var lending: LendingLimit = LendingLimit()
    /// The peers that can be asked for missing log entries, because their release supports ``LogRepairMessage``.
    var helpers: [MemberID] = []
    /// How current this member's list of peer addresses is. See ``Member/addressVersion``.
    var addressVersion: LogEnd = .zero
    /// The index that the requested snapshot must cover while this member, for lack of a leader, asks another peer that
    /// has compacted the missing entries; otherwise nil.
    private var neededFromPeer: LogIndex?
    /// When to repeat the request for a snapshot. Each part of a snapshot that arrives postpones it.
    private(set) var nextRequest: MonotonicTime
    private var lastHeard = MonotonicTime.zero

    private static let patience = Interval.milliseconds(500)
    /// A leader that has been silent for this long is assumed to be gone.
    private static let silence = Interval.seconds(2)

    init(
        _ founding: Founding, among members: [Peer]? = nil, needing needed: LogIndex,
        in term: Term, at now: MonotonicTime
    ) {
        self.members = (members ?? founding.origin.members).map(\.id)
        ownTerm = term
        self.founding = founding
        self.needed = needed
        lastHeard = now
        nextRequest = now
    }

    /// When the next request for a snapshot is due.
    var deadline: MonotonicTime { nextRequest }

    /// Learns the current leader from a heartbeat.
    mutating func heard(_ heartbeat: Heartbeat, from sender: MemberID, at now: MonotonicTime) {
        if sender == leader, heartbeat.term == term { lastHeard = now }
        // Follow only a newer leader, or any leader if the member is asking a peer that does not lead. Ignore an
        // implausibly high term: adopting it would make this member ignore the real leader's heartbeats.
        guard heartbeat.term > term || neededFromPeer != nil,
            heartbeat.term.rawValue <= ownTerm.rawValue + RaftCore.maximumTermGap
        else { return }
        // Switch to the new leader. A snapshot transfer in progress continues if that leader sends the same snapshot.
        (leader, term, nextRequest, neededFromPeer) = (sender, heartbeat.term, now, nil)
        lastHeard = now
    }

    /// True if no member is sending a snapshot, or is likely to.
    func isWithoutSource(at now: MonotonicTime) -> Bool {
        now - lastHeard >= Self.silence && !receiver.hasAllParts
    }

    /// Directs future snapshot requests to a peer that is not the leader, if no member is sending a snapshot. Call it
    /// when that peer has compacted the entries that this member's log lacks.
    mutating func askForSnapshot(of peer: MemberID, in peerTerm: Term, at now: MonotonicTime) {
        guard isWithoutSource(at: now), let repair else { return }
        (leader, term, nextRequest, lastHeard) = (peer, peerTerm, now, now)
        neededFromPeer = repair.missing.index
    }

    /// Returns the snapshot request that is due, if any, and its receivers.
    ///
    /// Without a live leader, the request goes to all members, because one of them may know that this member was
    /// removed.
    mutating func request(
        at now: MonotonicTime
    ) -> (request: SnapshotRequest, receivers: [MemberID])? {
        guard now >= nextRequest else { return nil }
        nextRequest = now + Self.patience
        // Verifying a large snapshot takes seconds. A request in that time would make the leader send it again.
        guard !receiver.isVerifying else { return nil }
        let request = SnapshotRequest(term: term, needed: neededFromPeer ?? needed)
        if let leader, now - lastHeard < Self.silence { return (request, [leader]) }
        let own = founding.identity.member
        return (request, members.filter { $0 != own })
    }

    /// Accepts a part of a snapshot.
    /// - Returns: The write jobs for it. There are none if the part is out of order, or is not from a suitable
    ///   snapshot.
    mutating func take(
        _ part: SnapshotPart, from sender: MemberID, at now: MonotonicTime
    ) -> [LogReader.SnapshotJob] {
        guard sender == leader, part.term == term,
            part.snapshot.last.index >= neededFromPeer ?? needed
        else {
            return []
        }
        nextRequest = now + Self.patience
        if neededFromPeer != nil { lastHeard = now }
        return receiver.accept(part)
    }
}

// The member's behavior during a repair.
extension Member {
    mutating func updateRepair(_ change: (inout Mending) -> Void) {
        guard case .repairing(var mending) = phase else { return }
        change(&mending)
        phase = .repairing(mending)
    }

    /// Requests a snapshot, and if necessary the missing entries, when a request is due.
    mutating func requestRepairIfDue(at now: Moment) {
        var question: (request: SnapshotRequest, receivers: [MemberID])?
        updateRepair { question = $0.request(at: now.monotonic) }
        guard let question else { return }
        for receiver in question.receivers {
            tell(receiver, .snapshotRequest(question.request), at: now)
        }
        guard case .repairing(let mending) = phase else { return }
        continueRepair(asking: mending.helpers, at: now)
    }

    /// Requests the next missing entries. Once all have arrived, it starts a recovery that rewrites the log.
    private mutating func continueRepair(asking peers: [MemberID], at now: Moment) {
        guard case .repairing(let mending) = phase, mending.isWithoutSource(at: now.monotonic),
            let repair = mending.repair
        else { return }
        guard repair.isComplete else {
            for peer in peers { tell(peer, .logRepair(.request(repair.missing)), at: now) }
            return
        }
        damage.repair = repair
        phase = .recovering(mending.founding)
        actions.append(.read(.comeToRest))
    }

    private mutating func receive(_ message: LogRepairMessage, from peer: MemberID, at now: Moment)
    {
        switch message {
        case .request(let entry):
            var job: LogReader.Job?
            updateRepair {
                guard let fragment = $0.repair?.fragments.last(where: { $0.contains(entry) }),
                    $0.lending.begin()
                else { return }
                job = .lendEntries(fragment, through: entry.index, to: peer)
            }
            if let job { actions.append(.read(job)) }
        case .entries(let previous, let entries):
            var isNew: Bool = false
            updateRepair { isNew = $0.repair?.add(entries, after: previous) ?? false }
            if isNew { continueRepair(asking: [peer], at: now) }
        case .compacted(let term):
            updateRepair { $0.askForSnapshot(of: peer, in: term, at: now.monotonic) }
        }
    }

    mutating func receiveWhileRepairing(
        _ frame: Frame, at now: Moment
    ) throws(DecodingFailure) {
        let (header, message) = try WireMessage.decode(frame.head, frame.tail)
        guard header.group == configuration.options.group else { return }
        updateRepair {
            $0.helpers =
                $0.helpers.filter { $0 != frame.peer }
                + (header.takesHealthReports ? [frame.peer] : [])
        }
        switch message {
        case .logRepair(let message): receive(message, from: frame.peer, at: now)
        case .message(.heartbeat(let heartbeat)):
            updateRepair { $0.heard(heartbeat, from: frame.peer, at: now.monotonic) }
        case .snapshotPart(let part):
            var jobs: [LogReader.SnapshotJob] = []
            updateRepair { jobs = $0.take(part, from: frame.peer, at: now.monotonic) }
            for job in jobs { actions.append(.read(.snapshot(job))) }
            if jobs.isEmpty { acknowledge(at: now) }
        case .membership(.dismissal(let index)):
            guard case .repairing(let mending) = phase, index > mending.founding.origin.last.index
            else { break }
            fail(removal(since: index))
        case .message, .promise, .entries, .forward, .forwardAdmitted, .bootstrap,
            .versionQuestion, .versionAnswer, .snapshotReceipt, .snapshotRequest, .stateMark,
            .haltReport, .value, .difference, .health,
            .membership:
            break
        }
    }

    /// Handles a finished job of the reader thread, such as the write of a received snapshot part, while this member is
    /// repairing its state.
    mutating func takeWhileRepairing(_ done: LogReader.Done, at now: Moment) {
        guard case .repairing(let mending) = phase else { return }
        switch done {
        case .snapshotReceived(let count):
            var snapshot: Snapshot?
            updateRepair { snapshot = $0.receiver.wrote(through: count) }
            guard let snapshot else { return }
            acknowledge(at: now)
            if count == snapshot.byteCount { actions.append(.read(.snapshot(.adopt(snapshot)))) }
        case .entriesLent(let message, let peer):
            updateRepair { $0.lending.end() }
            if let message { tell(peer, .logRepair(message), at: now) }
        case .snapshotNotReceived(let error):
            updateRepair { $0.receiver.reset() }
            if error.reason == .noSpace { actions.append(.read(.removeRetained)) }
            actions.append(.tell(.diskTrouble("cannot receive a snapshot: \(error)")))
        case .snapshotAdopted(_, let error):
            guard let error else { return recover(mending.founding) }
            updateRepair { $0.receiver.reset() }
            actions.append(.tell(.diskTrouble("\(error)")))
        case .read, .preparedPartOfSegment, .preparedSegment, .failedToPrepareSegment,
            .removedSegments, .retentionReviewed, .cameToRest, .snapshotAppended,
            .snapshotFinished, .snapshotFailed, .stateNotEncoded, .snapshotRead, .snapshotLent,
            .snapshotDamaged,
            .snapshotCorrupt, .keptOnly, .keptOlder, .digested, .scrubbed, .foundSnapshot,
            .postponed,
            .difference, .failed:
            break
        }
    }

    private mutating func acknowledge(at now: Moment) {
        guard case .repairing(let mending) = phase, let snapshot = mending.receiver.snapshot else {
            return
        }
        let receipt = SnapshotReceipt(
            term: mending.term, snapshot: snapshot, byteCount: mending.receiver.writtenBytes)
        tellLeader(.snapshotReceipt(receipt), at: now)
    }

    private mutating func tellLeader(_ message: WireMessage, at now: Moment) {
        guard case .repairing(let mending) = phase, let leader = mending.leader else { return }
        tell(leader, message, at: now)
    }

    private mutating func tell(_ peer: MemberID, _ message: WireMessage, at now: Moment) {
        var header: FrameHeader = FrameHeader(
            group: configuration.options.group, clock: nil, wall: now.wall)
        header.takesHealthReports = true
        actions.append(
            .send(Frame(peer: peer, channel: message.channel, bytes: message.encoded(header))))
    }
}
