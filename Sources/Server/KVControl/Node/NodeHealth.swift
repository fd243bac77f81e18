// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Owns what this node has observed of the others: which are unreachable since when, and which have replaced others.
///
/// Every node keeps it, so a new leader of the directory does not start the timers again.
final class NodeHealth {
    /// A node that has joined at the peer address of an earlier one.
    struct Succession {
        let old: MemberID
        let new: MemberID
        let since: UInt64
    }

    /// The nodes that must not be counted on: they are unreachable, offline or removed.
    private(set) var absent: Set<MemberID> = []
    /// Those whose new node has no replicas yet.
    private(set) var successions: [Succession] = []

    private let member: MemberState
    private let calls: GroupCalls
    /// The offline nodes that have not answered their latest probe. Only looked up.
    private var silent: Set<MemberID> = []
    private var nextProbe: UInt64 = 0
    /// Times in milliseconds. Only looked up and sorted.
    private var unreachableSince: [MemberID: UInt64] = [:]
    /// The latest node at each peer address. Only looked up.
    private var nodeAtAddress: [String: MemberID] = [:]

    /// How long the replicas of a replaced node wait for its successor to start.
    private static var successionMilliseconds: UInt64 { 60_000 }

    init(_ member: MemberState, _ calls: GroupCalls) { (self.member, self.calls) = (member, calls) }

    /// The nodes that have been unreachable for at least so long, sorted.
    func unreachable(for time: Interval = .seconds(0)) -> [MemberID] {
        unreachableSince.keys.sorted().filter {
            member.now - unreachableSince[$0, default: member.now] >= time.nanoseconds / 1_000_000
        }
    }

    func update(_ map: ClusterMap, _ places: [MemberPlace]) {
        guard let status = member.status, let configuration = status.configuration else { return }
        var reachable: Set<MemberID> = Set(places.filter { !$0.isDown }.map(\.id))
        // A process that hangs keeps its connections.
        for follower in status.followers where follower.silence > member.options.process.downAfter {
            reachable.remove(follower.member)
        }
        probe(map.nodes.filter { $0.isOffline == true }.map(\.id), places)
        reachable.subtract(silent)
        var since: [MemberID: UInt64] = [:]
        for peer in configuration.members where !reachable.contains(peer.id) {
            since[peer.id] = unreachableSince[peer.id] ?? member.now
        }
        unreachableSince = since
        let staying: [MemberID] = configuration.change?.members ?? configuration.members.map(\.id)
        absent = Set(map.nodes.map(\.id) + map.groups.flatMap { $0.replicas.map(\.node) })
        absent.subtract(
            staying.filter { reachable.contains($0) && map.node($0)?.isOffline != true })
        updateSuccessions(map, configuration.members.filter { staying.contains($0.id) })
    }

    /// Only the leader has heartbeats with every node. The others ask, to tell a hanging node from a starting one.
    private func probe(_ offline: [MemberID], _ places: [MemberPlace]) {
        let connected: [MemberID] = offline.filter { node in
            node != member.status?.member && places.contains { $0.id == node && !$0.isDown }
        }
        silent.formIntersection(connected)
        guard !connected.isEmpty, member.now >= nextProbe else { return }
        nextProbe = member.now + 1000
        for node in connected {
            calls.ask(.applied(0), of: .directory, on: node, timeout: 1000) { [weak self] reply in
                if reply == nil { self?.silent.insert(node) } else { self?.silent.remove(node) }
            }
        }
    }

    private func updateSuccessions(_ map: ClusterMap, _ peers: [Peer]) {
        for peer in peers {
            guard let old = nodeAtAddress.updateValue(peer.id, forKey: peer.address), old < peer.id,
                !peers.contains(where: { $0.id == old })
            else { continue }
            successions.append(Succession(old: old, new: peer.id, since: member.now))
        }
        successions.removeAll { succession in
            member.now >= succession.since + Self.successionMilliseconds
                || map.node(succession.new)?.isDraining == true
                || map.groups.contains { $0.placement.nodes.contains(succession.new) }
        }
    }
}
