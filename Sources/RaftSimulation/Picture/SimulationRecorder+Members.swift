// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Recording the members' roles, log positions and disk jobs.
extension SimulationRecorder {
    /// Records any change in a member's state and log positions after an event.
    func see(_ member: SimulatedMember, at now: MonotonicTime) {
        let time = since(now)
        seeState(of: member, at: time)
        seeProgress(of: member, at: time)
    }

    /// Records that a member's process has started, which ends the open-ended faults that affect only that member.
    func starts(_ member: SimulatedMember, at now: MonotonicTime) {
        note(.start, member.id, "starts", at: now)
        endFaults(at: now) { $0.end == nil && $0.members == [member.id] }
    }

    /// Records that a member's process has ended, which also cuts off its disk jobs in progress.
    func goesDown(_ member: SimulatedMember, _ why: String, at now: MonotonicTime) {
        note(.crash, member.id, why, at: now)
        end(&openWrites[member.position], .cutOff, now)
        end(&openReads[member.position], .cutOff, now)
    }

    private func seeState(of member: SimulatedMember, at time: Interval) {
        let state = state(of: member)
        let isServing = member.isServing
        let term = isServing ? member.standing?.term : nil
        let leader = isServing ? member.standing?.leader : nil
        if let number = openStates[member.position], let open = states[number] {
            if open.state == state, open.term == term, open.leader == leader { return }
            states.update(number) { $0.end = time }
        }
        openStates[member.position] = states.next
        states.append(
            Recording.StateSpan(
                member: member.id, state: state, term: term, leader: leader, begin: time,
                end: time))
    }

    private func state(of member: SimulatedMember) -> Recording.State {
        switch member.state {
        case .down: return .down
        case .ended: return .ended
        case .running: break
        }
        switch member.process.phase {
        case .loading: return .starting
        case .bootstrapping: return .founding
        case .recovering, .repairing: return .recovering
        case .closing, .ended: return .down
        case .serving, .draining:
            switch member.standing?.role {
            case nil: return .recovering
            case .follower: return .follower
            case .preCandidate: return .preCandidate
            case .candidate: return .candidate
            case .leader: return .leader
            }
        }
    }

    private func seeProgress(of member: SimulatedMember, at time: Interval) {
        // Read each field separately: unwrapping the optional replica would copy all of it.
        guard member.isServing, let last = member.replica?.core.log.lastIndex,
            let durable = member.replica?.core.durability.durableIndex,
            let commit = member.replica?.core.commitIndex,
            let applied = member.replica?.glance().applied
        else {
            lastProgress[member.position] = nil
            return
        }
        if let known = lastProgress[member.position], known.last == last,
            known.durable == durable, known.commit == commit, known.applied == applied
        {
            return
        }
        let sample = Recording.Progress(
            member: member.id, time: time, last: last, durable: durable, commit: commit,
            applied: applied)
        lastProgress[member.position] = sample
        progress.append(sample)
    }

    // MARK: Disks

    /// Records that the log thread has started a batch of jobs.
    func writes(_ member: SimulatedMember, at now: MonotonicTime) {
        openWrites[member.position] = diskJobs.next
        begin(member, isRead: false, text(of: member.logTaken, member.position), now)
    }

    /// Records that the log thread has finished its batch of jobs, or has failed.
    func wrote(
        _ member: SimulatedMember, _ done: [LogWriter.Done], at now: MonotonicTime
    ) {
        var outcome = Recording.DiskJob.Outcome.done
        for result in done {
            if case .failed(let error) = result { outcome = .failed(error.message) }
        }
        end(&openWrites[member.position], outcome, now)
    }

    /// Records that the reader thread has started a job.
    func reads(_ job: LogReader.Job, _ member: SimulatedMember, at now: MonotonicTime) {
        openReads[member.position] = diskJobs.next
        begin(member, isRead: true, job.words, now)
    }

    /// Records that the reader thread has finished its job.
    func hasRead(_ member: SimulatedMember, at now: MonotonicTime) {
        end(&openReads[member.position], .done, now)
    }

    private func begin(
        _ member: SimulatedMember, isRead: Bool, _ text: String, _ now: MonotonicTime
    ) {
        diskJobs.append(
            Recording.DiskJob(
                member: member.id, isRead: isRead, text: text, begin: since(now), end: nil,
                outcome: .waiting))
    }

    /// Ends a thread's open disk job, if it has one.
    private func end(_ open: inout Int?, _ outcome: Recording.DiskJob.Outcome, _ now: MonotonicTime)
    {
        guard let number = open.take() else { return }
        let time = since(now)
        diskJobs.update(number) {
            $0.end = time
            $0.outcome = outcome
        }
    }

    private func text(of jobs: [LogWriter.Job], _ member: Int) -> String {
        var parts: [String] = []
        var entries: (first: LogIndex, last: LogIndex)?
        var hardState: HardState?
        for job in jobs {
            switch job {
            case .load: parts.append("load")
            case .recover: parts.append("recover")
            case .store: parts.append("store identity")
            case .mark: parts.append("write sync watermark")
            case .recordPromise: parts.append("record lease promise")
            case .spare, .tryAgain, .check: break
            case .perform(let job):
                hardState = job.hardState
                if let index = job.truncateFrom { parts.append("truncate from \(index)") }
                guard let first = job.entries.first?.index, let last = job.entries.last?.index
                else { continue }
                entries = (entries?.first ?? first, last)
            }
        }
        if let entries { parts.append("sync \(entries.first)..\(entries.last)") }
        if let hardState, hardState != hardStates[member] {
            hardStates[member] = hardState
            let vote = hardState.vote.map { ", vote for \($0)" } ?? ""
            parts.append("term \(hardState.term)\(vote)")
        }
        return parts.isEmpty ? "sync" : parts.joined(separator: ", ")
    }
}
