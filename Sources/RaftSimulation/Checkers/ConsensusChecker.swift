// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the checkers' records of a group's logs, time and membership, and checks every member's outputs against them.
final class ConsensusChecker: GroupPart {
    var logs: LogChecker
    var times: TimeChecker
    var memberships: MembershipChecker
    private var joiner: CommandJoiner = CommandJoiner()
    /// True if the group began with a backup. The models of its sessions and idempotency tokens then lack their history.
    private var isRestored: Bool = false

    override init(_ group: SimulatedGroup) {
        let docket: Docket = group.docket
        logs = LogChecker(members: group.ids, founders: group.peers.map(\.id), docket: docket)
        times = TimeChecker(docket: docket)
        memberships = MembershipChecker(initialMembers: group.peers, docket: docket)
        super.init(group)
    }

    func checkRules(
        sending message: WireMessage, to peer: MemberID, _ member: SimulatedMember, _ moment: Moment
    ) {
        if case .message(let message) = message {
            member.rules.sent(message, to: peer, by: member, &logs, at: moment.monotonic)
        } else if case .membership(.dismissal(let index)) = message {
            memberships.dismissed(peer, since: index, by: member.id)
        }
    }

    /// Checks that a member's restored state equals the state of the reference machine at the same index.
    func checkRestored(_ member: SimulatedMember) {
        let (index, _) = machines.applied(member.position)
        let hash = machines.stateHash(member.position)
        // Skip the comparison if part of the restored state could not be read from disk. The member reports that error
        // itself.
        guard machines.stateFailure(member.position) == nil else { return }
        logs.restored(hash, at: index, by: member.position)
    }

    /// Checks that a member reports the start and the end of each disk stall once.
    func checkStallReport(isSilent: Bool, _ member: SimulatedMember) {
        if member.isDiskSilent == isSilent {
            fail(
                "of a disk that hangs its member speaks once, and once when it answers",
                found:
                    "\(member.id) reported twice that its disk \(isSilent ? "stalled" : "recovered")",
                expected: "one report per change")
        }
        member.isDiskSilent = isSilent
    }

    /// Checks the log that a member has just recovered against the checker's record of what it had written.
    ///
    /// On every fourth start, this reads the whole log again through the map of entry positions that later reads rely
    /// on. On the other starts, it reuses the entries at the end of the log that recovery has already read.
    func audit(_ recovered: RecoveredLog, _ member: SimulatedMember) {
        guard case .recovering(let founding) = member.process.phase else { return }
        if logs.lastCommitted == .zero, founding.origin.last != .zero {
            beginWithBackup(of: member, at: founding.origin)
        }
        // Injected disk errors must not hit the checker's own reads.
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
        if profile.valueFiles.isEnabled { group.snapshots.manifests.checkFiles(of: member) }
        if recovered.isWhole { group.losses.noteWhole(member) }
        trace.add(
            .recovered, member.id, at: now, recovered.lastIndex.rawValue,
            recovered.hardState.term.rawValue, recovered.boot)
    }

    private func beginWithBackup(of member: SimulatedMember, at origin: Origin) {
        isRestored = true
        logs.begin(withBackupAt: origin)
        let copy: SimulatedDisk = member.disk.clone()
        copy.kill()
        guard let state = try? group.losses.recover(member, from: copy, inMemory: true)?.state
        else {
            return fail(
                "a backup can be restored", found: "no state on \(member.id)", expected: "a state")
        }
        machines.restoreReference(state.restored)
    }

    /// Checks that a leader stops streaming entries to a follower when its bulk connection is replaced.
    ///
    /// Frames on the old connection may have been lost, so the leader must not assume that any of them arrived.
    func checkConnection(to peer: MemberID, _ channel: Frame.Channel, _ member: SimulatedMember) {
        guard channel == .bulk, member.isServing, let glance = member.replica?.glance(),
            let progress = glance.progress.first(where: { $0.member == peer })
        else { return }
        if progress.mode == .replicate {
            fail(
                "a leader asks anew where the logs part when a connection is made anew",
                found:
                    "\(member.id), leader of term \(glance.hardState.term), continues with entry "
                    + "\(progress.next) for \(peer)",
                expected: "a probe that \(peer) accepts or rejects, before further appends")
        }
    }

    /// Checks the cluster time with which a new leader starts, and the source of that time.
    func checkClockStart(of member: SimulatedMember, in term: Term, _ moment: Moment) {
        guard let clock = member.replica?.currentClusterTime(at: moment) else { return }
        var isSet = false
        switch member.replica?.timekeeper.beginning {
        case .wallClocks?, .log?:
            isSet = true
            mark(.timeSetByWallClocks)
            if !logs.isElectedByIgnorance(member.id, in: term) {
                fail(
                    "wall clocks set the time only where nobody knows it",
                    found: "\(member.id), leader of term \(term), starts at cluster time \(clock)",
                    expected: "the cluster time that one of its voters received from a leader")
            }
        case .others?: mark(.timeTakenFromVoters)
        case .own?, nil: break
        }
        times.elected(member.id, in: term, clock, isSet: isSet, at: now)
    }

