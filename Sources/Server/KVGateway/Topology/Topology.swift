// SPDX-License-Identifier: Apache-2.0

internal import RESP
package import Raft
internal import SwiftRaftNumerics

/// A Sentinel or Cluster request whose reply depends on who leads.
package enum LeaderQuestion {
    case masters, master, masterAddress, replicas, sentinels
    case slots, shards, nodes
}

/// The cluster as Sentinel clients see it (a master with replicas) and as Cluster clients do (one shard with all slots).
///
/// The master is always named by its client address. Sentinel replies name a replica by its Sentinel port, where it
/// reports that role. Lists of Sentinels and of Cluster nodes name the kind of port that the request came in on.
package struct Topology {
    /// The name by which Sentinel clients ask for the cluster.
    static let masterName = "kvd"

    /// The members whose addresses are known. The leader comes first or, without one, the local member.
    package let members: [MemberPlace]
    /// nil if there is no leader, or its address is not known.
    let leader: MemberPlace?
    private let local: MemberID?
    private let cluster: ClusterID?
    private let term: Term
    /// The log indexes that members are known to have, the most exact first.
    private let offsets: [(member: MemberID?, index: LogIndex)]
    private let downAfter: Interval

    /// - Parameter downAfter: After how long without a response the leader counts a connected follower as down.
    package init(known: [MemberPlace], leader: MemberID?, status: NodeStatus?, downAfter: Interval)
    {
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
        offsets =
            [
                (status?.member, status?.appliedIndex ?? .zero),
                (leader, status?.commitIndex ?? .zero),
            ]
            + (status?.followers ?? []).map {
                ($0.member, min($0.matchIndex, status?.appliedIndex ?? .zero))
            }
        self.downAfter = downAfter
    }

    var quorum: Int { members.count / 2 + 1 }

    /// A member's node id: 40 hexadecimal digits, as in Redis.
    package func name(of member: MemberID) -> String { Self.name(of: member, in: cluster) }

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
        case .slots: writer.append(nodes(for: view).slots, to: &out)
        case .shards: writer.append(nodes(for: view).shards, to: &out)
        case .nodes: writer.verbatim(nodes(for: view).lines, to: &out)
        }
    }

    /// The first member is the master of all slots, and is never listed as failed.
    private func nodes(for view: ClientView) -> ClusterNodes {
        let nodes: [ClusterNodes.Node] = members.enumerated().map { position, member in
            let isMaster: Bool = position == 0
            let at: HostAndPort = isMaster ? member.clientAddress : address(of: member, for: view)
            var place: MemberPlace = MemberPlace(id: member.id, host: at.host, port: at.port)
            place.isDown = !isMaster && member.isDown
            return ClusterNodes.Node(
                place: place, slots: isMaster ? [KeySlot.all] : [],
                master: isMaster ? nil : members[0].id,
                offset: offsets.first { $0.member == member.id }?.index.rawValue ?? 0)
        }
        return ClusterNodes(
            nodes: nodes, local: local, cluster: cluster, epoch: "\(term)", isSharded: false)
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
