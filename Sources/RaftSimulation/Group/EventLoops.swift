// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Schedules and runs the event-loop iterations of a group's members, in the order that `NodeLane` does.
final class EventLoops: GroupPart {
    func turn(_ member: SimulatedMember) {
        let moment = member.moment(now)
        let life = member.life
        let inputs: [SimulatedMember.Input] = exchange(&member.inputs, with: [])
        member.tunnel?.beginIteration()
        // A member that is not ready yet may exit if its peers' addresses reach only another cluster. Record now
        // whether such an exit is justified, because the network can no longer tell once the member has begun to close.
        if !group.isHosted, !member.process.isReady, !member.isClosing {
            member.mayDespair = world.network.mayDespair(member.position)
        }
        if profile.member.switchesLeases { switchLeases(of: member) }
        group.servers.beginServerTurn(member, moment)
        for input in inputs where member.life == life { take(input, member, moment) }
        group.servers.collectNodeCalls(member, moment)
        _ = group.servers.collectRounds(member, moment)
        member.process.endTurn(at: moment)
        let didSomething = group.actions.carryOut(member, moment)
        guard member.life == life, failure == nil else { return }
        // An iteration without inputs was caused by a timer. Count it as a simulation event only if it had an effect.
        // Inputs, such as frames, disk results and calls, were counted when they arrived.
        if inputs.isEmpty, didSomething { scheduler.events += 1 }
        group.servers.continueReading(member)
        if group.applier.applyNext(member, moment) {
            member.process.endTurn(at: moment)
            _ = group.actions.carryOut(member, moment)
            guard member.life == life, failure == nil else { return }
            // An iteration applies only one slice of the committed entries, so the rest needs another iteration.
            if !member.applying.isEmpty || member.replica?.hasBacklog() == true {
                wake(member)
            }
        }
        group.applier.capture(member, moment)
        group.values.serveValues(member, moment)
        guard member.life == life else { return }
        if let glance = member.replica?.glance() {
            group.timeouts.checkTimeouts(member, moment)
            group.transfers.checkTransfers(of: member, glance, at: moment)
            group.iterations.checkDiskStall(of: member, glance)
            group.iterations.checkLease(of: member, glance, at: moment)
            group.changes.checkMemberships(of: member, at: moment)
            group.timeouts.checkPending(member)
            group.iterations.checkBounds(of: member, glance)
            member.rules.finishedIteration(of: member, glance, at: moment.monotonic)
            trace.add(
                .turn, member.id, at: now, glance.log.lastIndex.rawValue,
                glance.commitIndex.rawValue, glance.applied.rawValue,
                glance.hardState.term.rawValue << 8 | UInt64(glance.role.rawValue))
        }
        let deadline = member.process.nextDeadline(at: moment)
        group.iterations.checkRest(member, moment, deadline, hadInputs: !inputs.isEmpty)
        // Send the server's replies to its clients. If the server submits new requests meanwhile, this also schedules
        // another event-loop iteration.
        group.servers.flushServer(member, moment)
        if let deadline { setTimer(of: member, to: member.worldTime(deadline)) }
        if let next = member.values.deadline { setTimer(of: member, to: member.worldTime(next)) }
    }

    /// Turns leader leases on or off every 1.3 s, on one member after the other, and at each restart.
    private func switchLeases(of member: SimulatedMember) {
        let time: UInt64 = now.nanoseconds / 1_000_000 + 170 * UInt64(member.position)
        member.process.usesLeases = (time / 1300 + UInt64(member.life / 2)).isMultiple(of: 2)
    }

    /// The virtual time of a member's next deadline, including those of its value files and its server.
    func deadline(of member: SimulatedMember) -> MonotonicTime? {
        guard member.isUp else { return nil }
        var own = member.process.nextDeadline(at: member.moment(now))
        if let next = member.values.deadline { own = min(next, own ?? next) }
        guard let other = member.nodeCalls?.server?.nextDeadline else {
            return own.map(member.worldTime)
        }
        return member.worldTime(min(other, own ?? other))
    }

