// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the commands and reads of a group, from the call to its outcome.
final class CallDriver: GroupPart {
    var calls: CallChecker
    private var floors: CommitFloors = CommitFloors()

    override init(_ group: SimulatedGroup) {
        calls = CallChecker(members: group.ids.count, docket: group.docket)
        super.init(group)
    }

    /// Adds the calls from number `first` onward to the run's timeline, if one is being recorded.
    private func noteCalls(from first: Int) {
        guard let recorder else { return }
        for call in first..<calls.calls.count {
            recorder.called(call, calls.calls[call], at: now)
        }
    }

    /// Creates one call for each command of a batch, and queues the batch on a member.
    func propose(
        _ batch: ProposalBatch, on member: SimulatedMember, for origin: (Int) -> CallChecker.Origin
    ) -> Range<Int> {
        let first = makeCommands(batch, on: member, for: origin)
        if member.isUp {
            group.loops.input(.propose(first: first, batch), to: member)
        } else {
            for call in first..<calls.calls.count { finish(call, .rejected) }
        }
        return first..<calls.calls.count
    }

    /// Creates one call for each command of a batch, and returns the number of the first call.
    func makeCommands(
        _ batch: ProposalBatch, on member: SimulatedMember, for origin: (Int) -> CallChecker.Origin
    ) -> Int {
        let first = calls.calls.count
        for (ordinal, command) in batch.commands.enumerated() {
            _ = calls.make(
                .command, on: member.position, for: origin(ordinal),
                digest: CRC32C.checksum(Array(command), in: 0..<command.count),
                floor: group.checks.logs.lastCommitted)
        }
        noteCalls(from: first)
        trace.add(.proposed, member.id, at: now, UInt64(first), UInt64(batch.count))
        return first
    }

    /// Creates a read call, and queues it on a member.
    func read(
        _ consistency: ReadConsistency, on member: SimulatedMember, for origin: CallChecker.Origin
    ) -> Int {
        let call = makeRead(consistency, on: member, for: origin)
        if member.isUp {
            group.loops.input(.observe(call, consistency), to: member)
        } else {
            finish(call, .unavailable)
        }
        return call
    }

    func makeRead(
        _ consistency: ReadConsistency, on member: SimulatedMember, for origin: CallChecker.Origin
    ) -> Int {
        let kind: CallChecker.Kind =
            switch consistency {
            case .linearizable, .recent: .linearizableRead
            case .stale: .staleRead
            }
        floors.note(group.checks.logs.lastCommitted, at: now)
        var floor = group.checks.logs.lastCommitted
        if case .recent(let age) = consistency { floor = floors.floor(at: now, age) }
        let call = calls.make(kind, on: member.position, for: origin, floor: floor)
        if consistency == .linearizable { calls.made(call, at: group.checks.timeFloor) }
        noteCalls(from: call)
        trace.add(.read, member.id, at: now, UInt64(call))
        return call
    }

    func propose(
        _ first: Int, _ batch: ProposalBatch, _ member: SimulatedMember, _ moment: Moment
    ) {
        let count = batch.count
        let isLarge: Bool = batch.longestCommand > group.profile.options.commandBytes
        let impatience = group.timeouts.impatience(of: first)
        guard member.isServing, let stream = member.stream,
            let result = member.replica?.propose(
                batch, deadline: group.timeouts.deadline(impatience, moment), at: moment)
        else {
            for call in first..<first + count { finish(call, .rejected) }
            return
        }
        switch result {
        case .success(let sequences):
            calls.accepted(first, sequences, in: stream, isLarge: isLarge)
            member.pending.add(sequences) { [told = member.told] in told.add($0.results, of: first)
            }
            group.timeouts.begin(
                first..<first + count, as: sequences.lowerBound, impatience, member, moment)
        case .failure: for call in first..<first + count { finish(call, .rejected) }
        }
    }

    func observe(
        _ call: Int, _ consistency: ReadConsistency, _ member: SimulatedMember, _ moment: Moment,
        timeout: Interval? = nil
    ) {
        guard member.isServing else { return finish(call, .unavailable) }
        let impatience =
            timeout.map(CallTimeouts.Impatience.deadline) ?? group.timeouts.impatience(of: call)
        let admission = member.replica?.read(
            UInt64(call), consistency, deadline: group.timeouts.deadline(impatience, moment),
            at: moment)
        switch admission {
        case .readable:
            if consistency == .linearizable, member.replica?.currentLease(at: moment) == nil {
                fail(
                    "only a lease lets a linearizable read skip the confirmation",
                    found: "\(member.id) answered call \(call) at once", expected: "the read waits")
            }
            if machines.applied(member.position).index < group.checks.logs.lastCommitted {
                mark(.readOld)
            }
            answer(call, member)
        case .waits:
            group.timeouts.begin(call..<call + 1, as: UInt64(call), impatience, member, moment)
        case .overloaded, nil: finish(call, .unavailable)
        }
    }

