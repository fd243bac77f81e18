// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Runs the transactions of several clients as one, on an internal connection, and divides the reply among them.
final class TransactionBatch {
    struct Outcomes {
        /// One for each member; nil if it has had no effect, and has to run again.
        let results: [TransactionCoordinator.Result?]
        /// True if a group has not answered, or a lock has not been released.
        var hasTimedOut: Bool = false
    }

    private let members: [QueuedTransaction]
    private let operation: GroupOperation
    private let completion: (Outcomes) -> Void

    init(
        _ members: [QueuedTransaction], on router: ConnectionRouter,
        completion: @escaping (Outcomes) -> Void
    ) {
        (self.members, self.completion) = (members, completion)
        operation = router.openOperation(for: members.map(\.request))
    }

    func start() {
        operation.survivesFailover = members.contains { $0.request.isWaiting }
        // A client that has left must not take an element. Its other writes may still take effect.
        operation.mayDecide = { [members] in
            !members.allSatisfy(\.isWithdrawn)
                && !members.contains {
                    !$0.request.isPermitted || $0.request.isWaiting && $0.isWithdrawn
                }
        }
        if case .pop = members[0].shape.kind {
            if members.count > 1 { cover(.popBatchStarted) }
            return PopCoordinator(members, in: operation, completion: finishPops).start()
        }
        guard members.count > 1 else {
            return TransactionCoordinator.runRequest(members[0].command, in: operation) { [self] in
                guard case .done = $0 else { return fail(with: $0) }
                end(Outcomes(results: [$0], hasTimedOut: $0.reply.isTimeout))
            }
        }
        let coordinator: TransactionCoordinator = TransactionCoordinator(
            KVCommand(atomically: members.flatMap(\.items)), in: operation, completion: finish)
        cover(.writeBatchStarted)
        coordinator.hints.isBatch = true
        coordinator.start()
    }

    private func finish(_ result: TransactionCoordinator.Result) {
        guard case .done(.output(.array(let replies))) = result else { return fail(with: result) }
        var rest: ArraySlice<KVReply> = replies[...]
        let results: [TransactionCoordinator.Result?] = members.map { member in
            let own: [KVReply] = member.items.map { _ in
                rest.popFirst() ?? .error(.transactionReplyLost)
            }
            return .done(.output(member.command.id.kind == .transaction ? .array(own) : own[0]))
        }
        end(Outcomes(results: results))
    }

    private func finishPops(_ result: TransactionCoordinator.Result, hasRun: [Bool]) {
        guard case .done(.output(.array(let replies))) = result else {
            return fail(with: result, hasRun: hasRun)
        }
        var rest: ArraySlice<KVReply> = replies[...]
        let results: [TransactionCoordinator.Result?] = members.indices.map { index in
            guard index < hasRun.count else { return nil }
            guard hasRun[index] else { return .refused(.output(.noArray)) }
            let reply: KVReply = rest.popFirst() ?? .error(.transactionReplyLost)
            // Another client was faster, but a later key may have an element.
            return reply.isNull ? nil : .done(.output(reply))
        }
        end(Outcomes(results: results))
    }

    /// - Parameter hasRun: For each of the first members, whether it was a part of the transaction; nil if all were.
    private func fail(with result: TransactionCoordinator.Result, hasRun: [Bool]? = nil) {
        var results: [TransactionCoordinator.Result?] = members.map { _ in nil }
        if case .done = result {
            if members.count > 1 { cover(hasRun == nil ? .writeBatchInDoubt : .popBatchInDoubt) }
            results = members.indices.map {
                hasRun == nil || hasRun?.dropFirst($0).first == true ? result : nil
            }
        } else if !members.contains(where: \.isWithdrawn) {
            if members.count == 1 { results = [result] }
            for member in members { member.batchLimit = members.count / 2 }
        }
        end(Outcomes(results: results, hasTimedOut: result.reply.isTimeout))
    }

    private func end(_ outcomes: Outcomes) {
        for case (let member, .done?) in zip(members, outcomes.results)
        where !member.operation.hasEnded {
            member.operation.router.attachments.adoptWrites(of: operation.router.attachments)
        }
        operation.router.attachments.forgetWrites()
        operation.discard()
        operation.releaseHolders()
        operation.router.endOperation(resuming: [])
        completion(outcomes)
    }
}

extension Reply {
    fileprivate var isTimeout: Bool {
        guard case .refused(let text) = self else { return false }
        return ["TRYAGAIN", "CLUSTERDOWN", "INDOUBT"].contains { text.starts(with: $0.utf8) }
    }
}
