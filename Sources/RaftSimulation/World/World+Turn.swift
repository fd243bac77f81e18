// SPDX-License-Identifier: Apache-2.0

internal import Raft

// A turn of a member's loop: takes what has arrived, then works, as the loop in production does.
extension World {
    func turn(_ member: SimulatedMember) {
        let moment = member.moment(now)
        let life = member.life
        var inputs: [SimulatedMember.Input] = []
        swap(&inputs, &member.inputs)
        // Once it was ready nothing of that kind ends it, and once it ends it is too late to ask.
        if !member.process.isReady, !member.isClosing {
            member.mayDespair = network.mayDespair(member.position)
        }
        beginServerTurn(member, moment)
        for input in inputs where member.life == life { take(input, member, moment) }
        collectNodeCalls(member, moment)
        _ = collectRounds(member, moment)
        member.process.endTurn(at: moment)
        let didSomething = carryOut(member, moment)
        guard member.life == life, failure == nil else { return }
        // Deliveries, completions and calls count when they come in; a timer if something came of it.
        if inputs.isEmpty, didSomething { events += 1 }
        continueReading(member)
        if applyNext(member, moment) {
            member.process.endTurn(at: moment)
            _ = carryOut(member, moment)
            guard member.life == life, failure == nil else { return }
            // One turn applies one slice.
            if !member.applying.isEmpty || member.replica?.glanceAtBacklog() == true {
                plan(member, after: pace.turn.draw(&member.random))
            }
        }
        capture(member, moment)
        serveValues(member, moment)
        guard member.life == life else { return }
        if let glance = member.replica?.glance() {
            judgePatience(member, moment)
            judgeTransfers(of: member, glance, at: moment)
            judgeSilence(of: member, glance)
            judgeLease(of: member, glance, at: moment)
            judgeMemberships(of: member, at: moment)
            judgePending(member)
            judgeBounds(of: member, glance)
            member.rules.finishedIteration(of: member, glance, at: moment.monotonic)
            trace.add(
                .turn, member.id, at: now, glance.log.lastIndex.rawValue,
                glance.commitIndex.rawValue, glance.applied.rawValue,
                glance.hardState.term.rawValue << 8 | UInt64(glance.role.rawValue))
        }
        let deadline = member.process.nextDeadline(at: moment)
        checkRest(member, moment, deadline, hadInputs: !inputs.isEmpty)
        // What the server takes up here plans another turn.
        flushServer(member, moment)
        if let deadline { setTimer(of: member, to: member.worldTime(deadline)) }
        if let next = member.values.deadline { setTimer(of: member, to: member.worldTime(next)) }
    }

    /// When a member wants to be woken, in the world's time.
    func deadline(of member: SimulatedMember) -> MonotonicTime? {
        guard member.isUp else { return nil }
        var own = member.process.nextDeadline(at: member.moment(now))
        if let next = member.values.deadline { own = min(next, own ?? next) }
        guard let other = member.nodeCalls?.server?.nextDeadline else {
            return own.map(member.worldTime)
        }
        return member.worldTime(min(other, own ?? other))
    }

    /// A loop whose deadline has passed after it has looked at it would spin.
    private func checkRest(
        _ member: SimulatedMember, _ moment: Moment, _ deadline: MonotonicTime?, hadInputs: Bool
    ) {
        guard let deadline, deadline <= moment.monotonic, !hadInputs else {
            member.idleTurns = 0
            return
        }
        member.idleTurns += 1
        guard member.idleTurns > 3, let core = member.replica?.core else { return }
        fail(
            "a turn leaves no deadline in the past",
            found: "member \(member.id), \(core.role) in term \(core.term), leader "
                + "\(core.leader.map { "\($0)" } ?? "unknown"): its deadline passed "
                + "\((moment.monotonic - deadline).nanoseconds) ns ago, after "
                + "\(member.idleTurns) iterations without input",
            expected: "a deadline in the future: the loop would spin")
    }

    private func take(
        _ input: SimulatedMember.Input, _ member: SimulatedMember, _ moment: Moment
    ) {
        switch input {
        case .transport(let event, let sent):
            if case .received(let frame) = event {
                times.arrived(after: now - sent)
                receive(frame, member, moment)
            } else {
                member.process.take(event, at: moment)
            }
            if case .disconnected(let peer) = event { member.rules.disconnected(from: peer) }
            if case .connected(let peer, let channel) = event {
                judgeConnection(to: peer, channel, member)
            }
        case .log(let done):
            member.process.take(done, at: moment)
            // As in a node, a state machine begins before anybody asks for something.
            if case .recovered = done { _ = carryOut(member, moment) }
        case .read(let done):
            member.process.take(done, at: moment)
            if case .snapshotFailed = done { member.rules.snapshots.abandoned() }
            finishSnapshotRead(done, member)
        case .values(let done): machines.finish(done, on: member.position, at: moment)
        case .applied:
            applySlice(member, moment)
            guard !member.applying.isEmpty else { break }
            member.values.holdsEntries = waitsForValues(member)
            if !member.values.holdsEntries { planApplying(member) }
        case .propose(let first, let batch): propose(first, batch, member, moment)
        case .observe(let call, let consistency): observe(call, consistency, member, moment)
        case .withdraw(let call, let number): withdraw(call, number, member, moment)
        case .clientCame(let stream): machines.tell(member.position, .connected(stream))
        case .clientSent(let stream, let bytes):
            machines.tell(member.position, .received(bytes, on: stream))
        case .clientLeft(let stream): machines.tell(member.position, .disconnected(stream))
        }
    }

