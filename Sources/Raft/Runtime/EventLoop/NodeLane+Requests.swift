// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// Handles the requests, disk reports and transport events that other threads have queued.
extension NodeLane where Machine: ~Copyable {
    func takeInputs(at now: Moment) {
        for report in inbox.takenReports {
            switch report {
            case .log(let done):
                precedence.answered()
                member.take(done, at: now)
            case .crashes(let history, let recorder):
                member.crashes = history
                // If the member is stopping, ignore the crash recorder, because the log thread closes it.
                guard let recorder, !member.isStopping else { break }
                member.inspector = recorder.watching(member.inspector)
                containment.recorder = recorder
            case .values(let done): if lifecycle.isLoaded { applier.finish(done, at: now) }
            case .reader(.snapshotLent(let bytes)):
                disk.finishSnapshotRead(bytes, isServing: member.isParticipating)
            case .reader(let done):
                member.take(done, at: now)
                if !waitingShipments.isEmpty { retryShipments(at: now) }
                if case .snapshotDamaged = done {
                    disk.finishSnapshotRead(nil, isServing: member.isParticipating)
                }
            }
        }
        for event in inbox.takenArrivals { member.take(event, at: now) }
    }

    @inline(never)
    func takeRequests(at now: Moment) {
        if member.isStarting {
            for request in inbox.takenRequests { keep(request, at: now) }
            for request in early.takeOverdue(at: now.monotonic) {
                refuse(request, .deadlineExceeded, .deadlineExceeded)
            }
            return
        }
        if early.hasKept { for request in early.takeAll() { take(request, at: now) } }
        inbox.drainRequests { (request: consuming Request) in take(request, at: now) }
    }

    private func take(_ request: consuming Request, at now: Moment) {
        switch consume request {
        case .submit(let batch, let patience, let completion):
            submit(batch, patience, completion, at: now)
        case .operate(let operation, let patience, let completion):
            operate(operation, patience, completion, at: now)
        case .read(let consistency, let patience, let reader):
            read(consistency, patience, reader, at: now)
        case .withdrawProposal(let call):
            if let sequence = call.number { member.replica?.withdraw(sequence) }
        case .withdrawRead(let call): withdrawRead(call)
        case .status(let body):
            // A status must describe the state at one index, so it waits for a partly applied entry
            // to finish.
            if isHalfway { observers.deferStatus(body) } else { body(status(at: now)) }
        case .watch(let watcher):
            // A member that closes applies no more entries, but it may wait long for its state machine's thread.
            if isBlocking, member.isStopping, !member.isParticipating { return watcher.onStop() }
            observers.add(watcher)
            guard lifecycle.isLoaded, !isHalfway else { break }
            if let blocking { blocking.show(to: watcher.body) } else { look(watcher.body) }
        case .unwatch(let id): observers.removeWatcher(id)
        case .recordCommands: if lifecycle.startRecording() { restartHistory() }
        case .skipCommand(let position, let completion):
            do throws(SkipError) { try member.skipCommand(at: position, at: now) } catch {
                return completion(.failure(error))
            }
            containment.awaitSkip(completion)
        case .snapshot: member.replica?.wantSnapshot()
        case .scrub: member.requestScrub()
        case .ship(let request, let completion): ship(request, completion, at: now)
        case .hold(let change): member.changeHold(change, at: now)
        case .step(let step, let count):
            if member.isParticipating, lifecycle.isLoaded {
                let state: StandbyState = standby
                member.replica?.append(step, after: count, to: state, at: now)
            }
        case .readSnapshot(let read): disk.submit(read, isServing: member.isParticipating)
        case .transfer(let successor, let completion):
            transfer(to: successor, completion, at: now)
        case .changeMembers(let changes, let expected, let completion):
            changeMembers(changes, after: expected, completion, at: now)
        }
    }

    /// Proposes the commands of the queued async `propose` calls as one batch, if they can be sent in this iteration.
    ///
    /// Otherwise each command is proposed separately, so that its caller can still withdraw it.
    @inline(never)
    func proposeCalls(at now: Moment) {
        let (calls, byteCount): ([CommandCall], Int) = commands.removeTaken()
        guard member.isReady, member.replica?.sendsAtOnce(byteCount: byteCount) == true else {
            for call in calls where !call.isFinished {
                let request: Request = .submit(call.batch, Patience(call: call)) {
                    $0.deliver(to: [call])
                }
                if member.isStarting { keep(request, at: now) } else { take(request, at: now) }
            }
            return
        }
        var batch: ProposalBatch = ProposalBatch(
            chunkBytes: min(128 << 10, member.configuration.options.entryBytes))
        batch.reserveCapacity(byteCount)
        let sent: [CommandCall] = calls.filter { $0.markSent() }
        for call in sent { call.append(to: &batch) }
        if !sent.isEmpty { submit(batch, Patience(), { $0.deliver(to: sent) }, at: now) }
    }

