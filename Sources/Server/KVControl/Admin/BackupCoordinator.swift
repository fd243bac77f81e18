// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Carries out one `KV.GROUP SNAPSHOT`: it starts a snapshot of every group, at one point in time as clients see it.
///
/// Each group logs a barrier, and withholds its replies from there on. The barriers are lifted when all snapshots have
/// begun. So no client has seen a write that a snapshot lacks before it sent a write that another snapshot has.
final class BackupCoordinator {
    /// A snapshot that has begun.
    struct Snapshot {
        let group: GroupNumber
        let node: MemberID
        let index: LogIndex

        var reply: KVReply {
            .array([.number(group), .number(node.rawValue), .number(index.rawValue)])
        }
    }

    typealias Completion = (Result<[Snapshot], KVError>) -> Void

    private let member: MemberState
    private let calls: GroupCalls
    private let barrier: BackupBarrier
    /// nil once it has been called.
    private var completion: Completion?
    /// The replica that takes each group's snapshot, and the snapshot's index once it has begun.
    private var sources: [(group: GroupNumber, node: MemberID?, index: Int64?)] = []

    init(
        _ member: MemberState, _ calls: GroupCalls, _ milliseconds: UInt16,
        completion: @escaping Completion
    ) {
        (self.member, self.calls, self.completion) = (member, calls, completion)
        barrier = BackupBarrier(id: calls.uniqueNumber(), milliseconds: milliseconds)
    }

    /// Finds replicas that can begin at once, so that no group waits for one that is down or busy.
    /// - Parameter nodes: The nodes that the client can download from.
    func start(_ map: ClusterMap, on nodes: [MemberID]) {
        let all: Countdown = Countdown { [self] in drain() }
        var served: Set<GroupNumber> = []
        sources = ([.directory] + map.groupsWithData.map(\.id)).map { ($0, nil, nil) }
        for (index, (group, _, _)) in sources.enumerated() {
            let replicas: Countdown = Countdown { [self] in
                if sources[index].node == nil { refuse(group, isBusy: served.contains(group)) }
                all.leave()
            }
            all.enter()
            for node in group == .directory ? nodes : calls.table?[group]?.replicas ?? []
            where nodes.contains(node) && calls.table?.place(of: node)?.isDown == false {
                replicas.enter()
                calls.askState(of: group, on: node) { [self] state in
                    defer { replicas.leave() }
                    guard let state, state.hasLeader, state.isServing else { return }
                    served.insert(group)
                    guard !state.isTakingSnapshot else { return }
                    if sources[index].node == nil || node == calls.table?[group]?.leader {
                        sources[index].node = node
                    }
                }
            }
            replicas.leave()
        }
        all.leave()
    }

    private func refuse(_ group: GroupNumber, isBusy: Bool) {
        let text: String =
            isBusy
            ? "BUSY the replicas of group \(group) are writing snapshots: retry; not executed"
            : "CLUSTERDOWN group \(group) has no majority, or no replica on the named nodes: check kvcli group list; not executed"
        completion.take()?(.failure(KVError(text)))
    }

    /// Lets the open transactions across groups end. A group that has a lock at its barrier fails the backup.
    private func drain() {
        guard completion != nil else { return }
        let all: Countdown = Countdown { [self] in hold() }
        for (group, _, _) in sources {
            guard let leader = calls.table?[group]?.leader else { continue }
            calls.ask(.drain, of: group, on: leader, timeout: LockQueue.drainMilliseconds, in: all)
        }
        all.leave()
    }

    private func hold() {
        // A replica's timer starts later than this one. The margin allows for a clock that runs faster.
        let timeout: UInt64 = UInt64(barrier.milliseconds) * 4 / 5
        let deadline: UInt64 = member.now + timeout
        for (index, (group, node, _)) in sources.enumerated() {
            guard let node else { continue }
            calls.ask(.snapshot(barrier), of: group, on: node, timeout: timeout) { [self] reply in
                guard case .integer(let entry) = reply, member.now < deadline else {
                    return finish(
                        .failure(
                            KVError(
                                "TRYAGAIN group \(group) has not begun its snapshot in time: retry")
                        ))
                }
                sources[index].index = entry
                guard sources.allSatisfy({ $0.index != nil }) else { return }
                let begun: [Snapshot] = sources.compactMap { group, node, index in
                    node.map {
                        Snapshot(
                            group: group, node: $0, index: LogIndex(UInt64(clamping: index ?? 0)))
                    }
                }
                finish(.success(begun))
            }
        }
    }

    private func finish(_ result: Result<[Snapshot], KVError>) {
        guard let completion = completion.take() else { return }
        for (group, node, _) in sources {
            calls.call(group, on: node, KVCommand(MoveStep.resume(barrier: barrier.id))) { _ in }
        }
        completion(result)
    }
}
