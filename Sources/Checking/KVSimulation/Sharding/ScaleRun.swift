// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation
internal import SwiftRaftNumerics

/// Grows a simulated cluster without faults, and counts its messages at each size.
package final class ScaleRun {
    /// What was measured at one size.
    package struct Row {
        package let nodeCount: Int
        package let groupCount: Int
        /// The virtual time from the plan for this size until it was carried out.
        package let rebalanceMilliseconds: Int
        /// The messages that the average node sends in an idle second.
        package let idleMessages: Int
        package let direct: Load
        package let proxied: Load
    }

    /// The messages between nodes for every 100 writes, heartbeats included.
    package struct Load {
        package let messages: Int
        /// Those that the busiest node sends, for every 10,000 writes.
        package let busiestNodeMessages: Int
    }

    private let cluster: ShardedCluster

    /// Starts a cluster of 3 nodes and 8 groups.
    package init() {
        var settings: ClusterSettings = ClusterSettings()
        (settings.groupCount, settings.zoneCount) = (8, 3)
        settings.replaceAfter = .seconds(5)
        var profile: SimulationProfile = SimulationProfile()
        (profile.spares, profile.eventLimit) = (45, .max)
        cluster = ShardedCluster(settings, profile)
        cluster.directory.start()
        cluster.callUntilServed((0..<1000).map { ["SET", "stable:\($0)", "x"] })
    }

    /// The first property that was violated; empty if none was.
    package var failureText: String { cluster.directory.failure?.description ?? "" }

    /// Joins nodes, adds 8 groups for every 3 of them, rebalances, and measures.
    /// - Returns: nil if a property was violated.
    package func grow(to nodeCount: Int) -> Row? {
        let (scheduler, checker) = (cluster.scheduler, cluster.settlement)
        for number in cluster.nodeIDs.count..<nodeCount {
            cluster.callUntilServed([["KV.MEMBER", "ADD", "joined-\(number):7000"]])
            scheduler.run(for: .seconds(10)) { cluster.groups.map?.nodes.count == number + 1 }
        }
        let start: MonotonicTime = scheduler.now
        let added: Int = nodeCount * 8 / 3 - (cluster.groups.map?.groups.count ?? 0)
        if added > 0 { cluster.callUntilServed([["KV.GROUP", "ADD", "\(added)"]]) }
        cluster.callUntilServed([["KV.GROUP", "REBALANCE"]])
        guard checker.settle(within: .seconds(120)), let map = cluster.groups.map else {
            return nil
        }
        let duration: Interval = scheduler.now - start
        checkBalance(map)
        let idle: [Int] = messages { scheduler.run(for: .seconds(1)) }
        let row: Row = Row(
            nodeCount: map.nodes.count, groupCount: map.groups.count,
            rebalanceMilliseconds: Int(duration.nanoseconds / 1_000_000),
            idleMessages: idle.reduce(0, +) / nodeCount,
            direct: write(map, kind: .client), proxied: write(map, kind: .proxy))
        let kept: Int = cluster.callUntilServed([["KEYS", "stable:*"]]).first?.texts.count ?? 0
        if kept != 1000 {
            cluster.violations.report(
                "a rebalance keeps all keys", found: "\(kept)", expected: "1000")
        }
        return failureText.isEmpty ? row : nil
    }

    /// Kills the nodes of one zone for good. They count as dead after 5 seconds.
    /// - Returns: The virtual milliseconds until all groups had their replicas again; nil if they did not get them.
    package func loseZone() -> Int? {
        let dead: [MemberID] = (cluster.groups.map?.nodes ?? []).filter { $0.zone == "zone-1" }.map(
            \.id)
        return DeadNodeDrill(cluster: cluster).run(killing: dead).map {
            Int($0.nanoseconds / 1_000_000)
        }
    }

    private func checkBalance(_ map: ClusterMap) {
        let shares: KeyValuePairs<String, [Int]> = [
            "slots per group": map.groups.map { map.owners.count(of: $0.id) },
            "replicas per node": map.nodes.map { node in
                map.groups.count { $0.replica(on: node.id) != nil }
            },
            "leaders per node": map.nodes.map { node in map.groups.count { $0.leader == node.id } },
        ]
        for (name, counts) in shares where (counts.max() ?? 0) - (counts.min() ?? 0) > 1 {
            cluster.violations.report(
                "a rebalance spreads evenly", found: "\(name): \(counts)",
                expected: "a difference of at most 1")
        }
    }

    /// Has one client for each group write 100 keys of that group, one after the other, so no entry has two writes.
    private func write(_ map: ClusterMap, kind: FrontEnd.Kind) -> Load {
        var runningCount: Int = map.groups.count
        func write(_ key: String, times: Int, on connection: ClientConnection) {
            guard times > 0 else { return runningCount -= 1 }
            connection.call([["INCR", key]]) { [unowned cluster] result in
                if result.replies.first?.integer == nil {
                    cluster.violations.report(
                        "a settled cluster serves", found: "\(result.replies)", expected: "a number"
                    )
                }
                write(key, times: times - 1, on: connection)
            }
        }
        let counts: [Int] = messages {
            for (index, group) in map.groups.enumerated() {
                let key: String? = (0...).lazy.map { "key:\($0)" }.first {
                    map.owners[KeySlot.of(Array($0.utf8))].group == group.id
                }
                let node: MemberID =
                    (kind == .client ? group.leader : nil) ?? map.nodes[index % map.nodes.count].id
                write(
                    key ?? "", times: 100, on: ClientConnection(to: node, kind: kind, in: cluster))
            }
            cluster.scheduler.run(for: .seconds(10)) { runningCount == 0 }
        }
        if runningCount > 0 {
            cluster.violations.report(
                "a settled cluster serves", found: "\(runningCount) clients wait", expected: "none")
        }
        return Load(
            messages: counts.reduce(0, +) / map.groups.count,
            busiestNodeMessages: 100 * (counts.max() ?? 0) / map.groups.count)
    }

    /// The messages that each node sends while `body` runs.
    private func messages(during body: () -> Void) -> [Int] {
        let before: [Int] = cluster.directory.hosts.map(\.sentFrames)
        body()
        return zip(cluster.directory.hosts, before).map { $0.sentFrames - $1 }
    }
}
