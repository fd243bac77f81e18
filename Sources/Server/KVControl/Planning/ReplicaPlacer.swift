// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Chooses the nodes of the groups: in different zones first, and then evenly.
struct ReplicaPlacer {
    /// The nodes that may get further replicas, sorted.
    let nodes: [MemberID]
    /// The zones of the nodes that may keep their replicas.
    private let zones: [MemberID: String]
    private let replicaCount: Int
    private let room: NodeRoom

    /// - Parameter absent: Nodes that keep their replicas, but get no others.
    init(_ usable: [ClusterMap.Node], absent: Set<MemberID>, replicaCount: Int, room: NodeRoom) {
        self.room = room
        nodes = usable.map(\.id).filter { !absent.contains($0) }
        zones = Dictionary(uniqueKeysWithValues: usable.map { ($0.id, $0.zone) })
        self.replicaCount = min(replicaCount, usable.count)
    }

    var nodeCount: Int { zones.count }

    func isFilled(_ placement: ClusterMap.Placement) -> Bool {
        (placement.nodes.count >= replicaCount || nodes.allSatisfy(placement.nodes.contains))
            && placement.nodes.allSatisfy { zones[$0] != nil }
    }

    /// The node that should take over one replica of a group; nil if there is none.
    func replacement(
        for old: MemberID, in placement: ClusterMap.Placement, among all: [ClusterMap.Placement]
    ) -> MemberID? {
        let load: [MemberID: Int] = Self.count(all.flatMap(\.nodes))
        let rest: [MemberID] = placement.nodes.filter { $0 != old }
        let free: [MemberID] = nodes.filter { !placement.nodes.contains($0) }
        return room.candidates(among: free, for: placement.group, in: all).min {
            (shared($0, rest), load[$0, default: 0]) < (shared($1, rest), load[$1, default: 0])
        }
    }

    /// Gives every group the right number of usable nodes, as far as there are any. Absent nodes are dropped first.
    /// - Parameter required: How many nodes a group gets even if no node with room is as good for the zones. It always gets one.
    func fill(_ placements: inout [ClusterMap.Placement], required: (GroupNumber) -> Int) {
        for index in placements.indices { placements[index].nodes.removeAll { zones[$0] == nil } }
        var load: [MemberID: Int] = Self.count(placements.flatMap(\.nodes))
        for index in placements.indices {
            let group: GroupNumber = placements[index].group
            var chosen: [MemberID] = placements[index].nodes
            func rank(_ node: MemberID) -> (Int, Int, Int, MemberID) {
                (nodes.contains(node) ? 0 : 1, shared(node, chosen), load[node, default: 0], node)
            }
            func isBetter(_ a: MemberID, _ b: MemberID) -> Bool { rank(a) < rank(b) }
            while chosen.count > replicaCount, let worst = chosen.max(by: isBetter) {
                chosen.removeAll { $0 == worst }
                load[worst, default: 0] -= 1
            }
            while chosen.count < replicaCount {
                let free: [MemberID] = nodes.filter { !chosen.contains($0) }
                let roomy: [MemberID] = room.candidates(among: free, for: group, in: placements)
                var best: MemberID? = roomy.min(by: isBetter)
                if chosen.count < max(1, required(group)) {
                    let crowding: Int = best.map { shared($0, chosen) } ?? .max
                    let ranks: [(Int, Double, Int, MemberID)] = free.filter {
                        shared($0, chosen) < crowding
                    }.map {
                        let excess: Double = room.excess(of: group, on: $0, in: placements)
                        return (shared($0, chosen), excess, load[$0, default: 0], $0)
                    }
                    best = ranks.min(by: <)?.3 ?? best
                }
                guard let best else { break }
                chosen.append(best)
                load[best, default: 0] += 1
            }
            placements[index].nodes = chosen
        }
    }

    /// Moves single replicas for as long as that spreads a group over more zones, or evens out two nodes.
    /// - Parameters:
    ///   - placements: The placements to change.
    ///   - skipped: Nodes that get no replicas.
    ///   - mayEvict: True if a node of a cache may get a replica that it has to evict keys for.
    func balanceReplicas(
        _ placements: inout [ClusterMap.Placement], skipping skipped: Set<MemberID>, mayEvict: Bool
    ) {
        var load: [MemberID: Int] = Self.count(
            placements.filter { !$0.isRetiring }.flatMap(\.nodes))
        var hasMoved: Bool = true
        while hasMoved {
            hasMoved = false
            for index in placements.indices where !placements[index].isRetiring {
                let chosen: [MemberID] = placements[index].nodes
                var best: (gain: (Int, Int), position: Int, node: MemberID)?
                for (position, old) in chosen.enumerated() {
                    let rest: [MemberID] = chosen.filter { $0 != old }
                    for new in nodes where !chosen.contains(new) && !skipped.contains(new) {
                        let gain: (Int, Int) = (
                            shared(old, rest) - shared(new, rest),
                            load[old, default: 0] - load[new, default: 0] - 1
                        )
                        guard gain > best?.gain ?? (0, 0) else { continue }
                        let group: GroupNumber = placements[index].group
                        if room.fits(group, on: new, in: placements)
                            || mayEvict && room.suits(group, on: new, in: placements)
                        {
                            best = (gain, position, new)
                        }
                    }
                }
                guard let (_, position, node) = best else { continue }
                load[chosen[position], default: 0] -= 1
                load[node, default: 0] += 1
                placements[index].nodes[position] = node
                hasMoved = true
            }
        }
    }

    /// Evens out the preferred leaders, also through a chain of groups.
    func balanceLeaders(_ placements: inout [ClusterMap.Placement]) {
        while let chain = leaderChain(in: placements) {
            for (index, node) in chain {
                placements[index].nodes = [node] + placements[index].nodes.filter { $0 != node }
            }
        }
    }

    /// New leaders of groups that together take one leadership from a node, and give it to one that has two fewer.
    private func leaderChain(in placements: [ClusterMap.Placement]) -> [(
        index: Int, node: MemberID
    )]? {
        var led: [MemberID: [Int]] = [:]
        for (index, placement) in placements.enumerated() where !placement.isRetiring {
            if let leader = placement.nodes.first { led[leader, default: []].append(index) }
        }
        for start in nodes {
            let most: Int = led[start, default: []].count - 2
            var chains: [(end: MemberID, steps: [(index: Int, node: MemberID)])] =
                most < 0 ? [] : [(start, [])]
            var next: Int = 0
            while next < chains.count {
                let (end, steps) = chains[next]
                next += 1
                if led[end, default: []].count <= most { return steps }
                for index in led[end, default: []] {
                    for node in placements[index].nodes
                    where nodes.contains(node) && !chains.contains(where: { $0.end == node }) {
                        chains.append((node, steps + [(index, node)]))
                    }
                }
            }
        }
        return nil
    }

    /// How many other nodes of a list are in a node's zone.
    private func shared(_ node: MemberID, _ others: [MemberID]) -> Int {
        guard let zone = zones[node], !zone.isEmpty else { return 0 }
        return others.count { $0 != node && zones[$0] == zone }
    }

    private static func count(_ nodes: [MemberID]) -> [MemberID: Int] {
        nodes.reduce(into: [:]) { $0[$1, default: 0] += 1 }
    }
}
