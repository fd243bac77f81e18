// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// A Sentinel or Cluster request whose reply depends on who leads.
enum LeaderQuestion {
    case masters, master, masterAddress, replicas, sentinels
    case slots, shards, nodes
}

/// The cluster as Sentinel clients see it (a master with replicas) and as Cluster clients do (one shard with all slots).
///
/// The master is always named by its client address. Sentinel replies name a replica by its Sentinel port, where it
/// reports that role. Lists of Sentinels and of Cluster nodes name the kind of port that the request came in on.
struct Topology {
    /// The name by which Sentinel clients ask for the cluster.
    static let masterName = "kvd"
    private static let lastSlot = 16_383

    /// The members whose addresses are known. The leader comes first or, without one, the local member.
    let members: [MemberPlace]
    /// nil if there is no leader, or its address is not known.
    let leader: MemberPlace?
    private let local: MemberID?
    private let cluster: ClusterID?
    private let term: Term
    private let downAfter: Interval

    /// - Parameter downAfter: After how long without a response the leader counts a connected follower as down.
    init(known: [MemberPlace], leader: MemberID?, status: NodeStatus?, downAfter: Interval) {
        let stalled = status?.followers.filter { $0.silence > downAfter }.map(\.member) ?? []
        var known = known
        for index in known.indices where stalled.contains(known[index].id) {
            known[index].isDown = true
        }
        // Without a leader, the local member is the only one that is certain to be running.
        let first = known.first { $0.id == leader ?? status?.member }
        members = (first.map { [$0] } ?? []) + known.filter { $0.id != first?.id }
        self.leader = leader == nil ? nil : first
        local = status?.member
        cluster = status?.cluster
        term = status?.term ?? .zero
        self.downAfter = downAfter
    }

    var quorum: Int { members.count / 2 + 1 }

    /// A member's node id: 40 hexadecimal digits, as in Redis.
    func name(of member: MemberID) -> String { Self.name(of: member, in: cluster) }

    static func name(of member: MemberID, in cluster: ClusterID?) -> String {
        let number = String(member.rawValue, radix: 16)
        return (cluster?.description ?? String(repeating: "0", count: 32))
            + String(repeating: "0", count: 8 - number.count) + number
    }

    /// Appends the reply to a request.
    func answer(
        _ question: LeaderQuestion, for view: ClientView, _ writer: ReplyWriter,
        to out: inout [UInt8]
    ) {
        switch question {
        case .masters: writer.append(members.prefix(1).map(masterFields), to: &out)
        case .master: writer.append(members.first.map(masterFields) ?? [], to: &out)
        case .masterAddress:
            guard let leader else { return writer.nullArray(to: &out) }
            writer.beginArray(2, to: &out)
            writer.bulk(leader.host, to: &out)
            writer.bulk("\(leader.port)", to: &out)
        case .replicas: writer.append(members.dropFirst().map(replicaFields), to: &out)
        case .sentinels:
            let others = members.filter { $0.id != local }.map { member in
                fields(of: member, as: "sentinel", at: address(of: member, for: view))
            }
            writer.append(others, to: &out)
        case .slots: answerSlots(nodes(for: view), writer, to: &out)
        case .shards: answerShards(nodes(for: view), writer, to: &out)
        case .nodes: writer.verbatim(nodes(for: view).map(line).joined(), to: &out)
        }
    }

    private func address(of member: MemberPlace, for view: ClientView) -> HostAndPort {
        view.isOnSentinelPort ? member.replicaAddress : member.clientAddress
    }
}

// Replies to SENTINEL.
extension Topology {
    private typealias Fields = [(name: String, value: String)]

    private func masterFields(_ master: MemberPlace) -> Fields {
        // A client that reads that the master is down asks another Sentinel.
        let flags = leader == nil ? "master,o_down" : "master"
        return fields(of: master, as: "master", at: master.clientAddress, flags: flags)
            + [("config-epoch", "\(term)")]
    }

    private func replicaFields(_ replica: MemberPlace) -> Fields {
        fields(of: replica, as: "slave", at: replica.replicaAddress) + [
            ("master-host", members[0].host), ("master-port", "\(members[0].port)"),
            ("slave-priority", "100"),
        ]
    }

