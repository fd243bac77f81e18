// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Sends the requests of a plan's `CombinedReads`. The caller holds locks on the keys meanwhile, or compares their stamps.
struct ReadCombiner {
    let plan: TransactionPlan
    let owners: SlotOwners
    let operation: GroupOperation
    var consistency: ReadConsistency = .linearizable
    /// Gets the index of a part, and its answer.
    let onFailure: (Int, GroupOperation.Answer) -> Void

    /// - Parameter completion: Gets the plan's layout with the replies.
    func start(completion: @escaping (ReplyLayout) -> Void) {
        if plan.combinedReads.isEmpty {
            completion(plan.layout)
        } else {
            send(plan.combinedReads, completion)
        }
    }

    private func send(_ reads: CombinedReads, _ completion: @escaping (ReplyLayout) -> Void) {
        let requests: [(part: Int, command: KVCommand)] = reads.requests
        operation.gather(requests) { request, done in
            let part: TransactionPlan.Part = plan.parts[request.part]
            operation.read(
                request.command, consistency, owners.route(to: part.slot),
                on: operation.link(to: part.group, toLeader: false), completion: done)
        } completion: { answers in
            if let index = answers.firstIndex(where: { $0.value == nil }) {
                return onFailure(requests[index].part, answers[index])
            }
            var (reads, layout): (CombinedReads, ReplyLayout) = (reads, plan.layout)
            switch reads.take(answers.compactMap(\.value)) {
            case .needsRequests: send(reads, completion)
            case .outdated: onFailure(0, .locked)
            case .refused(let error): onFailure(0, .refused(error.text))
            case .done(let replies):
                layout.combined = replies
                completion(layout)
            }
        }
    }
}
