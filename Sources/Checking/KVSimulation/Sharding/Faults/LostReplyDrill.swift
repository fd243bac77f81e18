// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation
internal import SwiftRaftNumerics

/// Lets writes take effect while their node hears nothing until it gives up, and compares its replies with the committed state.
///
/// Random faults are mostly over before a node's last attempt, so they seldom reach the code that gives up.
struct LostReplyDrill {
    let cluster: ShardedCluster
    let timeouts: EarlyTimeouts

    func run() {
        guard !cluster.scheduler.isOver else { return }
        loseCommit()
        loseLinks()
    }

    private func owner(of key: String) -> GroupNumber? {
        cluster.groups.map?.owners[KeySlot.of(Array(key.utf8))].group
    }

    /// A participant commits nothing from the decision of a transaction until after the coordinator's deadline.
    private func loseCommit() {
        let all: [String] = ShardedWorkloads.tags.map { "decided" + $0 }
        guard let other = all.first(where: { owner(of: $0) != owner(of: all[0]) }) else { return }
        let keys: [String] = [all[0], other]
        let connection: ClientConnection = cluster.connect(to: cluster.nodeIDs[0])
        timeouts.isActive = true
        timeouts.aimOutageAtCommit()
        let commands: [[String]] = ClientCall.transaction(keys.map { ["INCR", $0] })
        let replies: [Value] = cluster.call(commands, on: connection)
        timeouts.isActive = false
        connection.close()
        settle()
        guard replies.count == commands.count else { return }
        for key in keys { expectCount(of: key, after: Array(replies.suffix(1))) }
    }

    /// A node loses its link to a group several times in a row, each time just after the group has taken a write.
    private func loseLinks() {
        for key in ShardedWorkloads.tags.map({ "unanswered" + $0 }) {
            guard let group = owner(of: key),
                let node = cluster.nodeIDs.first(where: { id in
                    !cluster.replicas(of: group).contains { $0.nodeID == id }
                })
            else { continue }
            let observer = cluster.onSubmit
            cluster.onSubmit = { [unowned cluster] batch, replica in
                guard batch.commands.contains(where: { $0.firstRange(of: key.utf8) != nil }) else {
                    return
                }
                cluster.processes[node]?.sever(from: replica.nodeID)
                cluster.processes[replica.nodeID]?.sever(from: node)
            }
            let connection: ClientConnection = cluster.connect(to: node)
            let replies: [Value] = (0..<3).map { _ in
                defer { cluster.scheduler.run(for: .milliseconds(200)) }
                return cluster.call([["INCR", key]], on: connection).first
                    ?? .error("INDOUBT no reply")
            }
            cluster.onSubmit = observer
            connection.close()
            settle()
            return expectCount(of: key, after: replies)
        }
    }

    private func settle() {
        cluster.scheduler.run(for: .milliseconds(300))
        cluster.settlement.settle()
    }

    /// - Parameter replies: One for each request that increments the key.
    private func expectCount(of key: String, after replies: [Value]) {
        let least: Int = replies.count { $0.errorCode == nil }
        let most: Int = least + replies.count { $0.outcome == .unknown }
        let count: Int = cluster.settlement.query(["GET", key]).text.flatMap { Int($0) } ?? 0
        guard !cluster.scheduler.isOver, !(least...most).contains(count) else { return }
        cluster.violations.report(
            "every write has a truthful outcome",
            found: "\(key) is \(count) after the replies \(replies.map(\.outline))",
            expected: "\(least) to \(most) increments")
    }
}
