// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// Keeps a recent description of a standby's source, and says why the standby cannot follow it.
final class PrimaryMonitor {
    let client: SourceClient
    /// The description, and when it was asked for in milliseconds.
    private var latest: (description: ClusterDescription, askedAt: UInt64)?
    private var lastAsked: UInt64 = 0
    private let member: MemberState

    init(_ member: MemberState, _ calls: GroupCalls) {
        self.member = member
        client = SourceClient(member, calls, channel: RegionChannel.monitor)
    }

    /// Returns a description that was asked for after a time, and asks for one if necessary.
    func description(of peer: RegionRecord.Peer, after time: UInt64) -> ClusterDescription? {
        let (now, isFresh): (UInt64, Bool) = (member.now, latest?.askedAt ?? 0 > time)
        if client.isReady, now > time, lastAsked <= time || now >= lastAsked + 500 {
            lastAsked = now
            client.describe(peer.cluster, at: member.options.region.addresses(of: peer)) {
                [weak self] found in
                self?.latest = found.map { ($0, now) }
            }
        }
        return isFresh ? latest?.description : nil
    }

    /// Where the peer wants its clients, according to its latest description.
    func clients(of peer: RegionRecord.Peer) -> ClientLayout? {
        latest?.description.cluster == peer.cluster ? latest?.description.clients : nil
    }

    /// - Parameter map: The standby's own.
    func problem(with source: ClusterDescription, _ record: RegionRecord, _ map: ClusterMap?)
        -> String?
    {
        if source.cluster == member.clusterName { return "--standby-of names this cluster itself" }
        if let expected = record.peer.cluster, source.cluster != expected {
            return
                "the primary's address leads to cluster \(source.cluster), but this standby follows cluster \(expected)"
        }
        if source.record.phase != .primary {
            return
                "cluster \(source.cluster) is not a primary: it is \(source.record.phase.rawValue)"
        }
        if source.machineVersion > member.view.machineVersion.rawValue {
            return
                "the primary runs machine version \(source.machineVersion), and this cluster \(member.view.machineVersion): upgrade the standby"
        }
        guard let map, record.phase == .copying else { return nil }
        let isRemoved: Bool = source.layout.groups.dropFirst().contains {
            $0 <= map.lastGroup && map.group($0) == nil
        }
        guard isRemoved || !source.layout.isSharded else { return nil }
        return
            "this cluster's groups cannot hold those of the primary: create the standby again in empty directories"
    }
}

extension MemberState {
    /// The cluster's id as text.
    var clusterName: String { status?.cluster.map { "\($0)" } ?? "" }

    /// The advertised client addresses of the nodes.
    var clientAddresses: [String] {
        (locate?() ?? []).prefix(RegionCommands.maximumAddresses).map(\.clientAddress.text)
    }
}