    private func receive(_ frame: Frame, _ member: SimulatedMember, _ moment: Moment) {
        var telling: (message: WireMessage, before: Replica.Glance)?
        // Nobody has to go by a lie.
        if member.takesPart, logs.isTelling(frame, to: member.position),
            !member.lies.contains(frame.bytes),
            let (_, message) = try? WireMessage.decode(frame.bytes),
            let glance = member.replica?.glance()
        {
            telling = (message, glance)
        }
        member.rules.deliver(frame, to: member, at: moment)
        guard let (message, before) = telling, let after = member.replica?.glance() else { return }
        logs.heard(message, from: frame.peer, by: member.position, before: before, after: after)
    }

    // MARK: What comes of it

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
        // It may have led, committed and stepped down in one turn.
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
            judgeBeginning(of: member, in: state.term, moment)
            probeOthers(than: member)
            logs.checkMandate(of: member.position, in: state.term)
        }
        for progress in glance.progress {
            logs.checkMatch(
                progress.match, of: progress.member, leader: member.position, in: hardState.term)
            let mark = logs.checkSearch(progress, leader: member.position, in: hardState.term)
            if let mark { self.mark(mark) }
        }
        if role == .leader, let clock = member.replica?.glanceAtClock(at: moment) {
            times.shows(clock, of: member.id, in: hardState.term, at: now)
        }
        judgeClocks(output, glance)
        judgeRise(glance.versionRise, by: member)
        member.ledTerm = role == .leader ? hardState.term : nil
        let entries = logs.commits(member.position, through: glance.commitIndex, leading: terms)
        for entry in entries {
            if entry.kind == .tick { mark(.ticked) }
            if entry.kind == .configuration { admit(by: entry) }
            versionJudge.committed(entry)
            crashes?.committed(entry)
            do throws(RaftError) {
                let reference = try machines.commit(entry)
                calls.committed(entry, outputs: reference.outputs)
                judgeSessions(entry, reference)
                logs.gives(reference.stateHash, at: entry.index)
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

    // MARK: Applying

    /// Has a member apply what is committed: within this turn, or beside it.
    /// - Returns: Whether it has.
    private func applyNext(_ member: SimulatedMember, _ moment: Moment) -> Bool {
        guard !waitsForValues(member) else { return false }
        if exchange(&member.values.holdsEntries, with: false) { planApplying(member) }
        if member.applying.isEmpty {
            let (entries, reads) = member.process.takeCommitted()
            for read in reads { submit(read, to: member) }
            guard !entries.isEmpty else { return false }
            member.applying = entries
            if !member.appliesInTurns { planApplying(member) }
        }
        if member.appliesInTurns { applySlice(member, moment) }
        return member.appliesInTurns
    }

    /// Has a member write a slice of its snapshot.
    private func capture(_ member: SimulatedMember, _ moment: Moment) {
        if let failure = machines.stateFailure(member.position) {
            failState(of: member, failure)
            _ = carryOut(member, moment)
            return
        }
        let need = member.process.snapshotNeed()
        // Hardly ever is there one: to ask the machine would cost more than to look.
        if case .nothing = need, !member.isCapturing { return }
        guard let part = machines.capture(member.position, need) else {
            if case .nothing = need { member.isCapturing = false }
            return
        }
        member.isCapturing = part.progress == .more
        member.replica?.addToSnapshot(part)
        _ = carryOut(member, moment)
        if part.progress == .more { plan(member, after: pace.turn.draw(&member.random)) }
    }

    private func planApplying(_ member: SimulatedMember) {
        let time = now + pace.apply.draw(&member.random)
        heap.push(.applied(member: member.position, life: member.life), at: time)
    }

    /// Applies what a member has in hand, up to an entry that is not done yet.
    private func applySlice(_ member: SimulatedMember, _ moment: Moment) {
        guard let stream = member.stream, member.takesPart else { return }
        guard !member.isBeingRead else { return }
        events += 1
        var entries: [LogEntry] = []
        swap(&entries, &member.applying)
        var stateHash: UInt64 = 0
        for (place, entry) in entries.enumerated() {
            if waitsForValues(member) || crashes?.survives(entry, member) == false {
                member.applying = Array(entries[place...])
                break
            }
            do throws(RaftError) {
                let result = try machines.apply(entry, on: member.position, awaiting: stream)
                guard let result else {
                    mark(.appliedInPart)
                    member.replica?.holdReads()
                    member.applying = Array(entries[place...])
                    break
                }
                crashes?.applied(entry, on: member)
                stateHash = result.stateHash
                if result.wantsSnapshot { member.replica?.machineWantsSnapshot() }
                logs.applied(entry, stateHash: stateHash, by: member.position)
                let checksum =
                    corruption?.checksum(stateHash, on: member.id, at: entry.index) ?? stateHash
                let said = member.process.applied(
                    entry, own: result.own.last, deadline: result.deadline,
                    digest: { _ in stateHash == 0 ? nil : .hash(checksum) }, at: moment)
                judgeVersion(of: member, after: entry, in: result.version, says: said)
                acknowledge(result.own, entry, member)
                reportStatus(of: member, moment)
            } catch {
                return failState(of: member, error)
            }
        }
        member.replica?.hasApplied(for: .milliseconds(20))
        trace.add(
            .applied, member.id, at: now, entries.last?.index.rawValue ?? 0, stateHash)
    }
}
