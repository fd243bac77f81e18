// SPDX-License-Identifier: Apache-2.0

// Passes what the transport delivers to the core and the handlers.
extension Replica {
    /// Handles a frame from a peer.
    /// - Throws: If no correct member would send the frame. It has had no effect, and its connection must be closed.
    package mutating func receive(_ frame: Frame, at now: Moment) throws(DecodingFailure) {
        var header: FrameHeader = .placeholder
        let message: WireMessage = try WireMessage.decode(frame.head, frame.tail, header: &header)
        guard header.group == group else { return }
        let peer: MemberID = frame.peer
        if PendingMove.suspends(peer, core), PendingMove.isAnswer(message) { return }
        let event: Event? = message.event(from: peer)
        if core.matched < core.commitIndex {
            try HealthHandler.checkCommittedEntries(in: message, core, &health)
        }
        if let event, let expected = core.objection(to: event) {
            throw DecodingFailure(expected, at: FrameHeader.length)
        }
        try timekeeper.check(header, message, hasLeader: core.leader != nil, at: now)
        timekeeper.heard(
            header, from: peer, at: now.monotonic, keeping: options.core.electionTimeoutMaximum)
        DiskSpaceHandler.heard(
            header, from: peer, &disks, &snapshots.local, applied: applyQueue.applied,
            at: now.monotonic)
        health.heard(frame, takesReports: header.takesHealthReports, at: now.monotonic)
        if health.ignored?.leader == peer, HealthHandler.ignores(message, health, in: core.term) {
            return
        }
        // A pre-vote request from a removed member gets two replies, but the send queue may have space for only one.
        // If a leader is known, the pre-vote reply would be a refusal, so the notice of removal is sent first.
        let isDismissedFirst: Bool = core.leader != nil
        if isDismissedFirst, case .message(.preVoteRequest) = message {
            MembershipHandler.dismissIfRemoved(peer, core, into: &output)
            performActions(at: now)
        }
        if let event {
            core.note(peer, takesSyncNotices: header.takesSyncNotices)
            step(event, with: Attachment(message, header), at: now)
        }
        if !isDismissedFirst, case .message(.preVoteRequest) = message {
            MembershipHandler.dismissIfRemoved(peer, core, into: &output)
        }
        try dispatch(message, header, from: peer, at: now)
        performActions(at: now)
        if snapshots.sender.tracksContact {
            SnapshotSendHandler.resume(to: peer, &snapshots, core, at: now.monotonic, into: &output)
        }
        if peer == core.leader, let time = header.clock {
            timekeeper.follow(time, at: now.monotonic)
        }
    }

    /// Handles a newly opened connection for sending to a member.
    package mutating func connected(_ peer: MemberID, _ channel: Frame.Channel, at now: Moment) {
        versions.connectionChanged(peer)
        health.connected(peer)
        guard channel == .bulk else { return }
        step(.connected(peer), at: now)
        if peer == core.leader { resendCommands(after: 0, at: now) }
    }

    /// Handles the loss of a member's connection to this one.
    package mutating func disconnected(_ peer: MemberID, at now: Moment) {
        versions.connectionChanged(peer)
        health.disconnected(peer)
        step(.disconnected(peer), at: now)
    }

    /// Passes a message to its handler, after the core has seen it.
    @inline(__always)
    private mutating func dispatch(
        _ message: WireMessage, _ header: FrameHeader, from peer: MemberID, at now: Moment
    ) throws(DecodingFailure) {
        let time: MonotonicTime = now.monotonic
        switch message {
        case .message(.syncNotice(let notice)):
            guard notice.readID != 0, notice.term == core.term, peer == core.leader else { break }
            reads.pending.offer(
                notice.index, to: notice.readID,
                clock: ClockHandler.leaderTime(header.clock, timekeeper, core, at: now))
        case .message(let message):
            guard containment.summary.isHalted else { break }
            containment.noteContact(message, header, from: peer, in: core.term, options, at: time)
        case .promise, .entries: break
        case .forward(let forward):
            core.note(peer, takesSyncNotices: header.takesSyncNotices)
            guard !containment.summary.isHalted,
                try proposals.receive(forward, from: peer, core, applyQueue, options)
            else { break }
            containment.reportRejection(.undecodable(from: peer), at: time, into: &output)
        case .forwardAdmitted(let receipt):
            guard proposals.showsLoss(receipt, from: peer, core, options, at: time) else { break }
            resendCommands(after: receipt.position, at: now)
        case .membership(let message):
            membership.receive(message, from: peer, core, at: time, into: &output)
        case .versionQuestion(let question):
            VersionHandler.receive(question, from: peer, versions, core, into: &output)
        case .versionAnswer(let answer): VersionHandler.receive(answer, from: peer, &versions, core)
        case .health(let message): health.receive(message, from: peer, at: time)
        case .bootstrap(let message):
            HealthHandler.receive(
                message, from: peer, cluster: cluster, &health, at: time, into: &output)
        case .stateMark(let mark):
            marks.heard(
                ChecksumHandler.translate(mark, comparesReplies: containment.comparesReplies),
                from: peer, among: core.configuration)
        case .haltReport(let report):
            guard containment.receive(report, from: peer, core, options, at: time) else { break }
            sendHaltReport(to: peer, at: now)
        case .logRepair(let message):
            RepairHandler.receive(
                message, from: peer, core, log.map, snapshotIndex: snapshotIndex,
                &snapshots.lending, into: &output)
        case .value(let message):
            guard core.configuration.members.contains(where: { $0.id == peer }) else { break }
            valueMessages.append((peer, message))
        case .snapshotRequest(let request):
            MembershipHandler.dismissIfRemoved(peer, core, into: &output)
            snapshotSending.receive(
                request, from: peer, &snapshots, core, applied: applyQueue.applied, at: time,
                into: &output)
        case .snapshotReceipt(let receipt):
            snapshotSending.receive(receipt, from: peer, &snapshots.sender, at: time, into: &output)
        case .difference(.signature(let page)):
            if page.term == core.term { snapshots.sender.add(page, from: peer, at: time) }
        case .snapshotPart(let part):
            snapshotReceiving.receive(
                part, from: peer, &snapshots.receiver, own: snapshots.local.newest, at: time,
                into: &output)
        case .difference(.delta(let delta)):
            snapshotReceiving.receive(
                delta, from: peer, &snapshots.receiver, own: snapshots.local.newest, at: time,
                into: &output)
        }
    }
}
