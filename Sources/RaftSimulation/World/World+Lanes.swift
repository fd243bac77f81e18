// SPDX-License-Identifier: Apache-2.0

internal import Raft

// The threads beside a member's loop, in virtual time: a job is done when its time is over, or not at all,
// or half, if the member goes down before that.
extension World {
    var logOptions: WriteAheadLog.Options { Self.logOptions(profile) }

    static func logOptions(_ profile: SimulationProfile) -> WriteAheadLog.Options {
        var options = WriteAheadLog.Options()
        options.segmentBytes = profile.member.segmentBytes
        options.firstSegmentBytes = min(profile.member.segmentBytes, 16 << 10)
        options.windowBytes = profile.options.windowBytes
        options.placementInterval = profile.member.placementInterval
        return options
    }

    /// Queues a job for a member's log lane.
    func submit(_ job: LogWriter.Job, to member: SimulatedMember) {
        member.logWaiting.append(job)
        if member.logTaken.isEmpty { takeLogJobs(member) }
    }

    private func takeLogJobs(_ member: SimulatedMember) {
        swap(&member.logTaken, &member.logWaiting)
        var delay = pace.sync.draw(&member.random)
        for job in member.logTaken {
            if case .recover = job { delay = pace.recovery.draw(&member.random) }
        }
        delay = slowed(delay, member)
        let time = max(now, member.stalledUntil) + delay
        crashWhileWriting(member, before: time)
        planLogDone(member, at: time)
        recorder?.writes(member, at: now)
    }

    /// What the log lane has taken is done then, and no more when it would have been done before.
    func planLogDone(_ member: SimulatedMember, at time: MonotonicTime) {
        member.logDoneTime = time
        heap.push(.logDone(member: member.position, life: member.life), at: time)
    }

    func logLaneDone(_ member: SimulatedMember) {
        guard member.logDoneTime == now else { return }
        guard now >= member.stalledUntil else {
            return planLogDone(member, at: member.stalledUntil + Interval(nanoseconds: 1))
        }
        member.logDoneTime = nil
        events += 1
        let done = performLogJobs(of: member)
        if crashBetweenOperations(member) { return }
        recorder?.wrote(member, done, at: now)
        member.logTaken.removeAll(keepingCapacity: true)
        for result in done {
            switch result {
            case .performed(let jobs):
                logs.synced(through: jobs.through, by: member.position)
                trace.add(.logDone, member.id, at: now, jobs.through)
            case .recovered(let recovered): audit(recovered, member)
            case .loaded(let founding, _):
                trace.add(
                    .loaded, member.id, at: now, founding.map { $0.isEstablished ? 2 : 1 } ?? 0)
            case .needsRoom:
                // A start keeps but one snapshot then.
                if !member.takesPart { member.ownSnapshots = min(member.ownSnapshots, 1) }
            case .stored, .needsSpare, .foundRoom, .failed: break
            }
            input(.log(result), to: member)
        }
        if !member.logWaiting.isEmpty { takeLogJobs(member) }
        closeIfLanesAreDone(member)
    }

    /// A member's lanes end: the reader lane when it has done what it is at, then the log lane when it has done
    /// everything and marked the log's end.
    func close(_ member: SimulatedMember) {
        member.isClosing = true
        member.values.jobs.removeAll()
        submit(.mark, to: member)
    }

    private func closeIfLanesAreDone(_ member: SimulatedMember) {
        guard member.isClosing, member.logTaken.isEmpty, member.readerDoneTime == nil else {
            return
        }
        member.logWriter?.close()
        member.process.closed(because: member.logWriter?.failure)
        _ = carryOut(member, member.moment(now))
    }

    /// Does what the log lane has taken.
    func performLogJobs(of member: SimulatedMember) -> [LogWriter.Done] {
        var done: [LogWriter.Done] = []
        member.logWriter?.run(member.logTaken) { done.append($0) }
        return done
    }

