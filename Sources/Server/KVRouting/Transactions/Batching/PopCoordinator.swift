// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Runs a `PopBatch`: it reads the lengths of the keys, and then runs the pops that have an element as one transaction.
final class PopCoordinator {
    private let batch: PopBatch
    private let count: Int
    private let hasFinalPop: Bool
    private let operation: GroupOperation
    /// Gets the transaction's result, and for each leading pop whether the transaction included it. Pops beyond that
    /// array must run again.
    private let completion: (TransactionCoordinator.Result, [Bool]) -> Void
    private var slack: Int = 0
    private var readConflicts: Int = 0

    init(
        _ members: [QueuedTransaction], in operation: GroupOperation,
        completion: @escaping (TransactionCoordinator.Result, [Bool]) -> Void
    ) {
        batch = PopBatch(
            members.compactMap { member in
                member.choice.map { PopBatch.Pop($0, isFinal: member.isFinal) }
            })
        (count, hasFinalPop) = (members.count, members.contains(where: \.isFinal))
        (self.operation, self.completion) = (operation, completion)
    }

    func start() {
        guard let owners = operation.table?.map.owners, operation.mayDecide() else {
            return refuse(.withdrawn)
        }
        let plan: TransactionPlan
        do throws(KVError) { plan = try TransactionPlan(batch.survey, owners) } catch {
            return refuse(.refused(error.text))
        }
        // After too many conflicts, a transaction confirms that the keys are empty.
        let mayEnd: Bool = !hasFinalPop || readConflicts < TransactionCoordinator.optimisticReads
        let isEmpty: (KVReply) -> Bool = { [batch] in mayEnd && batch.isEmpty(by: $0.elements) }
        var survey: StampedRead = StampedRead(
            plan: plan, owners: owners, consistency: .linearizable, operation: operation)
        survey.toLeaders = readConflicts > 0
        survey.needsValidation = { [hasFinalPop] in hasFinalPop && isEmpty($0) }
        survey.start { [self] result in
            switch result {
            case .value(let reply) where reply.isError: refuse(.output(reply))
            case .value(let reply): run(by: reply.elements, isEmpty: isEmpty(reply))
            case .conflict:
                readConflicts += 1
                operation.restartDeadline()
                start()
            case .failed(let group, let answer):
                if let text = answer.refusal { return refuse(.refused(text)) }
                operation.noteProgress(in: answer, from: group)
                operation.isOverdue ? refuse(operation.refusal(by: group)) : operation.pause(start)
            }
        }
    }

    private func run(by lengths: [KVReply], isEmpty: Bool) {
        let assignment: PopBatch.Assignment = batch.assign(
            by: lengths, slack: isEmpty ? 0 : min(slack, count / batch.keys.count))
        for (key, hasSurplus) in zip(batch.keys, assignment.hasSurplus) {
            operation.router.links.transactions.noteBacklog(hasSurplus, in: key, at: operation.now)
        }
        let hasRun: [Bool] = assignment.commands.map { $0 != nil }
        guard !isEmpty else { return completion(.done(.output(.array([]))), hasRun) }
        operation.restartDeadline()
        let coordinator: TransactionCoordinator = TransactionCoordinator(
            KVCommand(atomically: assignment.commands.compactMap(\.self)), in: operation
        ) { [self] result in
            guard case .refused(.output(.unmet)) = result else { return completion(result, hasRun) }
            slack = min(2 * slack + 1, count)
            start()
        }
        // Other front ends are likely to have woken their clients too.
        (coordinator.hints, coordinator.locksInOrder) = (assignment.hints, count > 1 || slack > 0)
        coordinator.start()
    }

    private func refuse(_ reply: Reply) { completion(.refused(reply), []) }
}
