// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Runs one command across groups. It chooses the protocol, and repeats attempts that have changed nothing.
final class TransactionCoordinator {
    enum Result {
        case done(Reply)
        /// The command has had no effect.
        case refused(Reply)

        var reply: Reply {
            switch self {
            case .done(let reply), .refused(let reply): reply
            }
        }
    }

    var identity: RetryIdentity = .none
    var consistency: ReadConsistency = .linearizable
    /// False for a blocking pop that keeps waiting if it finds nothing. An empty result must then not enter the retry
    /// record.
    var recordsEmptyPop: Bool = true
    /// True if the caller has a fallback. The coordinator then gives up instead of locking for a read or waiting for a
    /// group.
    var isOptional: Bool = false
    private var command: KVCommand
    private let operation: GroupOperation
    private let completion: (Result) -> Void
    var hints: TransactionPlan.Hints = TransactionPlan.Hints()
    private var readConflicts: Int = 0
    /// How often a slot move has forced the splitting of a `BulkCommand` to start again.
    private var divisionCount: Int = 0
    var locksInOrder: Bool = false

    /// The number of conflicts after which a read takes locks instead of comparing stamps.
    static var optimisticReads: Int { 2 }
    private static var keysPerSlice: Int { 65_536 }

    init(_ command: KVCommand, in operation: GroupOperation, completion: @escaping (Result) -> Void)
    {
        (self.command, self.operation, self.completion) = (command, operation, completion)
    }

    /// Runs the command of an operation's only request.
    static func runRequest(
        _ command: KVCommand, in operation: GroupOperation, completion: @escaping (Result) -> Void
    ) {
        let request: RoutedRequest = operation.requests[0]
        let coordinator: TransactionCoordinator = TransactionCoordinator(
            command, in: operation, completion: completion)
        (coordinator.identity, coordinator.consistency) = (request.identity, request.consistency)
        coordinator.recordsEmptyPop = !request.isWaiting
        coordinator.start()
    }

    func start() {
        guard let table = operation.table, operation.requests.allSatisfy(\.isPermitted) else {
            return refuse(Array(ErrorText.permissionsChanged.utf8))
        }
        let owners: SlotOwners = table.map.owners
        do throws(KVError) {
            if hints.survey == nil, let choice = KeyChoice(command), !choice.isRead {
                return survey(choice, try TransactionPlan(try choice.survey(), owners), by: owners)
            }
            (hints.hasRemoteCalls, hints.isRecorded) = (table.supportsDatabases, identity.isSome)
            if hints.hasRemoteCalls, divideSlice(by: owners) { return operation.pause(start) }
            let plan: TransactionPlan = try TransactionPlan(command, owners, hints)
            if plan.isPlainRead, !identity.isSome, readConflicts < Self.optimisticReads {
                return read(
                    StampedRead(
                        plan: plan, owners: owners, consistency: consistency, operation: operation)
                ) {
                    [self] in completion(.done(.output($0)))
                }
            }
            guard !isOptional || !plan.isPlainRead else { return refuse([]) }
            if plan.isPlainRead { cover(.readTakesLocks) }
            // A lock would wait for a group that is known to be down.
            if let down = plan.parts.first(where: { !operation.isServing($0.group) }) {
                guard table.availability(of: down.group) != .down else {
                    return completion(.refused(operation.refusal(by: down.group)))
                }
                return retry(after: .unavailable, from: down.group)
            }
            attempt(plan, by: owners).start(inOrder: locksInOrder)
        } catch {
            refuse(error.text)
        }
    }

    /// Divides a part of a command with very many keys, so that other clients are served in between.
    /// - Returns: False if there is nothing left to divide.
    private func divideSlice(by owners: SlotOwners) -> Bool {
        if let bulk = hints.bulk, bulk.owners != owners {
            // Frequent moves could restart the split forever. After 8 restarts, the plan splits the command without
            // pauses.
            (hints.bulk, divisionCount) = (nil, divisionCount + 1)
        }
        guard hints.bulk?.isComplete != true, divisionCount < 8 else { return false }
        hints.bulk?.advance(keyCount: Self.keysPerSlice)
        if hints.bulk == nil { hints.bulk = BulkCommand(command, owners) }
        guard hints.bulk != nil else { return false }
        operation.restartDeadline()
        return true
    }