    private func take(
        _ input: SimulatedMember.Input, _ member: SimulatedMember, _ moment: Moment
    ) {
        switch input {
        case .transport(let event, let sent):
            if !group.isHosted, member.host.process?.route(event, sent: sent) == false { return }
            if case .received(let frame) = event {
                group.checks.times.arrived(after: now - sent)
                receive(frame, member, moment)
            } else {
                member.process.take(event, at: moment)
            }
            if case .disconnected(let peer) = event { member.rules.disconnected(from: peer) }
            if case .connected(let peer, let channel) = event {
                group.checks.checkConnection(to: peer, channel, member)
            }
        case .log(let done):
            member.process.take(done, at: moment)
            // As in `RaftNode`, the state machine is set up right after recovery, before any request is handled.
            if case .recovered = done { _ = group.actions.carryOut(member, moment) }
        case .read(let done):
            member.process.take(done, at: moment)
            if case .snapshotFailed = done { member.rules.snapshots.abandoned() }
            group.servers.finishSnapshotRead(done, member)
        case .values(let done): machines.finish(done, on: member.position, at: moment)
        case .applied:
            if let thread = member.thread { return thread.finishJob(at: moment) }
            group.applier.applySlice(member, moment)
            guard !member.applying.isEmpty else { break }
            member.values.holdsEntries = group.values.waitsForValues(member)
            if !member.values.holdsEntries { group.applier.planApplying(member) }
        case .propose(let first, let batch): group.requests.propose(first, batch, member, moment)
        case .observe(let call, let consistency):
            group.requests.observe(call, consistency, member, moment)
        case .withdraw(let call, let number): group.timeouts.withdraw(call, number, member, moment)
        case .clientCame(let stream): machines.tell(member.position, .connected(stream))
        case .clientSent(let stream, let bytes):
            machines.tell(member.position, .received(bytes, on: stream))
        case .clientLeft(let stream): machines.tell(member.position, .disconnected(stream))
        }
    }

    private func receive(_ frame: Frame, _ member: SimulatedMember, _ moment: Moment) {
        var telling: (message: WireMessage, before: Replica.Glance)?
        // A member need not act on a forged frame, so those frames are not checked.
        if member.isParticipating, group.checks.logs.isTelling(frame, to: member.position),
            !member.lies.contains(frame.bytes),
            let (_, message) = try? WireMessage.decode(frame.bytes),
            let glance = member.replica?.glance()
        {
            telling = (message, glance)
        }
        member.rules.deliver(frame, to: member, at: moment)
        guard let (message, before) = telling, let after = member.replica?.glance() else { return }
        group.checks.logs.heard(
            message, from: frame.peer, by: member.position, before: before, after: after)
    }

    /// Queues an input for a member, and schedules an iteration to handle it.
    func input(_ input: SimulatedMember.Input, to member: SimulatedMember) {
        member.inputs.append(input)
        wake(member)
    }

    /// Queues a transport event for a member, and schedules an iteration to handle it.
    func deliver(_ event: TransportEvent, sent: MonotonicTime, to member: SimulatedMember) {
        switch event {
        case .received(let frame):
            scheduler.events += 1
            member.lastFrame = (frame, sent)
            recorder?.arrived(frame, at: member.id, now)
            trace.add(
                .frame, member.id, at: now, UInt64(frame.peer.rawValue),
                UInt64(frame.head.count > 1 ? frame.head[1] : 0), UInt64(frame.byteCount))
        case .connected(let peer, let channel):
            group.copies.learnStart(of: peer, by: member)
            trace.add(
                .connected, member.id, at: now, UInt64(peer.rawValue), UInt64(channel.rawValue))
        case .disconnected(let peer):
            trace.add(.disconnected, member.id, at: now, UInt64(peer.rawValue))
        case .refused(let peer, _):
            trace.add(.refused, member.id, at: now, UInt64(peer?.rawValue ?? 0))
            mark(.handshakeRefused)
        }
        member.inputs.append(.transport(event, sent: sent))
        wake(member)
    }

    /// Schedules a member's next event-loop iteration, after the time that a thread takes to wake up.
    func wake(_ member: SimulatedMember) {
        plan(member, after: world.pace.turn.draw(&member.random))
    }

    /// Schedules an event-loop iteration of a member, unless an earlier one is already scheduled.
    func plan(_ member: SimulatedMember, after delay: Interval) {
        let time = max(now + delay, member.host.pausedUntil)
        if let planned = member.turnTime, planned <= time { return }
        member.turnTime = time
        group.schedule(.turn(member: member.position, life: member.life), at: time)
    }

    func turnPlanned(_ member: SimulatedMember) {
        member.turnTime = nil
        guard now >= member.host.pausedUntil else {
            return plan(member, after: Interval(nanoseconds: 0))
        }
        turn(member)
        world.network.flush(member.host.position)
        group.crashes?.finishIteration(of: member)
    }

    func timerPassed(_ member: SimulatedMember) {
        member.timerTime = nil
        guard let deadline = deadline(of: member) else { return }
        if deadline > now { return setTimer(of: member, to: deadline) }
        wake(member)
    }

    /// Sets a member's timer, unless it is already set to an earlier time.
    func setTimer(of member: SimulatedMember, to time: MonotonicTime) {
        if let planned = member.timerTime, planned <= time { return }
        let time = max(time, now)
        member.timerTime = time
        group.schedule(.timer(member: member.position, life: member.life), at: time)
    }
}
