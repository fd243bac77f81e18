// SPDX-License-Identifier: Apache-2.0

// Performs the effects of the core and the actions of the handlers.
extension Replica {
    /// Data that accompanies an event for the consensus core. The core never sees it, but the replica needs it to carry
    /// out the effects that the core returns for the event.
    enum Attachment {
        case none
        /// The cluster time in the header of the leader's message.
        case clock(ClusterTime?)
        /// Log entries that have just arrived from the leader, or that were read from disk to be sent to a follower.
        case entries([LogEntry])

        /// Extracts the leader's clock or the entries from a received message.
        init(_ message: WireMessage, _ header: FrameHeader) {
            switch message {
            case .message: self = .clock(header.clock)
            case .entries(_, let entries): self = .entries(entries)
            case .promise, .forward, .forwardAdmitted, .bootstrap, .versionQuestion,
                .versionAnswer, .snapshotPart, .snapshotReceipt, .snapshotRequest, .stateMark,
                .haltReport, .value, .health, .logRepair, .difference,
                .membership:
                self = .none
            }
        }

        var entries: [LogEntry] {
            if case .entries(let entries) = self { entries } else { [] }
        }

        var clock: ClusterTime? {
            if case .clock(let clock) = self { clock } else { nil }
        }
    }

    /// Gives the core an event and carries out the effects.
    mutating func step(_ event: Event, with attachment: Attachment = .none, at now: Moment) {
        core.step(event, at: now.monotonic, into: &effects)
        guard !effects.list.isEmpty else { return }
        // Move the effects out of the list first, because performing one may pass another event to the core.
        var taken: [Effect] = effects.drain()
        for effect in taken { perform(effect, with: attachment, at: now) }
        taken.removeAll(keepingCapacity: true)
        effects.list = taken
    }

    /// The last entry that is both committed and on this member's disk; nil if the log no longer has its term.
    var settledEntry: LogEnd? {
        guard case .term(let term) = core.log.term(at: core.settledIndex) else { return nil }
        return LogEnd(term: term, index: core.settledIndex)
    }

    /// Raises the commit index to an entry that was committed before a restart, if the log has that entry.
    ///
    /// The commit index in the log is written lazily, so a durable state machine's files can be ahead of it.
    mutating func noteCommitted(_ entry: LogEnd, at now: Moment) {
        // The only voter is elected before its files are open. A leader commits the entries of its own term itself.
        guard core.role != .leader || entry.term < core.term,
            core.log.term(at: entry.index) == .term(entry.term)
        else { return }
        core.commit(through: entry.index, into: &effects)
        for effect in effects.drain() { perform(effect, with: .none, at: now) }
    }

