// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// A node's `--max-memory`, and the sizes of its replicas. The names are part of node protocol 2.
struct NodeCapacity: Codable, Sendable {
    struct Replica: Codable, Sendable {
        let group: GroupNumber
        let bytes: Int
    }

    let limit: Int?
    /// True if the node's policy can evict nearly all of its keys.
    let evicts: Bool
    let replicas: [Replica]

    init(_ dataLimit: DataLimit, _ reports: [GroupReport]) {
        let keys: Int = reports.reduce(0) { $0 + $1.statistics.keys }
        let keysWithTTL: Int = reports.reduce(0) { $0 + $1.statistics.keysWithDeadline }
        limit = dataLimit.own
        switch dataLimit.policy {
        case .noEviction: evicts = false
        case .volatileTTL, .volatileLRU: evicts = 10 * keysWithTTL > 9 * keys
        case .allKeysLRU: evicts = true
        }
        replicas = reports.map { Replica(group: $0.group, bytes: $0.statistics.datasetBytes) }
    }
}

/// Owns what the directory's leader has recently learned about the nodes' memory.
final class CapacitySurvey {
    private let member: MemberState
    private let calls: GroupCalls
    /// The nodes that have answered, and the largest size that each group has on them. Only looked up.
    private var nodes: [MemberID: NodeCapacity] = [:]
    private var sizes: [GroupNumber: Double] = [:]
    /// In milliseconds.
    private var validUntil: UInt64 = 0
    private var isAsking: Bool = false

    init(_ member: MemberState, _ calls: GroupCalls) { (self.member, self.calls) = (member, calls) }

    /// Asks the nodes again if their answers are old.
    /// - Returns: False until they have answered.
    func refresh(_ present: [MemberID]) -> Bool {
        guard isSupported, member.now >= validUntil else { return true }
        guard !exchange(&isAsking, with: true) else { return false }
        (nodes, sizes) = ([:], [:])
        let all: Countdown = Countdown { [self] in
            (isAsking, validUntil) = (false, member.now + 2000)
        }
        for node in present {
            all.enter()
            calls.ask(.capacity, of: .directory, on: node, timeout: 1000) { [self] reply in
                if case .bytes(let bytes) = reply {
                    nodes[node] = try? bytes.decoded() as NodeCapacity
                }
                for replica in nodes[node]?.replicas ?? [] {
                    sizes[replica.group] = max(sizes[replica.group] ?? 0, Double(replica.bytes))
                }
                all.leave()
            }
        }
        all.leave()
        return false
    }

    /// True if a node's planned replicas and one more fill at most nine tenths of its limit.
    func hasRoom(on node: MemberID, for group: GroupNumber, in placements: [ClusterMap.Placement])
        -> Bool
    {
        guard let capacity = nodes[node] else { return !isSupported }
        guard let limit = capacity.limit else { return true }
        let held: [ClusterMap.Placement] = placements.filter {
            $0.group == group || $0.nodes.contains(node)
        }
        return held.reduce(0) { $0 + sizes[$1.group, default: 0] } <= 0.9 * Double(limit)
    }

    func evicts(_ node: MemberID) -> Bool { nodes[node]?.evicts == true }

    private var isSupported: Bool { member.view.supports(KVStore.selfHealingVersion) }
}
