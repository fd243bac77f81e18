// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Performs the I/O that a `Member` requests, such as sends and log writes, after the checkers have seen the request.
final class MemberActions: GroupPart {
    /// Performs all of a member's pending actions and outputs.
    /// - Returns: True if there was an action, or an output with a frame, log job, failed call or role change.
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
        case .startTransport(let introduction, let peers) where group.isHosted:
            member.host.process?.startTransport(of: member, as: introduction, peers: peers)
        case .startTransport(let introduction, _):
            world.transports.startTransport(of: member, as: introduction)
        case .introduce(let introduction) where group.isHosted:
            member.tunnel?.introduce(as: introduction)
        case .introduce(let introduction):
            trace.add(.founded, member.id, at: now)
            world.transports.introduce(member, as: introduction)
        case .connect(let peers): member.tunnel?.connect(to: peers)
        case .stopTransport where group.isHosted: member.tunnel?.stop()
        case .stopTransport: world.transports.stopTransport(of: member, silently: false)
        case .send(let frame):
            if case .snapshotRequest(let request)? = try? WireMessage.decode(frame.bytes).1,
                request.term > .zero
            {
                member.rules.snapshots.asked(through: request.needed)
            }
            send([frame], from: member)
        case .refuse(let frame, let why): group.forgeries.refuse(frame, why, by: member)
        case .write(let job):
            // A member that recovers a log knows that the cluster has been bootstrapped.
            if case .recover = job { group.losses.noteJoined(member) }
            group.disks.submit(job, to: member)
        case .read(let job): group.disks.submit(job, to: member)
        case .openReader(let identity):
            member.reader = LogReader(
                fileSystem: member.disk, identity: identity, options: group.logOptions,
                values: member.values.directory,
                retention: member.process.configuration.logRetentionBudget)
        case .begin(let origin, let state): begin(member, origin, state)
        case .discardState:
            member.thread?.discard()
            member.applying.removeAll()
            machines.renew(member.position, running: member.process.abilities.machine)
            member.values.replaceState(hasValueFiles: false)
            member.nodeCalls?.awaitsValues = false
        case .rest(let state): machines.rest(member.position, on: state)
        case .advertise, .report: break
        case .correctClock:
            if !machines.hasSessionClients(member.position) {
                member.replica?.correctClock(sparingTimers: true, at: moment)
            }
        case .tell(let event): hear(event, from: member)
        case .carryOut(let output): _ = carryOut(output, member, moment)
        case .close:
            member.thread?.close()
            group.disks.close(member)
        case .end(let error): group.supervisor.ended(member, because: error)
        }
    }

    /// Sends a member's frames. A host with several Raft groups gets those of one output together, as in production.
    private func send(_ frames: [Frame], from member: SimulatedMember) {
        let kept: [Frame] = frames.filter { frame in
            recorder?.sent(frame, from: member.id, at: now)
            member.sentFrames += 1
            return world.hosting?.drops?(
                member.host.id, group.resolve(.member(frame.peer)).host.id,
                .frame(frame, group.isHosted ? profile.options.group : nil)) != true
        }
        if group.isHosted {
            member.tunnel?.send(kept)
        } else {
            for frame in kept { world.transports.send(frame, from: member) }
        }
    }

    private func begin(
        _ member: SimulatedMember, _ origin: Origin, _ state: (any RestoredState)?
    ) {
        member.stream = member.replica?.stream
        member.applying.removeAll()
        member.snapshots = [origin.last.index]
        member.compactingSnapshots = member.snapshots
        member.snapshotBytes = state == nil ? 0 : nil
        group.losses.requireWhole(member)
        if state == nil { group.upgrades.checkBootstrap(of: member, at: origin) }
        group.checks.logs.begins(member.position, at: origin)
        group.crashes?.began(member, at: origin.last.index)
        member.rules.began(member, at: origin, member.moment(now).monotonic)
        group.checks.memberships.check(origin.step, at: origin.last.index, on: member.id)
        group.corruption?.restored(from: origin.last.index, on: member.id)
        if let thread = member.thread {
            thread.begin(at: origin, isRestored: state != nil)
            return group.probes.probe(newLife: member)
        }
        do throws(RaftError) {
            try machines.begin(
                member.position, at: origin, state, values: member.values.directory,
                running: member.process.abilities.machine)
        } catch {
            return member.process.fail(error)
        }
        group.values.beginValues(member, at: origin, isRestored: state != nil)
        if state != nil { group.checks.checkRestored(member) }
        group.probes.probe(newLife: member)
    }

    private func hear(_ event: NodeEvent, from member: SimulatedMember) {
        member.nodeCalls?.server?.observe(event)
        switch event {
        case .ready: if machines.hasFront { machines.tell(member.position, .ready) }
        case .diskSilent: group.checks.checkStallReport(isSilent: true, member)
        case .diskAnswers:
            mark(.diskSilent)
            group.checks.checkStallReport(isSilent: false, member)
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
        case .diskTrouble(let text) where text.hasPrefix(NodeEvent.valuesRepaired):
            mark(.valueRepairedInPlace)
        case .diskTrouble(let text) where text.hasPrefix(NodeEvent.heldEntriesDeleted):
            group.snapshots.retention.noteLoss(
                of: String(text.dropFirst(NodeEvent.heldEntriesDeleted.count)), isOnlyState: false,
                on: member)
        case .diskTrouble(let text) where text.hasPrefix(NodeEvent.heldStateDeleted):
            group.snapshots.retention.noteLoss(
                of: String(text.dropFirst(NodeEvent.heldStateDeleted.count)), isOnlyState: true,
                on: member)
        case .diskTrouble(let text):
            member.hadDiskTrouble = true
            guard text.contains(".values is damaged at byte ") else { break }
            group.values.requireDamage(of: member, toExplain: text)
        case .snapshotTaken(let index, let byteCount):
            mark(.snapshotTaken)
            // A snapshot at the same index replaces the previous one.
            if index != member.snapshots.last { member.ownSnapshots += 1 }
            group.snapshots.checkCompaction(of: member, through: index, byteCount)
        case .snapshotGivenUp: break
        case .snapshotInstalled:
            mark(.snapshotInstalled)
            group.snapshots.retention.noteInstall(on: member)
        case .stateMissing(let index):
            mark(.stateMissing)
            member.rules.snapshots.beganRepair(needing: index)
        case .statesDiffer(let divergence):
            if group.corruption?.reported(divergence, by: member.id) != nil { return }
            docket.noteDifference(
                "members have equal states after equal entries",
                found: "\(member.id) reported: \(divergence)", expected: "no divergence")
        }
    }

    private func carryOut(
        _ output: ReplicaOutput, _ member: SimulatedMember, _ moment: Moment
    ) -> Bool {
        for case .setByWallClocks(let time) in output.clockEvents {
            group.checks.noteClockSet(to: time)
        }
        let knowsTime = group.checks.judge(output, member, moment)?.knowsClusterTime ?? false
        group.crashes?.perform(output.containment, of: member)
        member.thread?.site.recorder.perform(output.containment)
        if let peers = output.peers { member.tunnel?.connect(to: peers) }
        for frame in output.frames {
            if let message = group.checks.logs.spoke(
                frame, by: member.position, knowsTime: knowsTime)
            {
                group.checks.checkRules(sending: message, to: frame.peer, member, moment)
            }
        }
        if !output.frames.isEmpty { send(output.frames, from: member) }
        group.checks.logs.hasSpoken(member.position, isParticipating: member.isParticipating)
        member.rules.finishedOutput()
        for job in output.logJobs {
            group.disks.submit(.perform(job), to: member)
            if member.values.isActive { machines.preload(job.entries, on: member.position) }
        }
        for job in output.readerJobs {
            group.snapshots.checkRules(submitting: job, member)
            group.disks.submit(job, to: member)
        }
        for state in output.roleChanges {
            member.nodeCalls?.server?.observe(.roleChanged(state))
        }
        group.requests.answer(output, member)
        return !output.frames.isEmpty || !output.logJobs.isEmpty || !output.rejected.isEmpty
            || !output.unknown.isEmpty || !output.unreadable.isEmpty
            || !output.roleChanges.isEmpty
    }
}