    /// Queues a request that needs a leader until the node is ready, and handles any other request
    /// at once.
    private func keep(_ request: Request, at now: Moment) {
        let (caller, byteCount): (Patience, Int)
        switch request {
        case .submit(let batch, let patience, _): (caller, byteCount) = (patience, batch.byteCount)
        case .operate(_, let patience, _), .read(.linearizable, let patience, _),
            .read(.recent, let patience, _):
            (caller, byteCount) = (patience, Self.requestBytes)
        case .withdrawProposal(let call), .withdrawRead(let call):
            early.withdraw(call)
            return take(request, at: now)
        case .read(.stale, _, _), .status, .watch, .unwatch, .recordCommands, .snapshot, .scrub,
            .readSnapshot, .ship, .hold, .step, .transfer, .skipCommand,
            .changeMembers:
            return take(request, at: now)
        }
        let limit = member.configuration.options.outboxBytes
        var deadline: MonotonicTime? = caller.deadline
        // A member that has halted at a crashing command may stay halted until an operator acts, so
        // the request must not wait without a deadline.
        if deadline == nil, member.replica?.halt != nil {
            deadline = now.monotonic + member.configuration.options.proposalTimeout
        }
        guard
            early.keep(
                request, of: caller.call, until: deadline, byteCount: byteCount, limit: limit
            )
        else {
            return refuse(request, .overloaded, .overloaded)
        }
    }

    /// The approximate memory of a waiting request that has no commands, in bytes.
    private static var requestBytes: Int { 256 }

    private func submit(
        _ batch: consuming ProposalBatch, _ patience: Patience, _ completion: @escaping Completion,
        at now: Moment
    ) {
        guard begins(patience) else { return }
        let count = batch.count
        switch member.propose(batch, deadline: patience.deadline, at: now) {
        case .success(let sequences):
            proposalTimes.began(sequences.lowerBound, at: now.monotonic)
            pending.add(sequences, completion)
        case .failure(let rejection):
            completion(.failed(0..<count, .rejected(rejection.reason)))
        }
    }

    private func operate(
        _ operation: SessionOperation, _ patience: Patience,
        _ completion: @escaping SessionCompletion, at now: Moment
    ) {
        guard begins(patience) else { return }
        let batch = ProposalBatch(operation)
        switch member.propose(batch, deadline: patience.deadline, at: now) {
        case .success(let sequences): pending.add(sequences.lowerBound, completion)
        case .failure(let rejection): completion(.failure(.rejected(rejection.reason)))
        }
    }

    /// Marks the caller's async call as taken by the event loop, and gives it the sequence number of the next proposal.
    /// Returns false if the caller has already cancelled it.
    private func begins(_ patience: Patience) -> Bool {
        patience.call?.begin(as: member.replica?.proposals.outbox.nextSequence ?? 0) ?? true
    }

    private func read(
        _ consistency: ReadConsistency, _ patience: Patience, _ reader: Reader, at now: Moment
    ) {
        let token: UInt64 = readers.waiting.nextToken
        guard patience.call?.begin(as: token) ?? true else { return }
        // A read that does not wait may still be cancelled or time out by its id, so no other read may get that id.
        let keepsToken: Bool = isBlocking || patience.call != nil
        if let refusal = member.readRefusal {
            if keepsToken { readers.waiting.skipToken() }
            return reader.failure(refusal)
        }
        let reader: Reader =
            isBlocking ? limit(reader, consistency, id: token, for: patience, at: now) : reader
        let admission = member.replica?.read(
            token, consistency, deadline: patience.deadline, at: now)
        switch admission {
        case .readable:
            if keepsToken { readers.waiting.skipToken() }
            answer(reader, id: token)
        case .waits: readers.waiting.add(reader)
        case .overloaded, nil:
            if keepsToken { readers.waiting.skipToken() }
            reader.failure(.overloaded)
        }
    }

    @inline(never)
    private func limit(
        _ reader: Reader, _ consistency: ReadConsistency, id: UInt64, for caller: Patience,
        at now: Moment
    ) -> Reader {
        let checksFiles: Bool = Machine._durable != nil && consistency == .linearizable
        let checked: Reader = checksFiles ? BlockingDriver<Machine>.requiringReplay(reader) : reader
        let deadline: MonotonicTime = now.monotonic + member.configuration.options.readTimeout
        return blocking?.limits.limit(checked, id: id, for: caller, startDeadline: deadline)
            ?? checked
    }

    /// Starts a read between two event-loop iterations. If it could overtake earlier requests or
    /// actions, it is queued instead.
    func readAtOnce(_ consistency: ReadConsistency, _ reader: Reader) {
        guard !member.isStarting, !member.hasActions, !early.hasKept, inbox.requests.isEmpty
        else {
            return request(.read(consistency, Patience(), reader))
        }
        read(consistency, Patience(), reader, at: moment)
        wake()
    }

    private func withdrawRead(_ call: any RevocableCall) {
        blocking?.views.noteCancellation()
        guard let token = call.number, let reader = readers.waiting.remove(token) else { return }
        member.replica?.withdrawRead(token)
        reader.failure(.cancelled)
    }
}
