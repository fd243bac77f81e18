// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// Performs the member's actions, applies entries, serves reads and takes snapshots.
extension NodeLane where Machine: ~Copyable {
    /// Performs all of the member's pending actions and output.
    func carryOut(at now: Moment) {
        repeat {
            while let action = member.nextAction() { perform(action, at: now) }
            if member.hasOutput(), let output = member.takeOutput(at: now) { carryOut(output) }
        } while member.hasActions
    }

    private func perform(_ action: Member.Action, at now: Moment) {
        switch action {
        case .startTransport(let introduction, let peers): startTransport(introduction, peers)
        case .introduce(let introduction): transport.introduce(as: introduction)
        case .connect(let peers): connect(to: peers)
        case .advertise(let address): addressed?.advertise(address)
        case .stopTransport: transport.stop()
        case .send(let frame): transport.send([frame])
        case .refuse(let frame, let why): transport.refuse(frame, because: why)
        case .write(let job): submit(job)
        case .read(let job): submit(job)
        case .openReader(let identity):
            disk.startReader(as: identity, retention: member.configuration.logRetentionBudget) {
                self.report(.reader($0))
            }
        case .begin(let origin, let state):
            if let cluster = member.replica?.identity.cluster {
                member.replica?.health.lostEntry = lostEntryMarker.index(in: cluster)
            }
            begin(origin, state)
        case .discardState: discardState()
        case .rest(let state): rest(on: state)
        case .tell(let event): observe(event)
        case .report(let health):
            if let cluster = member.replica?.identity.cluster {
                try? lostEntryMarker.record(member.replica?.health.lostEntry, in: cluster)
            }
            logFeed.publish(changesTo: health)
            healthObserver.withLock { $0 }?(health)
        case .correctClock:
            if !hasRetryRecords {
                member.replica?.correctClock(sparingTimers: true, at: now)
            }
        case .carryOut(let output): carryOut(output)
        case .close: close(at: now)
        case .end(let error): ended(error)
        }
    }

    @inline(never)
    private func connect(to peers: [Peer]) {
        guard let addressed else { return transport.connect(to: peers) }
        addressed.connect(to: peers, version: member.addressVersion)
    }

    private func startTransport(_ introduction: Introduction, _ peers: [Peer]) {
        (transport as? any DirectTransport)?.deliverOnSendingThread()
        do throws(RaftError) {
            try transport.start(as: introduction, peers: peers) { events in
                if self.inbox.add(events) { self.wake() }
            }
        } catch {
            member.couldNotStartTransport(error)
        }
    }

    private func submit(_ job: LogWriter.Job) {
        guard !disk.submit(job) else { return }
        member.fail(
            RaftError(.inputOutput, "65,536 log writes are waiting for the disk; check the disk"))
    }

    private func submit(_ job: LogReader.Job) {
        guard !disk.submit(job) else { return }
        member.fail(
            RaftError(.inputOutput, "too many log reads are waiting for the disk; check the disk"))
    }

    private func carryOut(_ output: ReplicaOutput) {
        if !output.containment.isEmpty { containment.perform(output.containment, log: logFeed) }
        timer?.heartbeats.note(output)
        // Send before writing locally, because the path to a follower's disk is longer than to this
        // member's.
        if !output.frames.isEmpty { transport.send(output.frames) }
        for job in output.logJobs {
            submit(.perform(job))
            precedence.asked()
            // Do not preload the entries' cold values while catching up. A crash in the preload
            // cannot be attributed to a command, so it would recur at every start.
            if lifecycle.hasValueFiles, member.isReady { applier.preload(job.entries) }
        }
        for job in output.readerJobs { submit(job) }
        for (sequences, reason) in output.rejected { pending.fail(sequences, .rejected(reason)) }
        for sequences in output.unknown { pending.fail(sequences, .outcomeUnknown) }
        if !output.rejected.isEmpty || !output.unknown.isEmpty { proposalTimes.forget() }
        if let peers = output.peers { connect(to: peers) }
        for (token, result) in output.transfers { transfers.remove(token)?(result) }
        for (token, result) in output.memberships { memberships.remove(token)?(result) }
        for state in output.roleChanges { observe(.roleChanged(state)) }
        for event in output.clockEvents { observe(.clock(event)) }
        if !output.readable.isEmpty || !output.unreadable.isEmpty { finishReads(of: output) }
    }

    @inline(never)
    private func finishReads(of output: ReplicaOutput) {
        for token in output.readable {
            if let reader = readers.waiting.remove(token) { answer(reader, id: token) }
        }
        for (token, reason) in output.unreadable { readers.waiting.remove(token)?.failure(reason) }
    }

