// SPDX-License-Identifier: Apache-2.0

// What the core wants done, and how it gets done.
extension Replica {
    /// What comes with an event and is no business of the core's, but of what it wants done about it.
    enum Attachment {
        case none
        /// What the leader's clock shows, by its message.
        case clock(ClusterTime?)
        /// Entries that have just arrived, or were read back for a follower.
        case entries([LogEntry])

        /// What a message brings.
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
        // Performing an effect may step the core again.
        var taken: [Effect] = effects.drain()
        for effect in taken { perform(effect, with: attachment, at: now) }
        taken.removeAll(keepingCapacity: true)
        effects.list = taken
    }

    private mutating func perform(
        _ effect: Effect, with attachment: Attachment, at now: Moment
    ) {
        switch effect {
        case .send(let message, let peer):
            send(.message(message), to: peer, at: now)
            if case .heartbeat = message { sayAdmitted(to: peer, at: now) }
        case .release(let promise, let peer): send(.promise(promise), to: peer, at: now)
        case .sendEntries(let header, let last, let peer):
            sendEntries(header, through: last, of: attachment.entries, to: peer, at: now)
        case .fetch(let index, let peer): fetch(from: index, for: peer)
        case .sendSnapshot(let peer): sendSnapshot(to: peer, at: now)
        case .persist(let request): persist(request, bringing: attachment.entries)
        case .startTerm(let term, let index):
            // A new leadership: what earlier ones admitted says nothing about this one.
            admissions.reset()
            timekeeper.lead(core, options, at: now, events: &output.clockEvents)
            versions.resetSurvey()
            announcer.expedite(index)
            appendToWindow(
                LogEntry(
                    startOf: term, group: group, index: index, time: timekeeper.stamp(at: now),
                    secret: secret))
        case .commit(let index):
            if index > core.durability.durableIndex { disks.committedWithoutSync() }
            for (peer, awaited) in admissions.committed(through: index)
            where !core.commitsByItself(peer, through: awaited) {
                step(.announceCommit(to: peer), at: now)
            }
            let isLast: Bool = core.role == .leader && index == core.log.lastIndex
            if announcer.committed(through: index, isLast: isLast, at: now.monotonic) {
                announceCommit(at: now)
            }
        case .readable(let id, let index):
            if horizon?.confirmed(id, at: index) == true {
                output.containment.append(.horizon(index))
            }
            reads.confirmed(id, at: index, clock: leaderTime(attachment.clock, at: now))
        case .readRefused(let id): reads.refused(id)
        case .readsLost: reads.lost()
        case .roleChanged(let state):
            if state.role != .leader {
                admissions.reset()
                versions.resetSurvey()
                snapshots.sender.stepDown()
                membership.coordinator.stepDown()
                timekeeper.stepDown(at: now.monotonic)
            }
            output.roleChanges.append(state)
        }
    }

    /// Sends the commit index to all followers.
    mutating func announceCommit(at now: Moment) {
        for peer in core.leadership?.progress.map(\.member) ?? [] {
            step(.announceCommit(to: peer), at: now)
        }
    }

    /// - Parameter fetched: Entries that were read back for the follower, if they are no longer in memory.
    private mutating func sendEntries(
        _ header: AppendHeader, through last: LogIndex, of fetched: [LogEntry], to peer: MemberID,
        at now: Moment
    ) {
        let frame = frameHeader(at: now)
        if let twin = lastAppend, twin.append == header, twin.last == last, twin.header == frame {
            output.frames.append(
                Frame(peer: peer, channel: .bulk, head: twin.head, tail: twin.tail))
            return
        }
        let range = header.previous.index.next..<last.next
        let isInMemory = range.lowerBound >= log.window.first || range.isEmpty
        let (head, tail) = WireMessage.encodedEntries(
            header, isInMemory ? log.window.entries(range) : fetched[...], frame)
        if tail.count > 1 << 19 { health.sending(byteCount: tail.count, at: now.monotonic) }
        lastAppend = EncodedAppend(
            append: header, last: last, header: frame, head: head, tail: tail)
        output.frames.append(Frame(peer: peer, channel: .bulk, head: head, tail: tail))
    }

    mutating func appendToWindow(_ entry: LogEntry) {
        log.append(entry)
        if entry.kind == .configuration { membership.peers.invalidate() }
        if entry.kind == .termStart { membership.peers.repeatUpdate() }
        if disks.isFull {
            disks.logBudget.usedBytes += LogBudget.cost(ofEntries: 1, byteCount: entry.bytes.count)
        }
        if entry.kind == .tick {
            containment.gate.decisions.note(entry)
            shipper.decisions.note(entry)
            gating = containment.summary
        }
        announcer.entryAppended()
        snapshots.local.noteAppended(byteCount: entry.bytes.count)
        timekeeper.appended(entry)
    }
}

