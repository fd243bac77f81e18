// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Runs the server in front of each member, and hands its requests to the member.
final class ServerDriver: GroupPart {
    /// Lets a member's server submit its requests, and queues them for the member to take in this event-loop iteration.
    func collectNodeCalls(_ member: SimulatedMember, _ moment: Moment) {
        guard let calls = member.nodeCalls else { return }
        if !member.isStarting, !member.hasActions {
            calls.runInline = { self.take($0, of: member, moment) }
        }
        calls.server?.collect()
        calls.runInline = nil
        calls.due.append(contentsOf: calls.queued)
        calls.queued.removeAll(keepingCapacity: true)
    }

    func take(_ call: AdminCall, of member: SimulatedMember, _ moment: Moment) {
        guard let calls = member.nodeCalls else { return }
        switch call {
        case .status(let body):
            calls.statuses.append(body)
            reportStatus(of: member, moment)
        case .takeSnapshot: group.snapshots.requestSnapshot(on: member)
        case .scrub: member.process.requestScrub()
        case .advanceClock(let time):
            guard member.isParticipating else { return }
            member.replica?.advanceClock(to: time, at: moment)
            group.checks.noteClockSet(to: time)
        case .ship(let request, let completion):
            switch member.process.ship(request, at: moment, initialState: machines.initialState) {
            case .done(let answer): completion(answer)
            case .read(let job, let finish):
                take(.readSnapshot(job) { completion(finish($0)) }, of: member, moment)
            }
        case .hold(let change): member.process.changeHold(change, at: moment)
        case .step(let step, let count):
            guard member.isParticipating else { return }
            member.replica?.append(
                step, after: count, to: machines.standby(member.position).state, at: moment)
            guard step.action == .promote, let time = member.replica?.currentClusterTime(at: moment)
            else { return }
            group.checks.times.promoted(with: time, at: now)
        case .readSnapshot(let job, let completion):
            calls.snapshotReads.append((job, completion))
            if calls.snapshotReads.count == 1 { readNextSnapshotPart(member, calls) }
        case .transfer(let successor, let completion):
            // A leadership transfer counts as a fault. So refuse a request for one that arrives after the faults have
            // ended, for example because it was delayed in a socket: it would disturb the final liveness checks.
            // Scripted runs are exempt: they have their own checks, and the code that they run may need transfers to
            // converge.
            guard !world.isSettling || machines.isScripted else {
                return completion(.failure(.overloaded))
            }
            do throws(TransferError) {
                let token = try group.transfers.beginTransfer(asking: member, to: successor)
                calls.transfers[token] = completion
            } catch {
                completion(.failure(error))
            }
        case .changeMembers(let changes, let index, let completion):
            do throws(MembershipError) {
                let token = try group.changes.beginChange(changes, after: index, asking: member)
                calls.memberships[token] = completion
            } catch {
                completion(.failure(error))
            }
        }
    }

    /// Answers the requests for the member's status, unless an entry is partly applied.
    func reportStatus(of member: SimulatedMember, _ moment: Moment) {
        guard let calls = member.nodeCalls, !calls.statuses.isEmpty,
            let state = machines.wholeState(member.position)
        else { return }
        let status = member.process.status(
            appliedIndex: state.index, stateHash: state.hash, at: moment)
        for body in exchange(&calls.statuses, with: []) { body(status) }
    }

    /// Continues a server's reads that need several event-loop iterations. Once they are done, it releases the reads
    /// that the member has held back behind them.
    func continueReading(_ member: SimulatedMember) {
        guard let calls = member.nodeCalls, !calls.reading.isEmpty else { return }
        guard member.isParticipating else {
            while let reader = calls.reading.popFirst() { reader.failure(.unavailable) }
            return
        }
        calls.continueReading()
        guard calls.reading.isEmpty else { return }
        member.replica?.releaseHeldReads()
        group.loops.wake(member)
    }

    /// Passes a result of the reader thread to the server, if it is a part of a snapshot that the server asked for.
    func finishSnapshotRead(_ done: LogReader.Done, _ member: SimulatedMember) {
        guard let calls = member.nodeCalls else { return }
        if case .snapshotLent(let bytes) = done {
            calls.snapshotReads.popFirst()?.completion(bytes)
        } else if case .snapshotDamaged = done {
            calls.snapshotReads.popFirst()?.completion(nil)
        } else {
            return
        }
        readNextSnapshotPart(member, calls)
    }