    private mutating func perform(
        _ effect: Effect, with attachment: Attachment, at now: Moment
    ) {
        switch effect {
        case .send(let message, let peer):
            send(.message(message), to: peer, at: now)
            if message.confirmsRead { timekeeper.lastRead = timekeeper.clusterTime(at: now) }
            if case .heartbeat = message,
                let receipt = proposals.admissions.receipt(for: peer, in: core.term)
            {
                send(.forwardAdmitted(receipt), to: peer, at: now)
            }
        case .release(let promise, let peer):
            assert(core.isDurable(promise, for: peer), "promised state must be on disk")
            send(.promise(promise), to: peer, at: now)
        case .sendEntries(let header, let last, let peer):
            if PendingMove.suspends(peer, core) { break }
            replication.send(
                header, through: last, to: peer, frameHeader(at: now), log.window,
                fetched: attachment.entries, &health, at: now.monotonic, into: &output)
        case .fetch(let index, let peer):
            assert(
                index > core.log.base.index && index < log.window.first,
                "only entries that are evicted and not compacted are fetched")
            readLog(
                from: index, through: min(log.window.first.previous, core.log.lastIndex),
                for: .follower(peer))
        case .sendSnapshot(let peer):
            SnapshotSendHandler.start(to: peer, &snapshots, at: now.monotonic, into: &output)
        case .persist(let request): persist(request, bringing: attachment.entries)
        case .startTerm(let term, let index):
            // Start this leadership with fresh state. Followers number their forwarded messages anew in each term, so
            // the counts of admitted messages from an earlier term do not apply.
            proposals.admissions.reset()
            timekeeper.lead(core, options, at: now, events: &output.clockEvents)
            versions.resetSurvey()
            announcer.expedite(index)
            appendToWindow(
                LogEntry(
                    startOf: term, group: group, index: index, time: timekeeper.stamp(at: now),
                    secret: secret))
        case .commit(let index):
            assert(index > applyQueue.dispatched, "an entry must commit before it is applied")
            if index > core.durability.durableIndex { disks.committedWithoutSync() }
            for (peer, awaited) in proposals.admissions.committed(through: index)
            where !core.commitsByItself(peer, through: awaited) {
                step(.announceCommit(to: peer), at: now)
            }
            let isLast: Bool = core.role == .leader && index == core.log.lastIndex
            if announcer.committed(through: index, isLast: isLast, at: now.monotonic) {
                announceCommit(at: now)
            }
        case .readable(let id, let index):
            containment.readConfirmed(id, at: index, into: &output)
            timekeeper.lastRead = ClockHandler.leaderTime(
                attachment.clock, timekeeper, core, at: now)
            reads.pending.confirmed(id, at: index, clock: timekeeper.lastRead)
        case .readRefused(let id): reads.pending.refused(id)
        case .readsLost: reads.pending.lost()
        case .roleChanged(let state):
            if state.role != .leader {
                proposals.admissions.reset()
                versions.resetSurvey()
                snapshots.sender.stepDown()
                membership.coordinator.stepDown()
                timekeeper.stepDown(at: now.monotonic)
            }
            output.roleChanges.append(state)
        }
    }

    /// Sends the messages and appends the entries that a handler has requested.
    /// Call it before any other input reaches the replica.
    @inline(__always)
    mutating func performActions(at now: Moment) {
        if !output.actions.isEmpty { drainActions(at: now) }
    }

    @inline(never)
    private mutating func drainActions(at now: Moment) {
        var taken: [ReplicaAction] = exchange(&output.actions, with: [])
        // Reverse the actions and pop them from the end, which moves each action instead of copying it.
        taken.reverse()
        while let action = taken.popLast() { perform(action, at: now) }
        assert(output.actions.isEmpty, "an action has requested more actions")
        output.actions = taken
    }

    private mutating func perform(_ action: ReplicaAction, at now: Moment) {
        switch action {
        case .send(let message, let peer): send(message, to: peer, at: now)
        case .step(let event): step(event, at: now)
        case .append(let kind, let payload):
            append(kind, commands: payload.map { [$0[...]] } ?? [], at: now)
        case .appendUrgent(let entry): appendUrgent(entry, at: now)
        case .appendUrgentTick:
            append(.tick, at: now)
            announcer.expedite(core.log.lastIndex)
        case .appendSkip(let command):
            let entry: LogEntry = LogEntry(
                skipping: command, group: group, term: core.term, index: core.log.lastIndex.next,
                time: timekeeper.stamp(at: now))
            appendUrgent(entry, at: now)
        case .readLog(let first, let last, let purpose):
            readLog(from: first, through: last, for: purpose)
        case .startLeadershipTransfer: startLeadershipTransfer(at: now)
        case .yieldLeadership(let successor):
            if transfers.calls.isEmpty { transfers.start(to: successor, at: now.monotonic) }
        }
    }

    // MARK: Sending

    mutating func send(_ message: WireMessage, to peer: MemberID, at now: Moment) {
        output.frames.append(frame(of: message, to: peer, at: now))
    }

    /// Encodes a message as a frame for a peer. It is mutating only so that a replica in an optional is not copied.
    mutating func frame(of message: WireMessage, to peer: MemberID, at now: Moment) -> Frame {
        Frame(peer: peer, channel: message.channel, bytes: message.encoded(frameHeader(at: now)))
    }

