// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Collects the figures of all groups' transactions for `KV.GROUP STATUS`. It owns nothing.
enum TransactionSurvey {
    /// In milliseconds. It is short, because the status is needed most when a node hangs.
    private static var timeout: UInt64 { 500 }

    /// Asks every reachable replica, which needs no majority.
    /// - Parameter completion: Gets one row for each group.
    static func run(_ calls: GroupCalls, completion: @escaping ([KVReply]) -> Void) {
        guard let table = calls.table, table.supportsTransactions, !table.map.groups.isEmpty else {
            return completion([])
        }
        let groups: [RoutingTable.Group] = table.groups.filter {
            $0.id != .directory || table.mayHaveKeys(.directory)
        }
        var answers: [[TransactionStatistics]] = groups.map { _ in [] }
        let all: Countdown = Countdown {
            completion(zip(groups, answers).map { row(of: $0.id, $1) })
        }
        for (index, group) in groups.enumerated() {
            for node in group.replicas {
                calls.ask(.transactions, of: group.id, on: node, timeout: timeout, in: all) {
                    guard let figures = $0?.decoded(as: TransactionStatistics.self) else { return }
                    let position: Int = node == group.leader ? 0 : answers[index].count
                    answers[index].insert(figures, at: position)
                }
            }
        }
        all.leave()
    }

    /// Locks are replicated, so they come from one replica. Each replica has its own waits.
    /// - Parameter replicas: The answers, the leader's first.
    private static func row(of group: GroupNumber, _ replicas: [TransactionStatistics]) -> KVReply {
        guard let first = replicas.first else { return .map(["group": .number(group)]) }
        let waiting: Int = replicas.map(\.waitingCount).reduce(0, &+)
        let waits: UInt64 = replicas.map(\.waitCount).reduce(0, &+)
        let timeouts: UInt64 = replicas.map(\.timeoutCount).reduce(0, &+)
        return .map([
            "group": .number(group), "open": .number(first.openCount),
            "oldest_ms": .number(first.oldestMilliseconds),
            "locked_keys": .number(first.lockedKeyCount), "waiting": .number(waiting),
            "waits": .number(waits), "timeouts": .number(timeouts),
        ])
    }
}
