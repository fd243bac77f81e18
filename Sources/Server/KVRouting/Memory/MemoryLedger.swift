// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVStateMachine
package import Raft

/// What one node knows about the memory of all nodes. Nothing of it is logged, and what another node has said expires.
package struct MemoryLedger {
    private struct Node {
        let id: MemberID
        var limits: MemorySize = MemorySize()
        var replicas: [GroupNumber: ReplicaUsage] = [:]
        /// The sum of what its replicas count with.
        var used: MemorySize = MemorySize()
        var expiresAt: UInt64 = .max
    }

    /// This node comes first.
    private var nodes: [Node]
    private var local: LocalUsage = LocalUsage()
    /// The replica of each group that is furthest ahead.
    private var newest: [GroupNumber: ReplicaUsage] = [:]
    /// The time of the latest review in milliseconds, and the map at that time.
    private var now: UInt64 = 0
    private var map: ClusterMap?
    /// Until this time, every report is complete. After a move, a report about only its target would count keys twice.
    private var completeUntil: UInt64 = 0

    private static var lifetimeMilliseconds: UInt64 { 3000 }

    init(node: MemberID) { nodes = [Node(id: node)] }

    /// This node's limits; 0 stands for none.
    package var limits: MemorySize {
        get { nodes[0].limits }
        set { nodes[0].limits = newValue }
    }

    package var hasLimits: Bool { nodes.contains { $0.limits != MemorySize() } }

    // MARK: Recording

    /// Takes the measurement of a local replica.
    package mutating func record(_ usage: ReplicaUsage, owners: SlotOwners) {
        if local.record(usage, owners: owners) { return copyLocal() }
        set(local[usage.group], of: usage.group, at: 0)
    }

    /// Forgets a local replica that has stopped.
    package mutating func remove(_ group: GroupNumber) {
        local.remove(group)
        set(nil, of: group, at: 0)
        copyLocal()
    }

    /// Takes another node's report.
    package mutating func receive(_ report: NodeUsage) {
        if report.isComplete, !nodes.contains(where: { $0.id == report.node }) {
            nodes.append(Node(id: report.node))
        }
        guard let index = nodes.firstIndex(where: { $0.id == report.node }), index > 0 else {
            return
        }
        let listed: [ReplicaUsage] = report.replicas.filter { isListed($0.group, on: report.node) }
        for usage in listed { set(usage, of: usage.group, at: index) }
        guard report.isComplete else { return }
        (nodes[index].limits, nodes[index].expiresAt) = (
            report.limits, now + Self.lifetimeMilliseconds
        )
        clear(at: index, except: Set(listed.map(\.group)))
    }

    /// Drops the reports that have expired.
    package mutating func review(_ map: ClusterMap?, at now: UInt64) {
        (self.map, self.now) = (map, now)
        while let index = nodes.firstIndex(where: { $0.expiresAt <= now }) {
            clear(at: index, except: [])
            nodes.remove(at: index)
        }
        if local.review(at: now, newest: newest) { copyLocal() }
    }

    /// A node may not know yet that its replica was removed. A directory without keys is limited only by the local node.
    private func isListed(_ group: GroupNumber, on node: MemberID) -> Bool {
        guard let map else { return true }
        return group == .directory
            ? map.owners.includes(group) : map.group(group)?.replica(on: node) != nil
    }

    private mutating func copyLocal() {
        completeUntil = now + Self.lifetimeMilliseconds
        for group in local.groups { set(local[group], of: group, at: 0) }
    }

    private mutating func clear(at index: Int, except kept: Set<GroupNumber>) {
        for group in nodes[index].replicas.keys.sorted() where !kept.contains(group) {
            set(nil, of: group, at: index)
        }
    }

    private mutating func set(_ usage: ReplicaUsage?, of group: GroupNumber, at index: Int) {
        guard nodes[index].replicas[group] != usage else { return }
        count(group, with: -)
        nodes[index].replicas[group] = usage
        newest[group] = nodes.lazy.compactMap { $0.replicas[group] }.max { $0.index < $1.index }
        count(group, with: +)
    }

    private mutating func count(
        _ group: GroupNumber, with change: (MemorySize, MemorySize) -> MemorySize
    ) {
        let ahead: ReplicaUsage? = newest[group]
        for index in nodes.indices {
            guard let size = nodes[index].replicas[group]?.size(following: ahead) else { continue }
            nodes[index].used = change(nodes[index].used, size)
        }
    }

    // MARK: Reading

    /// This node's report about one replica, or about all.
    package func report(of group: GroupNumber? = nil) -> NodeUsage {
        let group: GroupNumber? = now < completeUntil ? nil : group
        let groups: [GroupNumber] = group.map { [$0] } ?? local.groups
        return NodeUsage(
            node: nodes[0].id, limits: limits,
            replicas: groups.compactMap { nodes[0].replicas[$0] }, isComplete: group == nil)
    }

    /// The level of a group's fullest node; nil if none has a limit.
    package func level(_ kind: MemoryKind, for group: GroupNumber) -> MemoryLevel? {
        nodes.lazy.compactMap { $0.replicas[group] == nil ? nil : Self.level(kind, of: $0) }.min {
            $0.free < $1.free
        }
    }

    package func level(_ kind: MemoryKind, on node: MemberID) -> MemoryLevel? {
        nodes.first { $0.id == node }.flatMap { Self.level(kind, of: $0) }
    }

    private static func level(_ kind: MemoryKind, of node: Node) -> MemoryLevel? {
        guard node.limits[kind] > 0 else { return nil }
        return MemoryLevel(
            node: node.id, kind: kind, limit: node.limits[kind], used: node.used[kind])
    }

    package func newestSize(of group: GroupNumber) -> MemorySize {
        newest[group]?.size ?? MemorySize()
    }

    /// The groups in which an eviction would make room on a node, and what they hold there.
    package func evictableGroups(at level: MemoryLevel, by policy: EvictionPolicy) -> [(
        group: GroupNumber, bytes: Int
    )] {
        guard let node = nodes.first(where: { $0.id == level.node }) else { return [] }
        return node.replicas.keys.sorted().compactMap { group in
            guard let usage = node.replicas[group], usage.role != .stuck, let ahead = newest[group],
                policy.evictsAllKeys ? ahead.hasKeys : ahead.hasKeysWithTTL
            else { return nil }
            let bytes: Int = usage.size(following: ahead)[level.kind]
            return bytes > 0 ? (group, bytes) : nil
        }
    }

    /// The nodes that can choose a group's victims, the best first. Only the replica that serves a read knows of it.
    package func choosers(of group: GroupNumber) -> [MemberID] {
        nodes.compactMap { node -> (UInt8, UInt8, MemberID)? in
            guard let usage = node.replicas[group], usage.role == .leader || usage.role == .follower
            else { return nil }
            return (usage.reads, usage.role.rawValue, node.id)
        }.sorted { $0 > $1 }.map(\.2)
    }
}
