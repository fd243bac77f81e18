// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft
import SwiftRaftNumerics

/// Coordinates one attempt of two-phase commit. It routes all steps up to the decision by one map.
final class TransactionAttempt {
    enum Result {
        /// The reply for the client. The transaction may have taken effect, so it must not be repeated.
        case done(Reply)
        /// The attempt has had no effect. The values are the group that stopped it, and that group's answer.
        case failed(GroupNumber, GroupOperation.Answer)
    }

    /// The progress of the current round. Only assertions read it.
    private enum Phase {
        case preparing
        /// `decide` may be in the home's log, so the coordinator must neither abort nor commit.
        case deciding
        /// The home has answered `decide` without recording a decision.
        case undecided
        case committing
    }

    private var phase: Phase = .preparing
    private let operation: GroupOperation
    private var plan: TransactionPlan
    private let owners: SlotOwners
    private var id: TransactionID
    /// The id of the previous round, until the participants have replaced its locks.
    private var previousID: TransactionID?
    private let identity: RetryIdentity
    private let completion: (Result) -> Void
    /// Each group's reply to `prepare`, indexed like the plan's parts; nil until the group has prepared.
    private var participants: [TransactionStep.Participant?]
    /// The indexes of the parts that may hold locks, and so need an `abort`. Part 0 is the home.
    private var prepared: [Int] = []

    init(
        _ plan: TransactionPlan, by owners: SlotOwners, as identity: RetryIdentity,
        in operation: GroupOperation, completion: @escaping (Result) -> Void
    ) {
        (self.plan, self.owners, self.identity) = (plan, owners, identity)
        (self.operation, self.completion) = (operation, completion)
        id = operation.router.links.newTransactionID()
        participants = plan.parts.map { _ in nil }
    }

    /// - Parameter inOrder: True to lock one group after the other, and to wait for locks.
    func start(inOrder: Bool) {
        operation.onDisconnect = { [self] in abort() }
        var order: [Int] = plan.parts.indices.sorted { plan.parts[$0].group < plan.parts[$1].group }
        guard plan.combinedReads.isEmpty else {
            return prepare(order.map { [$0] }[...], waits: true)
        }
        let isHomeLast: Bool = order.last == 0
        if isHomeLast { order.removeLast() }
        if inOrder || isHomeLast && order.count <= 1 {
            prepare(order.map { [$0] }[...], waits: true)
        } else {
            prepare([Array(plan.parts.indices.dropFirst())], waits: false)
        }
    }

    /// Asks the home for the retry record before a participant's refusal goes to the client.
    ///
    /// An earlier attempt of the same command may have committed, and caused the refusal by changing a watched key.
    func confirm(_ refusal: KVReply) {
        decide(plan.confirm(refusal, id, as: identity), isEmpty: true)
    }

    // MARK: Before the decision

    private func prepare(_ rounds: ArraySlice<[Int]>, waits: Bool) {
        assert(phase == .preparing, "no prepare follows the decide of its round")
        guard let round = rounds.first else {
            previousID = nil
            guard plan.combinedReads.isEmpty || !plan.layout.combined.isEmpty else {
                return combineReads()
            }
            assert(
                plan.parts.indices.dropFirst().allSatisfy {
                    prepared.contains($0) && participants[$0] != nil
                },
                "decide is sent only after every participant has prepared")
            assert(
                !waits || prepared.contains(0) || holdsNoLock(above: 0),
                "decide waits for locks only in ascending order of groups")
            do throws(KVError) {
                return decide(
                    try plan.decide(
                        id, waits: waits, participants.dropFirst().compactMap(\.self), as: identity)
                )
            } catch {
                return fail(0, .value(StepOutcome.ended(.error(error)).reply))
            }
        }
        assert(!round.contains { prepared.contains($0) }, "each part is prepared once per round")
        assert(
            !waits || round.count == 1 && holdsNoLock(above: round[0]),
            "prepare waits for locks in one group at a time, in ascending order")
        prepared += round
        operation.gather(round) { index, done in
            send(plan.prepare(index, id, waits: waits), for: plan.parts[index], completion: done)
        } completion: { [self] answers in
            var failure: (index: Int, answer: GroupOperation.Answer)?
            for (index, answer) in zip(round, answers) {
                if case .prepared(let participant) = answer.value.flatMap(StepOutcome.init) {
                    participants[index] = participant
                    continue
                }
                failure = failure ?? (index, answer)
                if case .unknown = answer {
                    cover(.prepareInDoubt)
                } else {
                    prepared.removeAll { $0 == index }
                }
            }
            guard let failure else { return prepare(rounds.dropFirst(), waits: waits) }
            fail(failure.index, failure.answer)
        }
    }