    /// Starts a leadership transfer.
    func transfer(
        to successor: MemberID?, _ completion: @escaping TransferCompletion, at now: Moment
    ) {
        do throws(TransferError) {
            try member.transferLeadership(to: successor, for: transfers.nextToken, at: now)
            transfers.add(completion)
        } catch {
            completion(.failure(error))
        }
    }

    /// Starts a membership change.
    func changeMembers(
        _ changes: [MembershipChange], after expected: LogIndex?,
        _ completion: @escaping MembershipCompletion, at now: Moment
    ) {
        do throws(MembershipError) {
            try member.changeMembers(changes, after: expected, for: memberships.nextToken, at: now)
            memberships.add(completion)
        } catch {
            completion(.failure(error))
        }
    }

    /// Serves a read whose consistency is confirmed. Queues it if it is incremental and unfinished,
    /// or if another incremental read is in progress.
    func answer(_ reader: Reader, id: UInt64) {
        if isBlocking { return blocking?.add(reader, id: id) ?? () }
        if !readers.holdsState, reads(reader) { return }
        readers.enqueue(reader)
        member.replica?.holdReads()
    }

    /// Calls a reader with the current state, and returns whether the read is complete.
    private func reads(_ reader: Reader) -> Bool {
        reader.body(applier.machine, ReadContext(appliedIndex: applier.index, now: applier.now))
    }

    /// Continues the current incremental read, and then the reads that are queued behind it.
    /// - Returns: True if a read is still unfinished, so that the state must not change.
    @inline(never)
    func goOnReading() -> Bool {
        while let reader = readers.current {
            guard reads(reader) else { return true }
            _ = readers.dequeue()
        }
        member.replica?.releaseHeldReads()
        return false
    }

    @inline(__always)
    func takeCommitted() -> [LogEntry] {
        let (entries, reads) = member.takeCommitted()
        for read in reads { submit(read) }
        return entries
    }

    /// Applies committed entries until this iteration's time budget is used up.
    /// - Returns: Whether there were entries to apply.
    func applySlice(at now: Moment) -> Bool {
        guard !waitsForValues else { return false }
        if applying.isEmpty {
            guard member.hasBacklog() else { return false }
            applying.append(contentsOf: takeCommitted())
        }
        guard !applying.isEmpty else { return false }
        guard member.isParticipating, let stream = member.replica?.stream else {
            applying.removeAll()
            return false
        }
        let start = SystemClock.monotonicNanoseconds()
        var time = start
        let recorder: CrashRecorder? = containment.recorder
        recorder?.enter()
        defer { recorder?.leave() }
        timer?.begin(at: start)
        defer { timer?.heartbeats.endSlice() }
        repeat {
            do throws(RaftError) {
                try applyNext(awaiting: stream, recorder, at: now)
            } catch {
                applying.removeAll()
                member.couldNotApply(error)
                return true
            }
            time = SystemClock.monotonicNanoseconds()
        } while !applying.isEmpty && time < start + Self.applyingNanoseconds
            && applyingWaits(at: now) == nil && !waitsForValues
        let isHalfway: Bool = applier.isHalfway
        member.replica?.hasApplied(
            for: Interval(nanoseconds: time - start), isHalfway: isHalfway, at: now)
        if isHalfway { member.replica?.holdReads() }
        return true
    }

    var waitsForValues: Bool { lifecycle.hasValueFiles && applier.waitsForValues }

    /// Moves values from memory to disk, compacts the value files, and starts the disk jobs that this needs.
    func serveValues(at now: Moment) -> ValueWork? {
        guard lifecycle.isLoaded else { return nil }
        if waitsForValues { member.replica?.awaitValues(at: moment) }
        let work: ValueWork = applier.serveValues(
            of: &member, isBeingRead: readers.holdsState, at: now)
        // Evicting values leaves memory to free later, even if no entry has been applied.
        if !applier.isHalfway, applier.machine.hasLeftovers {
            lifecycle.mayHaveDeferredFrees = true
        }
        if !work.jobs.isEmpty, !disk.hasValueThreads {
            disk.startValueThreads { self.report(.values($0)) }
        }
        for job in work.jobs { disk.submit(job) }
        if member.hasActions { carryOut(at: now) }
        return work
    }

    /// The time budget for applying entries in one event-loop iteration. It is short, because
    /// heartbeats and other clients wait meanwhile.
    private static var applyingNanoseconds: UInt64 { 2_000_000 }

