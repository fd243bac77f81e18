// SPDX-License-Identifier: Apache-2.0

internal import Raft

// What a member wants done, and how it gets done in the world; the judges see it first.
extension World {
    /// Carries out all that a member wants done.
    /// - Returns: Whether something left the member.
    func carryOut(_ member: SimulatedMember, _ moment: Moment) -> Bool {
        let life = member.life
        var didSomething = false
        repeat {
            while let action = member.process.nextAction() {
                didSomething = true
                perform(action, member, moment)
                guard member.life == life, failure == nil else { return true }
            }
            if let output = member.process.takeOutput(at: moment),
                carryOut(output, member, moment)
            {
                didSomething = true
            }
        } while member.hasActions
        return didSomething
    }

    private func perform(
        _ action: Member.Action, _ member: SimulatedMember, _ moment: Moment
    ) {
        switch action {
        case .startTransport(let introduction, _): startTransport(of: member, as: introduction)
        case .introduce(let introduction):
            trace.add(.founded, member.id, at: now)
            introduce(member, as: introduction)
        case .connect: break
        case .stopTransport: stopTransport(of: member, silently: false)
        case .send(let frame): send(frame, from: member)
        case .refuse(let frame, let why): refuse(frame, why, by: member)
        case .write(let job):
            // Whoever reads a log knows that the cluster was founded.
            if case .recover = job { noteFounded(member) }
            submit(job, to: member)
        case .read(let job): submit(job, to: member)
        case .openReader(let identity):
            member.reader = LogReader(
                fileSystem: member.disk, identity: identity, options: logOptions,
                values: member.values.directory)
        case .begin(let origin, let state): begin(member, origin, state)
        case .discardState:
            member.applying.removeAll()
            machines.renew(member.position, running: member.process.abilities.machine)
            member.values.replaceState(hasValueFiles: false)
            member.nodeCalls?.awaitsValues = false
        case .rest(let state): machines.rest(member.position, on: state)
        case .tell(let event): hear(event, from: member)
        case .carryOut(let output): _ = carryOut(output, member, moment)
        case .close: close(member)
        case .end(let error): ended(member, because: error)
        }
    }

    private func begin(
        _ member: SimulatedMember, _ origin: Origin, _ state: (any RestoredState)?
    ) {
        member.stream = member.replica?.stream
        member.applying.removeAll()
        member.snapshots = [origin.last.index]
        member.snapshotBytes = state == nil ? 0 : nil
        requireWhole(member)
        if state == nil { judgeFounding(of: member, at: origin) }
        logs.begins(member.position, at: origin)
        crashes?.began(member, at: origin.last.index)
        member.rules.began(member, at: origin, member.moment(now).monotonic)
        memberships.check(origin.step, at: origin.last.index, on: member.id)
        corruption?.restored(from: origin.last.index, on: member.id)
        do throws(RaftError) {
            try machines.begin(
                member.position, at: origin, state, values: member.values.directory,
                running: member.process.abilities.machine)
        } catch {
            return member.process.fail(error)
        }
        beginValues(member, at: origin, isRestored: state != nil)
        if state != nil { judgeRestored(member) }
        probe(newLife: member)
    }

    /// What a member begins with has to be the state that everybody had then.
    private func judgeRestored(_ member: SimulatedMember) {
        let (index, _) = machines.applied(member.position)
        let hash = machines.stateHash(member.position)
        // Of what can't be read it will say so itself.
        guard machines.stateFailure(member.position) == nil else { return }
        logs.restored(hash, at: index, by: member.position)
    }

    private func hear(_ event: NodeEvent, from member: SimulatedMember) {
        member.nodeCalls?.server?.observe(event)
        switch event {
        case .ready: if machines.hasFront { machines.tell(member.position, .ready) }
        case .diskSilent: judgeDiskNews(isSilent: true, member)
        case .diskAnswers:
            mark(.diskSilent)
            judgeDiskNews(isSilent: false, member)
        case .diskFull: mark(.diskWasFull)
        case .diskHasRoom: mark(.diskHadRoomAgain)
        case .membersChanged, .removed: break
        case .recovered, .waitingForMembers, .initialMembersIgnored, .joined, .roleChanged,
            .refused, .diskFillsUp, .beginsWithBackup, .clock, .machineVersionRose:
            break
        case .diskTrouble(let problem) where problem.hasPrefix(NodeEvent.stateNotEncoded):
            fail(
                "every state can be written to a snapshot and read back",
                found: "on member \(member.id), \(problem)", expected: "a snapshot")
        case .diskTrouble: member.hadDiskTrouble = true
        case .snapshotTaken(let index, let byteCount):
            mark(.snapshotTaken)
            // A snapshot at the same index replaces the previous one.
            if index != member.snapshots.last { member.ownSnapshots += 1 }
            judgeCompaction(of: member, through: index, byteCount)
        case .snapshotGivenUp: break
        case .snapshotInstalled: mark(.snapshotInstalled)
        case .stateMissing(let index):
            mark(.stateMissing)
            member.rules.snapshots.beganRepair(needing: index)
        case .statesDiffer(let divergence):
            if corruption?.reported(divergence, by: member.id) != nil { return }
            docket.noteDifference(
                "members have equal states after equal entries",
                found: "\(member.id) reported: \(divergence)", expected: "no divergence")
        }
    }

    /// Whoever reads a log wants to know of each time a disk hangs, and of its end, once.
    private func judgeDiskNews(isSilent: Bool, _ member: SimulatedMember) {
        if member.isDiskSilent == isSilent {
            fail(
                "of a disk that hangs its member speaks once, and once when it answers",
                found:
                    "\(member.id) reported twice that its disk \(isSilent ? "stalled" : "recovered")",
                expected: "one report per change")
        }
        member.isDiskSilent = isSilent
    }

    private func carryOut(
        _ output: ReplicaOutput, _ member: SimulatedMember, _ moment: Moment
    ) -> Bool {
        let knowsTime = judge(output, member, moment)?.knowsClusterTime ?? false
        crashes?.perform(output.containment, of: member)
        for frame in output.frames {
            if let message = logs.spoke(frame, by: member.position, knowsTime: knowsTime) {
                checkRules(sending: message, to: frame.peer, member, moment)
            }
            send(frame, from: member)
        }
        logs.hasSpoken(member.position, takesPart: member.takesPart)
        member.rules.finishedOutput()
        for job in output.logJobs {
            submit(.perform(job), to: member)
            if member.values.isActive { machines.preload(job.entries, on: member.position) }
        }
        for job in output.readerJobs {
            checkRules(submitting: job, member)
            submit(job, to: member)
        }
        answer(output, member)
        return !output.frames.isEmpty || !output.logJobs.isEmpty || !output.rejected.isEmpty
            || !output.unknown.isEmpty || !output.unreadable.isEmpty
            || !output.roleChanges.isEmpty
    }
}