    private func readNextSnapshotPart(_ member: SimulatedMember, _ calls: NodeCalls) {
        while let read = calls.snapshotReads.first {
            if member.isParticipating { return group.disks.submit(.snapshot(read.job), to: member) }
            calls.snapshotReads.removeFirst(1)
            read.completion(nil)
        }
    }

    /// Schedules the next event-loop iteration that the server or its pending requests need.
    func planForServer(_ member: SimulatedMember) {
        guard let calls = member.nodeCalls else { return }
        if !calls.queued.isEmpty || !calls.reading.isEmpty {
            group.loops.wake(member)
        } else if let deadline = calls.server?.nextDeadline {
            group.loops.setTimer(of: member, to: member.worldTime(deadline))
        }
    }

    /// Fails the pending calls of a server whose member has stopped while the process keeps running.
    func failCalls(of member: SimulatedMember) {
        let moment: Moment = member.moment(now)
        beginServerTurn(member, moment)
        collectNodeCalls(member, moment)
        _ = collectRounds(member, moment)
        continueReading(member)
        flushServer(member, moment)
    }

    /// Tells a member's server that an event-loop iteration begins.
    func beginServerTurn(_ member: SimulatedMember, _ moment: Moment) {
        guard machines.hasFront else { return }
        let time = member.replica?.currentClusterTime(at: moment) ?? .zero
        let refusesGrowth = member.replica?.isGrowthRefused(at: moment) ?? false
        machines.tell(
            member.position, .turn(moment.monotonic, time, refusesGrowth: refusesGrowth))
    }

    /// Passes the requests that a server has collected to its member.
    /// - Returns: True if there was at least one request.
    func collectRounds(_ member: SimulatedMember, _ moment: Moment) -> Bool {
        guard machines.hasFront else { return false }
        var isAny = false
        while let round = machines.takeRound(of: member.position) {
            isAny = true
            take(round, of: member, moment)
        }
        return isAny
    }

    // Passes one request of a server to its member. If this were inlined, its setup code would run before the caller
    // knows whether there is a request at all.
    @inline(never)
    func take(_ round: ServerRound, of member: SimulatedMember, _ moment: Moment) {
        switch round {
        case .operate(let token, let operation):
            mark(.operationOfServer)
            let batch = ProposalBatch(operation)
            let call = group.requests.makeCommands(batch, on: member) { _ in
                .operation(token: token)
            }
            group.requests.propose(call, batch, member, moment)
        case .propose(let token, let batch):
            let first = group.requests.makeCommands(batch, on: member) {
                .server(token: token, ordinal: $0)
            }
            group.requests.propose(first, batch, member, moment)
        case .read(let token, let consistency, let timeout):
            let call = group.requests.makeRead(
                consistency, on: member, for: .server(token: token, ordinal: 0))
            group.requests.observe(call, consistency, member, moment, timeout: timeout)
        case .admin(let call): take(call, of: member, moment)
        }
    }

    /// Sends the pending output of a member's server to its clients.
    func flushServer(_ member: SimulatedMember, _ moment: Moment) {
        guard machines.hasFront else { return }
        // Answer the status requests that were waiting for a partly applied entry to finish. That entry may never
        // finish, because installing a snapshot may have replaced the state.
        reportStatus(of: member, moment)
        for output in machines.flush(member.position) {
            switch output {
            case .send(let stream, let bytes):
                guard group.connections.streams.streams[stream].isOpenAtServer else { continue }
                group.connections.send(.toUser(bytes), on: stream)
            case .close(let stream):
                guard group.connections.streams.streams[stream].isOpenAtServer else { continue }
                group.connections.streams.closeAtServer(stream)
                group.connections.send(.endToUser, on: stream)
            }
        }
        // Flushing a reply can unblock further commands. Submit them, and wake the member to process them.
        if collectRounds(member, moment) {
            group.loops.wake(member)
        }
        planForServer(member)
    }
}