    /// Predis reads the first five fields by position.
    private func fields(
        of member: MemberPlace, as role: String, at address: HostAndPort, flags: String? = nil
    ) -> Fields {
        let flags = flags ?? (member.isDown ? "s_down,\(role),disconnected" : role)
        return [
            ("name", role == "master" ? Self.masterName : address.name),
            ("ip", address.host), ("port", "\(address.port)"), ("runid", name(of: member.id)),
            ("flags", flags), ("last-ok-ping-reply", "0"),
            ("down-after-milliseconds", "\(downAfter.nanoseconds / 1_000_000)"),
            ("role-reported", role), ("master-link-status", member.isDown ? "err" : "ok"),
            ("num-slaves", "\(members.count - 1)"),
            ("num-other-sentinels", "\(members.count - 1)"), ("quorum", "\(quorum)"),
        ]
    }
}

// Replies to CLUSTER.
extension Topology {
    /// A member as the replies to `CLUSTER` describe it.
    private struct Node {
        let id: MemberID
        let address: HostAndPort
        let isMaster: Bool
        let isDown: Bool
    }

    private func nodes(for view: ClientView) -> [Node] {
        members.enumerated().map { position, member in
            let isMaster = position == 0
            return Node(
                id: member.id,
                address: isMaster ? member.clientAddress : address(of: member, for: view),
                isMaster: isMaster, isDown: !isMaster && member.isDown)
        }
    }

    /// A line of `CLUSTER NODES`.
    private func line(of node: Node) -> String {
        var flags = node.id == local ? ["myself"] : []
        flags.append(node.isMaster ? "master" : "slave")
        if node.isDown { flags.append("fail") }
        let words = [
            name(of: node.id), node.address.name + "@0", flags.joined(separator: ","),
            node.isMaster ? "-" : name(of: members[0].id), "0 0 \(term)",
            node.isDown ? "disconnected" : "connected",
        ]
        return words.joined(separator: " ") + (node.isMaster ? " 0-\(Self.lastSlot)\n" : "\n")
    }

    private func answerSlots(_ nodes: [Node], _ writer: ReplyWriter, to out: inout [UInt8]) {
        // This reply has no field for health, so it omits failed replicas, as Redis does.
        let nodes = nodes.filter { !$0.isDown }
        guard !nodes.isEmpty else { return writer.beginArray(0, to: &out) }
        writer.beginArray(1, to: &out)
        writer.beginArray(2 + nodes.count, to: &out)
        writer.integer(0, to: &out)
        writer.integer(Int64(Self.lastSlot), to: &out)
        for node in nodes {
            writer.beginArray(4, to: &out)
            writer.bulk(node.address.host, to: &out)
            writer.integer(Int64(node.address.port), to: &out)
            writer.bulk(name(of: node.id), to: &out)
            writer.beginArray(0, to: &out)
        }
    }

    private func answerShards(_ nodes: [Node], _ writer: ReplyWriter, to out: inout [UInt8]) {
        writer.beginArray(1, to: &out)
        writer.beginMap(2, to: &out)
        writer.bulk("slots", to: &out)
        writer.beginArray(2, to: &out)
        writer.integer(0, to: &out)
        writer.integer(Int64(Self.lastSlot), to: &out)
        writer.bulk("nodes", to: &out)
        writer.beginArray(nodes.count, to: &out)
        for node in nodes {
            writer.beginMap(6, to: &out)
            writer.bulk("port", to: &out)
            writer.integer(Int64(node.address.port), to: &out)
            for (name, value) in [
                ("id", name(of: node.id)), ("ip", node.address.host),
                ("endpoint", node.address.host), ("role", node.isMaster ? "master" : "replica"),
                ("health", node.isDown ? "fail" : "online"),
            ] {
                writer.bulk(name, to: &out)
                writer.bulk(value, to: &out)
            }
        }
    }
}

extension ReplyWriter {
    fileprivate func append(_ fields: [(name: String, value: String)], to out: inout [UInt8]) {
        beginMap(fields.count, to: &out)
        for (name, value) in fields {
            bulk(name, to: &out)
            bulk(value, to: &out)
        }
    }

    fileprivate func append(
        _ maps: [[(name: String, value: String)]], to out: inout [UInt8]
    ) {
        beginArray(maps.count, to: &out)
        for map in maps { append(map, to: &out) }
    }
}