    func acknowledge(
        _ sequences: [UInt64], _ entry: LogEntry, _ member: SimulatedMember
    ) {
        guard !sequences.isEmpty else { return }
        let outputs = sequences.enumerated().map { place, sequence in
            AppliedCommand(sequence: sequence, outcome: .executed(place))
        }
        member.pending.finish(outputs, at: entry.index)
        for (call, result) in member.told.take() {
            guard case .success(let applied) = result else { continue }
            let output = applied.output
            if member.standing?.role != .leader { mark(.forwarded) }
            let digest = machines.digest(ofOutput: output, of: member.position)
            calls.answered(call, with: digest)
            switch calls.calls[call].origin {
            case .hand, .probe, .client: machines.keep(output, of: member.position, for: call)
            case .session(let client):
                let outcome = machines.outcome(output, of: member.position)
                group.sessions.tellSession(client, call, outcome, digest: digest)
            case .server(let round, let ordinal):
                machines.finish(
                    round, ordinal: ordinal, of: member.position,
                    .output(output, at: entry.index))
            case .operation(let token):
                machines.finish(
                    operation: token, of: member.position, .output(output, at: entry.index))
            }
            trace.add(.acknowledged, member.id, at: now, UInt64(call), entry.index.rawValue)
            finish(call, .applied(entry.index))
        }
    }

    func answer(_ output: ReplicaOutput, _ member: SimulatedMember) {
        if !output.transfers.isEmpty { group.transfers.hearTransfers(output, member) }
        if !output.memberships.isEmpty { group.changes.hearMemberships(output, member) }
        for (sequences, reason) in output.rejected {
            if reason == .deadlineExceeded || reason == .cancelled { mark(.takenBack) }
            member.pending.fail(sequences, .rejected(reason))
        }
        for sequences in output.unknown { member.pending.fail(sequences, .outcomeUnknown) }
        for (call, result) in member.told.take() {
            finish(call, result.isFailure(.outcomeUnknown) ? .unknown : .rejected)
        }
        for token in output.readable {
            if member.standing?.role != .leader { mark(.readByFollower) }
            answer(Int(token), member)
        }
        // The call may have ended already, if its caller cancelled it in the iteration in which the member closed.
        for (token, reason) in output.unreadable
        where calls.calls[Int(token)].outcome == .waiting {
            mark(reason == .deadlineExceeded ? .readGivenUp : .readUnavailable)
            finish(Int(token), .unavailable)
        }
    }

    private func answer(_ call: Int, _ member: SimulatedMember) {
        if let thread = member.thread { thread.add(read: call) } else { serve(call, member) }
    }

    /// Runs a read whose consistency is confirmed, and ends its call.
    func serve(_ call: Int, _ member: SimulatedMember) {
        let index = machines.applied(member.position).index
        group.checks.checkTime(of: calls.calls[call], member)
        trace.add(.answered, member.id, at: now, UInt64(call), index.rawValue)
        switch calls.calls[call].origin {
        case .hand, .client, .session: machines.observe(call, on: member.position)
        case .server(let round, _):
            machines.finishRead(round, of: member.position, nil)
            if member.isBeingRead { member.replica?.holdReads() }
        case .probe, .operation: break
        }
        finish(call, .answered(index))
    }

    /// Ends a call, and passes the outcome to the client or server that made it.
    func finish(_ call: Int, _ outcome: CallOutcome) {
        guard calls.end(call, outcome) else { return }
        recorder?.ended(call, outcome, at: now)
        switch outcome {
        case .rejected:
            mark(.rejected)
            trace.add(.rejected, nil, at: now, UInt64(call))
        case .unknown:
            mark(.outcomeUnknown)
            trace.add(.unknown, nil, at: now, UInt64(call))
        case .unavailable: trace.add(.unavailable, nil, at: now, UInt64(call))
        case .waiting, .applied, .answered: break
        }
        let number = call
        let call = calls.calls[call]
        switch call.origin {
        case .hand, .probe: break
        case .session(let client):
            if case .applied = outcome { break }
            group.sessions.tellSession(client, number, nil, digest: 0)
        case .client(let client):
            machines.tell(client, number, outcome)
            group.clients.callEnded(of: client)
        case .server(let round, let ordinal):
            tell(call.member, of: round, ordinal, call.kind, outcome)
        case .operation(let token): tell(call.member, ofOperation: token, outcome)
        }
    }

    private func tell(_ server: Int, ofOperation token: UInt64, _ outcome: CallOutcome) {
        guard members[server].isUp else { return }
        switch outcome {
        case .rejected:
            machines.finish(operation: token, of: server, .failed(.rejected(.noLeader)))
        case .unknown: machines.finish(operation: token, of: server, .failed(.outcomeUnknown))
        case .waiting, .applied, .answered, .unavailable: break
        }
    }

    /// Tells a server that one of its commands or reads has failed.
    private func tell(
        _ server: Int, of round: UInt64, _ ordinal: Int, _ kind: CallChecker.Kind,
        _ outcome: CallOutcome
    ) {
        // The server is gone if its process has ended.
        guard members[server].isUp else { return }
        switch (kind, outcome) {
        case (.command, .rejected):
            machines.finish(
                round, ordinal: ordinal, of: server, .failed(.rejected(.noLeader)))
        case (.command, .unknown):
            machines.finish(round, ordinal: ordinal, of: server, .failed(.outcomeUnknown))
        case (.linearizableRead, .unavailable), (.staleRead, .unavailable):
            machines.finishRead(round, of: server, .unavailable)
        case (_, .waiting), (_, .applied), (_, .answered), (.command, .unavailable),
            (.linearizableRead, .rejected), (.linearizableRead, .unknown),
            (.staleRead, .rejected), (.staleRead, .unknown):
            break
        }
    }
}

extension Result where Failure == ProposalError {
    /// Whether the result is a failure with the given error.
    fileprivate func isFailure(_ error: ProposalError) -> Bool {
        if case .failure(error) = self { true } else { false }
    }
}