    private func survey(_ choice: KeyChoice, _ plan: TransactionPlan, by owners: SlotOwners) {
        let mayEnd: Bool = choice.isPop && (!identity.isSome || !recordsEmptyPop)
        let isEmpty: (KVReply) -> Bool = { mayEnd && $0.elements.allSatisfy(\.isNull) }
        var survey: StampedRead = StampedRead(
            plan: plan, owners: owners, consistency: .linearizable, operation: operation)
        // Only an empty result needs a second stamp. Any other result is checked again by the transaction's conditions.
        let isValidated: Bool = readConflicts < Self.optimisticReads
        survey.needsValidation = { isValidated && isEmpty($0) }
        read(survey) { [self] reply in
            if let error = ([reply] + reply.elements).first(where: \.isError) {
                return completion(.refused(.output(error)))
            }
            guard !isValidated || !isEmpty(reply) else {
                return completion(.refused(.output(.noArray)))
            }
            hints.survey = reply.elements
            start()
        }
    }

    private func read(_ read: StampedRead, then body: @escaping (KVReply) -> Void) {
        var read: StampedRead = read
        read.toLeaders = readConflicts > 0
        read.start { [self] result in
            switch result {
            case .value(let reply): body(reply)
            case .conflict:
                readConflicts += 1
                retry(after: .locked, from: read.plan.parts[0].group)
            case .failed(let group, let answer): retry(after: answer, from: group)
            }
        }
    }

    private func attempt(_ plan: TransactionPlan, by owners: SlotOwners) -> TransactionAttempt {
        TransactionAttempt(plan, by: owners, as: identity, in: operation) { [self] result in
            switch result {
            case .done(let reply): completion(.done(forClient(reply)))
            case .failed(let group, let answer):
                guard case .ended(let reply) = answer.value.flatMap(StepOutcome.init) else {
                    return retry(after: answer, from: group)
                }
                guard identity.isSome else {
                    return completion(.refused(forClient(.output(reply))))
                }
                attempt(plan, by: owners).confirm(reply)
            }
        }
    }

    private func retry(after answer: GroupOperation.Answer, from group: GroupNumber) {
        var pauses: Bool = false
        operation.noteProgress(in: answer, from: group)
        switch answer {
        case .refused(let text):
            guard text.starts(with: "OOM ".utf8) || text.starts(with: "NOSPACE ".utf8) else {
                return refuse(text)
            }
            // As in ``WriteAdmission``, a script may free memory. So run it again, without permission to add data.
            guard let script = command.withoutRoom else {
                return refuse(
                    command.id.kind == .transaction
                        ? ErrorText.transactionDiscarded(because: text) : text)
            }
            (command, hints.bulk) = (script, nil)
        case .locked: locksInOrder = true
        case .unavailable: pauses = true
        case .unknown:
            cover(.attemptRepeatedAfterDoubt)
            pauses = true
        case .value(let reply):
            // The caller has supplied the conditions, so a retry would fail in the same way until it chooses new ones.
            if hints.hasConditions, case .conditionFailed = StepOutcome(reply) {
                return completion(.refused(.output(.unmet)))
            }
            learn(from: StepOutcome(reply))
            guard hints.undeclaredKeys.count <= TransactionLimits.undeclaredKeys else {
                return refuse(KVError.tooManyUndeclaredKeys.text)
            }
        }
        guard !operation.isOverdue, !pauses || !isOptional else {
            return completion(.refused(operation.refusal(by: group)))
        }
        if pauses { operation.pause(start) } else { start() }
    }

    /// The home runs a script and a transaction alike, but `EXEC` has its own error for writes that a limit has undone.
    private func forClient(_ reply: Reply) -> Reply {
        guard case .output(.error(let error)) = reply, command.id.kind == .transaction,
            error.text.reversed().starts(with: "undone and nothing changed".utf8.reversed()),
            !error.text.starts(with: "EXECABORT".utf8)
        else { return reply }
        return .output(.error(KVError(text: ErrorText.discardedPrefix + error.text)))
    }

    private func learn(from outcome: StepOutcome?) {
        // The locks of the failed attempt may not have been released yet.
        locksInOrder = true
        switch outcome {
        case .outdated(let floor): operation.router.links.raiseTransactionTime(above: floor)
        case .conditionFailed: hints.survey = nil
        case .needsKey(let key): hints.undeclaredKeys.append(key)
        case .needsValue(let key): hints.wholeKeys.append(key)
        case nil, .prepared, .decided, .committed, .ended, .aborted, .alreadyDecided, .needsRound:
            break
        }
    }

    private func refuse(_ text: [UInt8]) { completion(.refused(.refused(text))) }
}