    /// Has the log of a member judged that has just recovered it.
    ///
    /// Now and then it is all read again, by way of the map that later reads rely on; else what recovery
    /// itself has read is taken for the end of it.
    private func audit(_ recovered: RecoveredLog, _ member: SimulatedMember) {
        guard case .recovering(let founding) = member.process.phase else { return }
        // The judge's own reading must find nothing in the way.
        let failures = member.disk.state.failures
        member.disk.state.failures.removeAll()
        defer { member.disk.state.failures = failures }
        var entries: [LogEntry] = []
        let base = recovered.terms.base.index
        let known = recovered.boot % 4 == 0 ? [] : recovered.tail
        let last = LogIndex(recovered.lastIndex.rawValue - UInt64(known.count))
        while base + entries.count < last {
            let next = base + entries.count + 1
            guard
                let job = recovered.map.readJob(
                    from: next, through: last, maximumBytes: 1 << 20),
                let read = try? WriteAheadLog.read(
                    job, in: member.disk, identity: founding.identity),
                !read.isEmpty
            else { break }
            entries += read
        }
        if base + entries.count == last { entries += known }
        let (kept, count) = logs.recovered(recovered, entries: entries, by: member.position)
        if kept < count {
            mark(.tailLost)
            recorder?.note(.tailLost, member.id, "\(count - kept) entries lost", at: now)
        }
        if kept > 0 { mark(.tailKept) }
        if let state = recovered.state {
            mark(.startedFromSnapshot)
            member.rules.snapshots.trusted(state.snapshot, in: SnapshotFiles(disk: member.disk))
            if recovered.terms.base == state.snapshot.last { member.ownSnapshots = 0 }
        }
        if profile.valueFiles.isEnabled { manifests.checkFiles(of: member) }
        if recovered.isWhole { noteWhole(member) }
        trace.add(
            .recovered, member.id, at: now, recovered.lastIndex.rawValue,
            recovered.hardState.term.rawValue, recovered.boot)
    }

    // MARK: The reader lane

    /// Queues a job for a member's reader lane.
    func submit(_ job: LogReader.Job, to member: SimulatedMember) {
        if case .snapshot(let job) = job {
            member.rules.snapshots.submitted(job)
            if areClientsAtWork, !isSettling,
                let fault = maintenance?.fault(during: job, on: member.id)
            {
                plan([fault])
            }
        }
        member.readerJobs.append(job)
        if member.readerJobs.count == 1 { beginReaderJob(member) }
    }

    private func beginReaderJob(_ member: SimulatedMember) {
        // What is queued when the member closes is dropped.
        guard !member.isClosing, let job = member.readerJobs.first else { return }
        if case .read = job, member.random.next(below: 2) == 0 {
            member.readAhead = member.reader?.run(job)
        }
        var delay = slowed(pace.read.draw(&member.random), member)
        if case .read(let read) = job, let time = fallWhileReading(read, member) { delay = time }
        planReaderDone(member, at: max(now, member.stalledUntil) + delay)
        recorder?.reads(job, member, at: now)
    }

    /// What the reader lane is at is done then, and no more when it would have been done before.
    func planReaderDone(_ member: SimulatedMember, at time: MonotonicTime) {
        member.readerDoneTime = time
        heap.push(.readerDone(member: member.position, life: member.life), at: time)
    }

    func readerLaneDone(_ member: SimulatedMember) {
        guard member.readerDoneTime == now else { return }
        guard now >= member.stalledUntil else {
            return planReaderDone(member, at: member.stalledUntil + Interval(nanoseconds: 1))
        }
        member.readerDoneTime = nil
        guard let job = member.readerJobs.popFirst() else { return }
        events += 1
        recorder?.hasRead(member, at: now)
        let ahead = member.readAhead
        if let done = ahead ?? runChecked(job, on: member) {
            note(done, of: member)
            input(.read(done), to: member)
        }
        member.readAhead = nil
        beginReaderJob(member)
        closeIfLanesAreDone(member)
    }

    private func note(_ done: LogReader.Done, of member: SimulatedMember) {
        switch done {
        case .read(let read, _):
            trace.add(.logRead, member.id, at: now)
            switch read.purpose {
            case .halt: break
            case .apply: mark(.fetchedToApply)
            case .follower: mark(.fetchedForFollower)
            }
        case .preparedPartOfSegment: break
        case .preparedSegment: mark(.spareMade)
        case .snapshotRead(let snapshot, let offset, _, _):
            if offset > 0 { mark(.snapshotSentInParts) }
            if offset == 0, snapshot.manifestBytes != nil { mark(.manifestSent) }
        case .keptOnly(_, let error):
            guard error == nil else { break }
            mark(.keptOneSnapshot)
            member.ownSnapshots = min(member.ownSnapshots, 1)
        case .failedToPrepareSegment, .removedSegments, .cameToRest, .digested, .snapshotAppended,
            .snapshotFinished, .snapshotFailed, .stateNotEncoded, .snapshotLent, .snapshotDamaged,
            .snapshotReceived,
            .snapshotNotReceived, .snapshotAdopted, .snapshotCorrupt, .failed:
            break
        }
    }
}