// The log's way to disk and back.
extension Replica {
    private mutating func persist(_ request: PersistRequest, bringing entries: [LogEntry]) {
        if let index = request.truncateFrom {
            if let job = log.truncate(from: index, commit: core.commitIndex) {
                output.logJobs.append(job)
            }
            containment.gate.decisions.truncate(from: index)
            shipper.decisions.truncate(from: index)
            membership.peers.invalidate()
            if let next = containment.scan?.next { containment.scan?.next = min(next, index) }
        }
        if !request.appended.isEmpty, log.window.last < request.appended.lowerBound {
            // A follower's entries come with the message; a leader's are in the window already.
            for entry in entries where request.appended.contains(entry.index) {
                appendToWindow(entry)
            }
        }
        log.write(request)
    }

    /// Log jobs became durable.
    package mutating func logJobsDone(_ done: LogJobsDone, at now: Moment) {
        log.finish(done)
        disks.synced()
        step(.persisted(through: done.through), at: now)
        for (peer, awaited) in admissions.uncommitted {
            step(.announceSync(to: peer, through: awaited), at: now)
        }
        evict(at: now)
    }

    /// Keeps memory bounded: durable entries beyond the window's size are given up, oldest first.
    private mutating func evict(at now: Moment) {
        let evictable = min(core.durability.durableIndex, core.commitIndex)
        guard let last = log.evict(through: evictable, keeping: options.windowBytes) else {
            return
        }
        step(.evicted(through: last), at: now)
    }

    private mutating func fetch(from index: LogIndex, for peer: MemberID) {
        readLog(
            from: index, through: min(log.window.first.previous, core.log.lastIndex),
            for: .follower(peer))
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

    /// Entries were read back.
    /// - Parameter entries: Contiguous from the job's first entry on; at least one.
    package mutating func logReadDone(
        _ read: ReplicaLogRead, _ entries: [LogEntry], at now: Moment
    ) {
        // What was read may have been truncated and replaced meanwhile, or while it was read.
        let current = Array(
            entries.enumerated().prefix { offset, entry in
                entry.index == read.job.from + offset
                    && core.log.term(at: entry.index) == .term(entry.term)
            }.map(\.element))
        switch read.purpose {
        case .apply:
            applyQueue.finishRead(from: read.job.from, current, commit: core.commitIndex)
        case .halt: reportHeld(current)
        case .follower(let peer):
            let last = current.last?.index ?? read.job.from.previous
            let byteCount = current.reduce(0) { $0 + $1.bytes.count }
            step(
                .fetched(peer, from: read.job.from, through: last, byteCount: byteCount),
                with: .entries(current), at: now)
        }
    }
}

// Applying.
extension Replica {
    /// Hands out the next committed entries to be applied, in order.
    /// - Parameter maximumBytes: Roughly how much; one entry at least, if one is at hand.
    package mutating func takeCommitted(maximumBytes: Int) -> [LogEntry] {
        let (entries, obstacle): ([LogEntry], ApplyQueue.Obstacle?) = applyQueue.take(
            from: log.window, commit: core.commitIndex, gate: gating.limit,
            maximumBytes: maximumBytes)
        switch obstacle {
        case .evicted(let index):
            readLog(
                from: index, through: min(core.commitIndex, log.window.first.previous), for: .apply)
        case .held(let entry):
            containment.gate.heldEntry = entry
            gating = containment.summary
        case nil: break
        }
        return entries
    }

    /// Whether ``takeCommitted(maximumBytes:)`` would bring the state machine on: by what is at hand, or by asking
    /// for what has to be read back.
    @inline(__always)
    package var hasCommitted: Bool {
        applyQueue.hasEntries(through: min(core.commitIndex, gating.limit))
    }

    /// Whether committed entries are on their way through the state machine: what became of a command may be known soon.
    @inline(__always)
    var isApplying: Bool { applyQueue.hasDispatched || hasCommitted }

    /// An entry was applied.
    /// - Parameters:
    ///   - own: The last of this life's own commands in it, if any.
    ///   - deadline: When the state machine wants to be woken now.
    /// - Returns: The machine version that is in force now.
    @discardableResult
    package mutating func applied(
        _ entry: LogEntry, own: UInt64?, deadline: ClusterTime?, at now: Moment
    ) -> MachineVersion {
        applyQueue.finish(entry, machineDeadline: deadline)
        snapshots.local.noteApplied(byteCount: entry.bytes.count)
        if entry.kind == .versions { versions.applied(entry) }
        if entry.kind == .configuration { noteRemoval(through: entry.index) }
        if let own { outbox.applied(through: own) }
        outbox.applied(term: entry.term)
        return versions.active.machine
    }
}
