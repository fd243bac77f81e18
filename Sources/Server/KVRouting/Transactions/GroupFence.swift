// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Runs a command for all groups at a time when no transaction across groups is half applied.
///
/// Each group counts those transactions, and answers only while it has no locks. A read is valid if no count has changed
/// until it has begun everywhere. Otherwise it is repeated, and the leaders hold back new transactions until then.
final class GroupFence {
    private let operation: GroupOperation
    /// nil if a ``MergedWatch`` only needs a moment at which no transaction is half applied.
    private let request: RoutedRequest?
    private var holds: Bool
    private var groups: [RoutingTable.Group] = []

    init(_ operation: GroupOperation) {
        (self.operation, request) = (operation, operation.requests.first)
        // A write such as a flush cannot be repeated after a conflict, so it holds back transactions from the start.
        holds = request?.isRead != true
    }

    func start() {
        groups = operation.table?.groupsWithKeys(isForwarded: true) ?? []
        guard !holds else { return hold(after: []) }
        operation.gather(groups, { count($0, holds: false, $1) }, completion: run)
    }

    /// Asks one leader after the other to hold back new transactions. It uses the lock order, to avoid a deadlock.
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
        guard !request.isRead else { return read(request, after: before) }
        request.completion = { [self] in operation.end(with: [$0]) }
        operation.router.placer.place(request)
    }

    /// Sends the read, and right behind it asks each group for its transaction count again.
    ///
    /// A group answers as soon as the read has fixed the state that it will see, so a long read holds back no
    /// transactions.
    private func read(_ request: RoutedRequest, after before: [GroupOperation.Answer]) {
        var result: Reply?
        var conflict: (index: Int, answer: GroupOperation.Answer)?
        let both: Countdown = Countdown { [self] in
            if let result, conflict == nil { return operation.end(with: [result]) }
            let (index, answer): (Int, GroupOperation.Answer) = conflict ?? (0, .value(.null))
            // If the read has met a lock, the group has also rejected the request for its count.
            retry(index, holds || answer.refusal != nil ? answer : .locked)
        }
        both.enter()
        request.completion = { [self] reply in
            if case .buffer = reply { result = reply }
            result != nil || reply.isTurnedAway ? both.leave() : operation.end(with: [reply])
        }
        operation.router.placer.place(request)
        guard !operation.hasEnded else { return }
        operation.gather(groups, { count($0, holds: false, toLeader: request.goesToLeader, $1) }) {
            [self] after in
            operation.releaseHolders()
            conflict = after.indices.first { after[$0].value != before[$0].value }.map {
                ($0, after[$0])
            }
            if conflict != nil { operation.router.placer.cancelFanOut(with: nil) }
            if !operation.hasEnded { both.leave() }
        }
    }

    private func retry(_ index: Int, _ answer: GroupOperation.Answer) {
        operation.releaseHolders()
        operation.noteProgress(in: answer, from: groups[index].id)
        switch answer {
        case .refused(let text): return operation.end(with: [.refused(text)])
        case .value, .locked:
            if !exchange(&holds, with: true) { return start() }
        case .unavailable: break
        case .unknown: cover(.fenceInDoubt)
        }
        operation.isOverdue
            ? operation.end(with: [operation.refusal(by: groups[index].id)])
            : operation.pause(start)
    }

    private func count(
        _ group: RoutingTable.Group, holds: Bool, toLeader: Bool? = nil,
        _ done: @escaping (GroupOperation.Answer) -> Void
    ) {
        let link: GroupLink? = operation.link(to: group.id, toLeader: toLeader ?? self.holds)
        if holds {
            cover(.fenceHeld)
            operation.noteHolder(link)
        }
        operation.read(
            CrossGroupCommands.fence(holds: holds), .linearizable,
            SlotRoute(slot: SlotRoute.wholeGroup, epoch: group.digest ?? 0), on: link,
            completion: done)
    }
}
