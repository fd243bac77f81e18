// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Reads keys of several groups at one point in time, without locks and without a log entry.
///
/// A *stamp* is a checksum of the versions of a group's keys. The read gets stamps before and after the values, and is
/// valid if they are equal.
struct StampedRead {
    enum Result {
        case value(KVReply)
        /// A key has changed or was locked.
        case conflict
        case failed(GroupNumber, GroupOperation.Answer)
    }

    let plan: TransactionPlan
    let owners: SlotOwners
    let consistency: ReadConsistency
    let operation: GroupOperation
    var toLeaders: Bool = false
    /// Returns false for a reply that need not be from one point in time. The second stamps are then skipped.
    var needsValidation: (KVReply) -> Bool = { _ in true }

    func start(completion: @escaping (Result) -> Void) {
        let parts: [TransactionPlan.Part] = plan.parts
        // In each group, the stamp comes first.
        let reads: [(part: TransactionPlan.Part, command: KVCommand)] =
            parts.map { ($0, CrossGroupCommands.stamp(of: $0.keys.map(\.name))) }
            + parts.map { ($0, $0.commands) }
        operation.gather(reads, send) { answers in
            if let failure = failure(among: answers) { return completion(failure) }
            let combiner: ReadCombiner = ReadCombiner(
                plan: plan, owners: owners, operation: operation, consistency: consistency
            ) { index, answer in
                if case .locked = answer {
                    completion(.conflict)
                } else {
                    completion(.failed(parts[index].group, answer))
                }
            }
            combiner.start { layout in
                let reply: KVReply = layout.merge(answers[parts.count...].compactMap(\.value))
                guard consistency == .linearizable, needsValidation(reply) else {
                    return completion(.value(reply))
                }
                let isTracked: Bool = track()
                operation.gather(reads[..<parts.count], send) { stamps in
                    if let failure = failure(among: stamps) { return completion(failure) }
                    guard zip(stamps, answers).allSatisfy({ $0.value == $1.value }) else {
                        return completion(.conflict)
                    }
                    if isTracked { operation.requests.first?.tracked = nil }
                    completion(.value(reply))
                }
            }
        }
    }

    private func send(
        _ read: (part: TransactionPlan.Part, command: KVCommand),
        _ done: @escaping (GroupOperation.Answer) -> Void
    ) {
        operation.read(
            read.command, consistency, owners.route(to: read.part.slot).spanning,
            on: operation.link(to: read.part.group, toLeader: toLeaders), completion: done)
    }

    private func failure(among answers: [GroupOperation.Answer]) -> Result? {
        guard let index = answers.firstIndex(where: { $0.value == nil }) else { return nil }
        if case .locked = answers[index] { return .conflict }
        return .failed(plan.parts[index % plan.parts.count].group, answers[index])
    }

    /// Registers the keys for `CLIENT TRACKING` just before the second stamps, which show that no change was missed.
    private func track() -> Bool {
        guard let tracking = operation.router.tracking,
            operation.requests.first?.tracked?.keys.isEmpty == false
        else { return false }
        for part in plan.parts {
            if let link = operation.link(to: part.group, toLeader: toLeaders) {
                tracking.track(part.keys.map(\.name), on: link)
            }
        }
        return true
    }
}
