// SPDX-License-Identifier: Apache-2.0

internal import Raft

// What `NodeLane` does for a server in production, done for an `EventLoopServer`.
extension World {
    /// Lets the server hand in its requests, and makes them due.
    func collectNodeCalls(_ member: SimulatedMember, _ moment: Moment) {
        guard let calls = member.nodeCalls else { return }
        if !member.hasYetToServe, !member.hasActions {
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
        case .takeSnapshot: requestSnapshot(on: member)
        case .readSnapshot(let job, let completion):
            calls.snapshotReads.append((job, completion))
            if calls.snapshotReads.count == 1 { readNextSnapshotPart(member, calls) }
        case .transfer(let successor, let completion):
            // A transfer is a fault. One that has waited in a socket must not disturb the liveness checks.
            guard !isSettling else { return completion(.failure(.overloaded)) }
            do throws(TransferError) {
                let token = try beginTransfer(asking: member, to: successor)
                calls.transfers[token] = completion
            } catch {
                completion(.failure(error))
            }
        case .changeMembers(let changes, let completion):
            do throws(MembershipError) {
                let token = try beginChange(changes, asking: member)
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
        let bodies = calls.statuses
        calls.statuses = []
        for body in bodies { body(status) }
    }

    /// Continues the reads that need several iterations, and holds the other reads until they are done.
    func continueReading(_ member: SimulatedMember) {
        guard let calls = member.nodeCalls, !calls.reading.isEmpty else { return }
        guard member.takesPart else {
            while let reader = calls.reading.popFirst() { reader.failure(.unavailable) }
            return
        }
        calls.continueReading()
        guard calls.reading.isEmpty else { return }
        member.replica?.releaseHeldReads()
        plan(member, after: pace.turn.draw(&member.random))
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
            if member.takesPart { return submit(.snapshot(read.job), to: member) }
            calls.snapshotReads.removeFirst(1)
            read.completion(nil)
        }
    }

    /// Plans the iteration that the server or its pending requests need.
    func planForServer(_ member: SimulatedMember) {
        guard let calls = member.nodeCalls else { return }
        if !calls.queued.isEmpty || !calls.reading.isEmpty {
            plan(member, after: pace.turn.draw(&member.random))
        } else if let deadline = calls.server?.nextDeadline {
            setTimer(of: member, to: member.worldTime(deadline))
        }
    }
}
