// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Runs a command for all groups at a time when no transaction across groups is half applied.
///
/// Each group counts those transactions, and answers only while it has no locks. A read is valid if no count has changed
/// meanwhile. Otherwise it is repeated while the leaders hold back new transactions.
final class GroupFence {
    private let operation: GroupOperation
    /// nil if the fence only has to create such a time, for a ``MergedWatch``.
    private let request: RoutedRequest?
    private var holds: Bool
    private var groups: [RoutingTable.Group] = []

    init(_ operation: GroupOperation) {
        (self.operation, request) = (operation, operation.requests.first)
        // A flush cannot be repeated.
        holds = request?.isRead != true
    }

    func start() {
        groups = operation.table?.groupsWithKeys(isForwarded: true) ?? []
        guard !holds else { return hold(after: []) }
        operation.gather(groups, { count($0, holds: false, $1) }, completion: run)
    }

    /// Goes through the groups in the order in which transactions lock them.
    private func hold(after counts: [GroupOperation.Answer]) {
        guard counts.count < groups.count, counts.allSatisfy({ $0.value != nil }) else {
            return run(counts)
        }
        count(groups[counts.count], holds: true) { [self] in hold(after: counts + [$0]) }
    }

    private func run(_ before: [GroupOperation.Answer]) {
        guard let request else { return operation.end(with: []) }
        if let index = before.firstIndex(where: { $0.value == nil }) {
            return retry(index, before[index])
        }
        guard request.isPermitted else {
            return operation.end(with: [.refused(Array(ErrorText.permissionsChanged.utf8))])
        }
        defer { operation.router.placer.place(request) }
        request.completion = { [self] reply in
            guard request.isRead, case .buffer = reply else { return operation.end(with: [reply]) }
            operation.gather(groups, { count($0, holds: false, $1) }) { [self] after in
                guard
                    let index = after.indices.first(where: { after[$0].value != before[$0].value })
                else {
                    return operation.end(with: [reply])
                }
                retry(index, after[index])
            }
        }
    }

    private func retry(_ index: Int, _ answer: GroupOperation.Answer) {
        operation.releaseHolders()
        operation.noteProgress(in: answer, from: groups[index].id)
        switch answer {
        case .refused(let text): return operation.end(with: [.refused(text)])
        case .value, .locked:
            if !exchange(&holds, with: true) { return start() }
        case .unavailable, .unknown: break
        }
        operation.isOverdue
            ? operation.end(with: [operation.refusal(by: groups[index].id)])
            : operation.pause(start)
    }

    private func count(
        _ group: RoutingTable.Group, holds: Bool, _ done: @escaping (GroupOperation.Answer) -> Void
    ) {
        let link: GroupLink? = operation.link(to: group.id, toLeader: self.holds)
        if holds { operation.noteHolder(link) }
        operation.read(
            CrossGroupCommands.fence(holds: holds), .linearizable,
            SlotRoute(slot: SlotRoute.wholeGroup, epoch: group.digest ?? 0), on: link,
            completion: done)
    }
}