    /// Counts the coverage points for a member's clock events.
    func checkClocks(_ output: ReplicaOutput, _ glance: Replica.Glance) {
        if glance.hasReadsAwaitingTime { mark(.readAwaitedTick) }
        for event in output.clockEvents {
            if case .raised = event { mark(.clockAlarmRaised) }
        }
    }

    /// The earliest cluster time on any member that considers itself leader; nil if there is none.
    var timeFloor: TimeFloor? {
        let clocks: [ClusterTime] = members.filter { $0.standing?.role == .leader }.compactMap {
            $0.replica?.currentClusterTime(at: $0.moment(now))
        }
        return clocks.min().map { TimeFloor(term: times.newestTerm, clock: $0) }
    }

    /// Checks that a linearizable read sees nothing that had expired when the call was made.
    ///
    /// If an expiry was due, the member must first have applied an entry that advances the time far enough.
    func checkTime(of call: CallChecker.Call, _ member: SimulatedMember) {
        guard let floor = call.time, floor.term == times.newestTerm,
            let deadline = machines.nextDeadline(member.position), deadline <= floor.clock
        else { return }
        let applied = machines.applied(member.position).time
        guard applied < floor.clock else { return }
        fail(
            "a read sees nothing that had expired when it was made",
            found:
                "member \(member.id) has an expiry due at \(deadline), but its applied time is \(applied)",
            expected: "\(floor.clock), the leader's time when the read started")
    }

    /// The largest errors of cluster time so far, plus a margin for the error between two readings.
    var timeBounds: TimeBounds {
        func interval(_ nanoseconds: Int) -> Interval {
            Interval(nanoseconds: UInt64(nanoseconds) + 20_000_000)
        }
        return TimeBounds(early: interval(times.gain), late: interval(times.delay))
    }

    func judge(
        _ output: ReplicaOutput, _ member: SimulatedMember, _ moment: Moment
    ) -> Replica.Glance? {
        guard let glance = member.replica?.glance() else { return nil }
        let (hardState, role) = (glance.hardState, glance.role)
        let leads = role == .leader && member.ledTerm == hardState.term
        if logs.sees(glance, of: member.position, leads: leads) {
            mark(.truncated)
            recorder?.note(.truncation, member.id, "discards conflicting entries", at: now)
        }
        for job in output.logJobs { logs.submitted(job, by: member.position) }
        // Collect every term in which the member has led during this iteration, because it may have been elected,
        // committed entries and stepped down within a single one.
        var terms = member.ledTerm.map { [$0] } ?? []
        for state in output.roleChanges {
            trace.add(
                .role, member.id, at: now, UInt64(state.role.rawValue), state.term.rawValue,
                UInt64(state.leader?.rawValue ?? 0))
            guard state.role == .leader else { continue }
            mark(.elected)
            recorder?.note(.election, member.id, "leads term \(state.term)", at: now)
            terms.append(state.term)
            logs.elected(member.position, in: state.term)
            checkClockStart(of: member, in: state.term, moment)
            group.probes.probeOthers(than: member)
            logs.checkMandate(of: member.position, in: state.term)
        }
        for progress in glance.progress {
            logs.checkMatch(
                progress.match, of: progress.member, leader: member.position, in: hardState.term)
            let mark = logs.checkSearch(progress, leader: member.position, in: hardState.term)
            if let mark { self.mark(mark) }
        }
        if role == .leader, let clock = member.replica?.currentClusterTime(at: moment) {
            times.shows(clock, of: member.id, in: hardState.term, at: now)
        }
        checkClocks(output, glance)
        group.upgrades.checkVersionRise(glance.versionRise, by: member)
        member.ledTerm = role == .leader ? hardState.term : nil
        let entries = logs.commits(member.position, through: glance.commitIndex, leading: terms)
        if !entries.isEmpty, terms.isEmpty { group.probes.probeAfterCommit(by: member) }
        for entry in entries {
            if entry.kind == .tick { mark(.ticked) }
            if entry.kind == .configuration { group.changes.admit(by: entry) }
            group.upgrades.versionChecker.committed(entry)
            group.crashes?.committed(entry)
            group.databases?.committed(entry)
            do throws(RaftError) {
                let reference = try machines.commit(entry)
                let (joined, roles): (LogEntry, [CommandJoiner.Role]) = joiner.join(entry)
                group.requests.calls.committed(joined, roles: roles, outputs: reference.outputs)
                if !isRestored { group.sessions.checkSessions(joined, reference) }
                logs.gives(reference.stateHash, at: entry.index)
                if let hash = reference.installedHash { logs.installedHashes[entry.index] = hash }
            } catch {
                fail("what is committed can be applied", found: "\(error)", expected: "an output")
            }
        }
        if leads, logs.ghosts[member.position].isReconfigured, let core = member.replica?.core {
            memberships.appended(by: core, at: moment.monotonic)
        }
        if !output.logJobs.isEmpty {
            logs.checkCommitsWritten(by: member.position, jobs: output.logJobs.count)
        }
        return glance
    }

    /// Records that a leader has set cluster time from the wall clocks.
    func noteClockSet(to time: ClusterTime) { times.promoted(with: time, at: now) }
}