    /// True if waiting for a lock in this part's group cannot deadlock.
    private func holdsNoLock(above index: Int) -> Bool {
        prepared.allSatisfy { plan.parts[$0].group <= plan.parts[index].group }
    }

    /// Runs the reads that combine keys of several groups, while all keys are locked.
    ///
    /// If `decide` then succeeds, the home has not aborted the transaction, so no lock was released during the reads.
    private func combineReads() {
        ReadCombiner(plan: plan, owners: owners, operation: operation, onFailure: fail).start {
            [self] layout in
            plan.layout = layout
            prepare([], waits: true)
        }
    }

    /// Prepares the participants again under the next id. The home has already locked its own keys under that id.
    private func begin(_ round: CallRound) {
        assert(phase == .undecided, "a new round begins only after the home has ended the last")
        phase = .preparing
        cover(.nextRoundBegan)
        plan.begin(round)
        (previousID, id, prepared) = (id, id.next, [0])
        guard !plan.shouldBeDivided else { return fail(0, .refused(KVError.shipsTooMuch.text)) }
        operation.onDisconnect = { [self] in abort() }
        prepare([Array(plan.parts.indices.dropFirst())], waits: false)
    }

    /// Sends `decide`, and never repeats it.
    ///
    /// Links and members deliver it at most once. So after a refusal no copy can still commit, and it is safe to abort.
    private func decide(_ step: TransactionStep, isEmpty: Bool = false) {
        assert(phase == .preparing, "decide is sent once per round")
        assert(previousID == nil, "the previous round's locks are replaced before decide")
        phase = .deciding
        operation.onDisconnect = { [self] in abandon() }
        send(step, for: plan.parts[0], isEmpty: isEmpty, hasScripts: plan.hasScripts && !isEmpty) {
            [self] answer in
            assert(phase == .deciding, "decide is answered once")
            let outcome: StepOutcome? = answer.value.flatMap(StepOutcome.init)
            // A reply that cannot be read may be a decision, so the commands must not run again.
            let isUnknown: Bool =
                if case .unknown = answer { true } else {
                    outcome == nil && answer.value != nil
                }
            if isUnknown {
                cover(.decideInDoubt)
                return completion(.done(inDoubt(ErrorText.undecided(plan.parts[0].group))))
            }
            if case .decided = outcome { phase = .committing } else { phase = .undecided }
            switch outcome {
            case .decided(let commits, let reply):
                operation.restartDeadline()
                commit(
                    commits, replies: commits.map { _ in nil }, missing: Array(commits.indices),
                    own: reply, toLeaders: !operation.survivesFailover)
            case .ended(.error) where !identity.isSome && plan.layout.isBlock:
                // A `MULTI` block that ends with an error has changed nothing.
                fail(0, answer)
            case .needsRound(let round): begin(round)
            case .ended(let reply):
                abort()
                completion(.done(.output(reply)))
            case nil, .prepared, .committed, .aborted, .alreadyDecided, .outdated, .conditionFailed,
                .needsKey, .needsValue:
                fail(0, answer)
            }
        }
    }

    private func fail(_ index: Int, _ answer: GroupOperation.Answer) {
        abort()
        completion(.failed(plan.parts[index].group, answer))
    }

    private func abort() {
        assert(
            phase == .preparing || phase == .undecided,
            "the coordinator never aborts a transaction that the home may have decided")
        operation.onDisconnect = nil
        if let previous = previousID.take() {
            for part in plan.parts.dropFirst() {
                operation.post(.abort(previous, slot: part.slot), to: part.group)
            }
        }
        for index in exchange(&prepared, with: []) {
            operation.post(.abort(id, slot: plan.parts[index].slot), to: plan.parts[index].group)
        }
    }

    // MARK: After the decision