    @inline(never)
    private func applyNext(awaiting stream: StreamID, _ recorder: CrashRecorder?, at now: Moment)
        throws(RaftError)
    {
        guard let entry = applying.first else { return }
        var precautions: Precautions?
        if !applier.isHalfway {
            recorder?.move(to: CommandPosition(endOf: entry.index))
            precautions = member.replica?.precautions(for: entry.index)
            containment.hidesEntry = precautions?.isUnwatched ?? false
        }
        var hasLeftovers: Bool = true
        let result: Applier<Machine>.Applied? = try applier.applyOrProceed(
            entry, awaiting: stream, precautions, hasLeftovers: &hasLeftovers)
        lifecycle.mayHaveDeferredFrees = hasLeftovers
        guard let result else { return }
        recorder?.reached(entry.index)
        defer { recorder?.move(to: nil) }
        applying.removeFirst(1)
        capturePace.applied(entry.bytes.count, at: now.monotonic)
        if result.wantsSnapshot { member.replica?.machineWantsSnapshot() }
        member.applied(
            entry, own: result.lastSequence, deadline: result.deadline,
            digest: { self.applier.digest(mayTakeLong: $0) }, at: now)
        if let action = entry.standbyAction {
            member.replica?.applied(action, applier.standby, applier.completedCopy, at: now)
        }
        if let recorded = result.recorded { history.append(recorded) }
        if !containment.hidesEntry, let notify = observers.notify { look(notify) }
        if let last = result.lastSequence {
            proposalTimes.ended(through: last, at: now.monotonic)
            pending.finish(result.outputs, at: entry.index)
        }
        if observers.hasStatusRequests { answerStatusRequests(status(at: now)) }
    }

    /// Writes the next part of a snapshot, if one is due or in progress.
    /// - Returns: The time at which to continue, or nil if there is no work until another event
    ///   occurs.
    func capture(at now: Moment) -> MonotonicTime? {
        if lifecycle.readsDisk, reportsStateFailure(at: now) { return nil }
        let need: SnapshotNeed = member.snapshotNeed()
        if need == .nothing, !capturePace.isCapturing { return nil }
        return capture(need, at: now)
    }

    @inline(never)
    private func reportsStateFailure(at now: Moment) -> Bool {
        guard let failure = applier.stateFailure else { return false }
        member.couldNotApply(failure)
        carryOut(at: now)
        return true
    }

    @inline(never)
    private func capture(_ need: SnapshotNeed, at now: Moment) -> MonotonicTime? {
        guard lifecycle.isLoaded else {
            capturePace.stop()
            return nil
        }
        var end = monotonicTime
        if need == .part {
            let isUrgent = applier.machine.isCaptureUrgent || member.isLowOnSpace
            switch capturePace.step(
                at: end, idle: idleTime, isUrgent: isUrgent, freesFiles: applier.hasFilesToFree)
            {
            case .rest(let until): return until
            case .work(let slice): end = end + slice
            }
        }
        var written = 0
        let part = applier.capture(need) { byteCount in
            written = byteCount
            return byteCount >= Self.capturedBytes || monotonicTime >= end
        }
        lifecycle.mayHaveDeferredFrees = true
        guard let part else {
            if need == .nothing { capturePace.stop() }
            return nil
        }
        capturePace.wrote(
            written, isFirst: part.isFirst, part.progress, at: monotonicTime, idle: idleTime)
        member.replica?.addToSnapshot(part)
        if part.progress == .overrun, applier.stateFailure == nil {
            observe(.snapshotGivenUp)
            if capturePace.triesAgain { member.replica?.wantSnapshot() }
        }
        carryOut(at: now)
        return part.progress == .done ? nil : now.monotonic
    }

    /// Returns the latest time until which applying entries waits for a log write or a snapshot, or
    /// nil if it does not wait.
    ///
    /// It never waits for a snapshot in the middle of an entry, because no read can be served
    /// there.
    func applyingWaits(at now: Moment) -> MonotonicTime? {
        if let end = precedence.end { return end }
        guard capturePace.isCapturing, lifecycle.isLoaded, !applier.isHalfway else { return nil }
        return capturePace.holdsCommands(
            at: now.monotonic, isUrgent: applier.machine.isCaptureUrgent)
    }

    private var idleTime: Interval { Interval(nanoseconds: loop.idleNanoseconds) }

    /// The number of bytes after which the event loop ends one part of the snapshot that it is taking.
    private static var capturedBytes: Int { 256 << 10 }

    func answerStatusRequests(_ status: NodeStatus) {
        for body in observers.takeStatusRequests() { body(status) }
    }

    private func close(at now: Moment) {
        noteStatus(at: now)
        containment.recorder = nil
        guard disk.isStarted else { return member.closed(because: nil) }
        guard let blocking else { return stopDisk() }
        // Stop the state machine before the disk threads, so that it closes its files while the
        // data directory is still locked.
        blocking.abandon(because: .stopped)
        // Its thread may be busy for a long time, and no more entries follow.
        for watcher in observers.takeWatchers() { watcher.onStop() }
        history.finish()
        blocking.thread.stop { self.loop.perform { self.stopDisk() } }
    }

    private func stopDisk() {
        disk.stop { [loop] failure in
            loop.perform {
                self.member.closed(because: failure)
                self.carryOut(at: self.moment)
            }
        }
    }
}