    @inline(__always)
    private func frameHeader(at now: Moment) -> FrameHeader {
        // A leader reports the disk space of the whole group. Any other member reports only its own.
        let isLeader: Bool = core.role == .leader
        var header: FrameHeader = FrameHeader(
            group: group, clock: timekeeper.reading(at: now), wall: now.wall,
            isFull: isLeader ? refusesGrowth(at: now) : disks.isFull)
        header.takesHealthReports = true
        header.takesSyncNotices = true
        if header.isFull {
            header.logSpace =
                isLeader ? disks.logSpace(core, at: now.monotonic) : disks.logBudget.space
        }
        return header
    }

    /// Sends the commit index to all followers.
    mutating func announceCommit(at now: Moment) {
        for peer in core.leadership?.progress.map(\.member) ?? [] {
            step(.announceCommit(to: peer), at: now)
        }
    }

    // MARK: The log

    package mutating func append(
        _ kind: LogEntry.Kind, commands: [ArraySlice<UInt8>] = [], count: Int = 0, at now: Moment
    ) {
        let entry = LogEntry(
            kind: kind, group: group, term: core.term, index: core.log.lastIndex.next,
            time: timekeeper.stamp(at: now), commandCount: UInt32(count), commands: commands)
        appendToWindow(entry)
        step(.append([entry.stub]), at: now)
    }

    private mutating func appendUrgent(_ entry: LogEntry, at now: Moment) {
        appendToWindow(entry)
        announcer.expedite(entry.index)
        step(.append([entry.stub]), at: now)
    }

    private mutating func appendToWindow(_ entry: LogEntry) {
        log.append(entry)
        if entry.kind == .configuration { membership.peers.invalidate() }
        if entry.kind == .termStart { membership.peers.repeatUpdate() }
        if disks.isFull {
            disks.logBudget.usedBytes += LogBudget.cost(ofEntries: 1, byteCount: entry.bytes.count)
        }
        if entry.kind == .tick {
            containment.appended(entry)
            shipper.decisions.note(entry)
        }
        announcer.entryAppended()
        snapshots.local.noteAppended(byteCount: entry.bytes.count)
        timekeeper.appended(entry)
    }

    private mutating func persist(_ request: PersistRequest, bringing entries: [LogEntry]) {
        if let index = request.truncateFrom {
            assert(index > applyQueue.dispatched, "an applied entry must not be truncated")
            if let job = log.truncate(from: index, commit: core.commitIndex) {
                output.logJobs.append(job)
            }
            containment.truncate(from: index)
            shipper.decisions.truncate(from: index)
            membership.peers.invalidate()
        }
        if !request.appended.isEmpty, log.window.last < request.appended.lowerBound {
            // A follower's entries come with the message; a leader's are in the in-memory log already.
            for entry in entries where request.appended.contains(entry.index) {
                appendToWindow(entry)
            }
        }
        assert(
            request.appended.isEmpty
                || log.window.entry(at: core.log.lastIndex)?.term == core.log.lastTerm,
            "the entries to write must be those that the core has appended")
        log.write(request)
    }

    mutating func readLog(
        from index: LogIndex, through last: LogIndex, for purpose: ReplicaLogRead.Purpose
    ) {
        let job = log.map.readJob(
            from: index, through: last, maximumBytes: options.core.appendBytes)
        guard let job else {
            preconditionFailure("entry \(index) is neither in memory nor on disk")
        }
        output.readerJobs.append(.read(ReplicaLogRead(purpose: purpose, job: job)))
    }

    /// Deletes the log segments through an index, after all log reads that were requested before.
    mutating func compactLog(through index: LogIndex, at now: Moment) {
        guard let cut = log.map.firstNeeded(after: index),
            case .term(let term) = core.log.term(at: cut.last)
        else { return }
        assert(cut.last <= snapshotIndex, "a snapshot must cover the compacted entries")
        step(.compacted(LogEnd(term: term, index: cut.last)), at: now)
        if shipper.isRetaining {
            output.readerJobs.append(
                .retainSegments(
                    RetainedSegment.all(before: cut.segment, in: log.map, shipper.decisions)))
        }
        shipper.decisions.remove(through: cut.last)
        output.readerJobs.append(log.removeSegments(before: cut.segment))
    }
}