    private func commit(
        _ commits: [TransactionStep.Commit], replies: [KVReply?], missing: [Int], own: KVReply,
        toLeaders: Bool
    ) {
        assert(phase == .committing, "participants commit only after the home has decided")
        let owners: SlotOwners = operation.table?.map.owners ?? owners
        operation.gather(missing) { index, done in
            let command: KVCommand = KVCommand(TransactionStep.commit(commits[index]))
            let logged: LogCommand = LogCommand(
                id: command.id, makesDataGrow: false, expands: false, hasScripts: false,
                answerElements: 1)
            let link: GroupLink? = operation.link(
                to: owners[commits[index].slot].group, toLeader: toLeaders)
            operation.send(.log(logged), nil, command.encoded, .none, on: link, completion: done)
        } completion: { [self] answers in
            var (replies, left): ([KVReply?], [Int]) = (replies, [])
            for (index, answer) in zip(missing, answers) {
                guard case .committed(let reply) = answer.value.flatMap(StepOutcome.init) else {
                    left.append(index)
                    continue
                }
                replies[index] = reply
            }
            guard let late = left.first else { return finish(replies, own: own) }
            guard !operation.isOverdue else {
                cover(.commitOverdue)
                return completion(
                    .done(inDoubt(ErrorText.uncommitted(owners[commits[late].slot].group))))
            }
            cover(.commitRepeated)
            operation.pause { [self] in
                commit(commits, replies: replies, missing: left, own: own, toLeaders: false)
            }
        }
    }

    private func abandon() {
        let switchboard: Switchboard = operation.router.links.switchboard
        for part in plan.parts {
            guard let node = operation.link(to: part.group, toLeader: true)?.node else { continue }
            switchboard.send(
                .question(
                    .unanswered(from: switchboard.node), part.group,
                    .abandon(time: id.time, nonce: id.nonce)), to: node)
        }
    }

    private func finish(_ replies: [KVReply?], own: KVReply) {
        operation.onDisconnect = nil
        operation.post(
            identity.isSome ? .finishing(id, replies) : .finish(id, replies: nil),
            to: plan.parts[0].group)
        let all: [KVReply] = [own] + replies.map { $0 ?? .error(.transactionReplyLost) }
        let deliver: () -> Void = { [self] in completion(.done(.output(plan.layout.merge(all)))) }
        // Decoding a long reply has taken much of this event-loop iteration, so merge it in a later one.
        plan.layout.isLong ? operation.pause(deliver) : deliver()
    }

    // MARK: Sending

    /// - Parameter isEmpty: True if the step has none of the part's commands.
    private func send(
        _ step: TransactionStep, for part: TransactionPlan.Part, isEmpty: Bool = false,
        hasScripts: Bool = false,
        completion: @escaping (GroupOperation.Answer) -> Void
    ) {
        let command: KVCommand = KVCommand(step)
        let logged: LogCommand = LogCommand(
            id: command.id, makesDataGrow: part.makesDataGrow && !isEmpty,
            expands: part.expands && !isEmpty,
            hasScripts: hasScripts, answerElements: 1)
        if case .decide = step {
            return KeyReservation.decide(
                logged, command.encoded, owners.route(to: part.slot), in: part.group,
                hasLocks: prepared.contains(0), for: operation, completion: completion)
        }
        operation.send(
            .log(logged), nil, command.encoded, owners.route(to: part.slot),
            on: operation.link(to: part.group, toLeader: true), completion: completion)
    }

    private func inDoubt(_ text: String) -> Reply {
        guard operation.requests.contains(where: \.isWrite) else {
            cover(.lockedReadInDoubt)
            return .failed(.outcomeUnknown)
        }
        operation.router.connection.context.outbox.count { $0.writesInDoubt += 1 }
        return .refused(Array(text.utf8))
    }
}

extension ErrorText {
    fileprivate static func undecided(_ group: GroupNumber) -> String {
        "INDOUBT group \(group), which decides this transaction, has not answered: it may still take effect, in all groups or in none"
    }

    fileprivate static func uncommitted(_ group: GroupNumber) -> String {
        "INDOUBT group \(group) has not answered: the transaction is committed, and takes effect there once the group has a majority; do not repeat it"
    }
}
