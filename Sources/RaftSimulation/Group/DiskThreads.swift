// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Runs the members' log and reader threads. A disk job takes effect at the end of its simulated duration, or in part
/// if the member dies earlier.
final class DiskThreads: GroupPart {
    /// Queues a job for a member's log thread.
    func submit(_ job: LogWriter.Job, to member: SimulatedMember) {
        member.logWaiting.append(job)
        if member.logTaken.isEmpty { takeLogJobs(member) }
    }

    private func takeLogJobs(_ member: SimulatedMember) {
        swap(&member.logTaken, &member.logWaiting)
        var delay = world.pace.sync.draw(&member.random)
        for job in member.logTaken {
            if case .recover = job { delay = world.pace.recovery.draw(&member.random) }
        }
        delay = group.troubles.slowed(delay, member)
        let time = max(now, member.host.stalledUntil) + delay
        group.troubles.crashWhileWriting(member, before: time)
        planLogDone(member, at: time)
        recorder?.writes(member, at: now)
    }

    /// Schedules the completion of the log thread's current batch. This replaces any earlier schedule.
    func planLogDone(_ member: SimulatedMember, at time: MonotonicTime) {
        member.logDoneTime = time
        group.schedule(.logDone(member: member.position, life: member.life), at: time)
    }

    func logThreadDone(_ member: SimulatedMember) {
        guard member.logDoneTime == now else { return }
        guard now >= member.host.stalledUntil else {
            return planLogDone(member, at: member.host.stalledUntil + Interval(nanoseconds: 1))
        }
        member.logDoneTime = nil
        scheduler.events += 1
        let done = performLogJobs(of: member)
        if group.troubles.crashBetweenOperations(member) { return }
        recorder?.wrote(member, done, at: now)
        member.logTaken.removeAll(keepingCapacity: true)
        for result in done {
            switch result {
            case .performed(let jobs):
                group.checks.logs.synced(through: jobs.through, by: member.position)
                trace.add(.logDone, member.id, at: now, jobs.through)
            case .recovered(let recovered): group.checks.audit(recovered, member)
            case .loaded(let founding, _):
                group.databases?.checker.loaded(by: member)
                trace.add(
                    .loaded, member.id, at: now, founding.map { $0.isEstablished ? 2 : 1 } ?? 0)
            case .needsRoom:
                // A member that finds its disk full during startup keeps only one snapshot. It can then no longer be
                // expected to survive damage to that snapshot.
                if !member.isParticipating { member.ownSnapshots = min(member.ownSnapshots, 1) }
            case .stored, .needsSpare, .foundRoom, .knows, .checked, .recordedPromise, .failed:
                break
            }
            group.loops.input(.log(result), to: member)
        }
        if !member.logWaiting.isEmpty { takeLogJobs(member) }
        closeIfThreadsAreDone(member)
    }

    /// Shuts down a member's disk threads.
    ///
    /// The reader thread finishes only its current job. The log thread finishes all jobs, and
    /// writes the sync watermark.
    func close(_ member: SimulatedMember) {
        member.isClosing = true
        member.values.jobs.removeAll()
        submit(.mark, to: member)
    }

    private func closeIfThreadsAreDone(_ member: SimulatedMember) {
        guard member.isClosing, member.logTaken.isEmpty, member.readerDoneTime == nil else {
            return
        }
        member.logWriter?.close()
        member.process.closed(because: member.logWriter?.failure)
        _ = group.actions.carryOut(member, member.moment(now))
    }

    /// Runs the log thread's current batch of jobs against the disk.
    func performLogJobs(of member: SimulatedMember) -> [LogWriter.Done] {
        var done: [LogWriter.Done] = []
        member.logWriter?.run(member.logTaken) { done.append($0) }
        return done
    }

    /// Queues a job for a member's reader thread.
    func submit(_ job: LogReader.Job, to member: SimulatedMember) {
        if case .snapshot(let job) = job {
            member.rules.snapshots.submitted(job)
            if case .adopt = job { group.snapshots.retention.noteInstall(on: member) }
            if group.clients.haveStarted, !world.isSettling,
                let fault = group.maintenance?.fault(during: job, on: member.host.id)
            {
                world.primary.faults.plan([fault])
            }
        }
        member.readerJobs.append(job)
        if member.readerJobs.count == 1 { beginReaderJob(member) }
    }

    private func beginReaderJob(_ member: SimulatedMember) {
        // A member that is closing drops its queued jobs.
        guard !member.isClosing, let job = member.readerJobs.first else { return }
        if case .read = job, member.random.next(below: 2) == 0 {
            member.readAhead = member.reader?.run(job)
        }
        var delay = group.troubles.slowed(world.pace.read.draw(&member.random), member)
        if case .read(let read) = job, let time = group.troubles.fallWhileReading(read, member) {
            delay = time
        }
        planReaderDone(member, at: max(now, member.host.stalledUntil) + delay)
        recorder?.reads(job, member, at: now)
    }

    /// Schedules the completion of the reader thread's current job. This replaces any earlier schedule.
    func planReaderDone(_ member: SimulatedMember, at time: MonotonicTime) {
        member.readerDoneTime = time
        group.schedule(.readerDone(member: member.position, life: member.life), at: time)
    }

    func readerThreadDone(_ member: SimulatedMember) {
        guard member.readerDoneTime == now else { return }
        guard now >= member.host.stalledUntil else {
            return planReaderDone(member, at: member.host.stalledUntil + Interval(nanoseconds: 1))
        }
        member.readerDoneTime = nil
        guard let job = member.readerJobs.popFirst() else { return }
        scheduler.events += 1
        recorder?.hasRead(member, at: now)
        let ahead = member.readAhead
        if let done = ahead ?? group.snapshots.runChecked(job, on: member) {
            note(done, of: member)
            group.loops.input(.read(done), to: member)
        }
        member.readAhead = nil
        beginReaderJob(member)
        closeIfThreadsAreDone(member)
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
        case .difference(.encoded(let delta, _)):
            if delta.copiesFromBasis { mark(.snapshotDeltaSent) }
        case .keptOnly(_, let error):
            guard error == nil else { break }
            mark(.keptOneSnapshot)
            member.ownSnapshots = min(member.ownSnapshots, 1)
        case .foundSnapshot(let index, _):
            guard index != nil else { break }
            mark(.valueRebuiltFromLog)
            member.ownSnapshots = min(member.ownSnapshots, 1)
        case .failedToPrepareSegment, .removedSegments, .cameToRest, .digested, .snapshotAppended,
            .snapshotFinished, .snapshotFailed, .stateNotEncoded, .snapshotLent, .snapshotDamaged,
            .snapshotReceived,
            .snapshotNotReceived, .snapshotAdopted, .snapshotCorrupt, .failed, .scrubbed,
            .postponed, .keptOlder, .difference, .entriesLent, .retentionReviewed:
            break
        }
    }
}
