// SPDX-License-Identifier: Apache-2.0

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
        client = SourceClient(member, calls, channel: .max)
    }

    /// Returns a description that was asked for after a time, and asks for one if necessary.
    func description(of peer: RegionRecord.Peer, after time: UInt64) -> ClusterDescription? {
        let (now, isFresh): (UInt64, Bool) = (member.now, latest?.askedAt ?? 0 > time)
        if client.isReady, now > time, lastAsked <= time || now >= lastAsked + 500 {
            lastAsked = now
            client.send(.describe, to: peer) {
                (try? $0.decoded() as ClusterDescription).flatMap { $0.isValid ? $0 : nil }
            } completion: { [weak self] result in
                self?.latest = (try? result.get()).map { ($0, now) }
            }
        }
        return isFresh ? latest?.description : nil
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

extension ClusterDescription {
    fileprivate var isValid: Bool {
        RegionCommands.isClusterID(cluster) && record.epoch < Promotion.maximumEpoch
            && layout.groups.first == .directory
            && layout.groups.count <= ClusterMap.maximumGroups + 1
            && zip(layout.groups, layout.groups.dropFirst()).allSatisfy { $0 < $1 }
    }
}

extension MemberState {
    /// The cluster's id as text.
    var clusterName: String { status?.cluster.map { "\($0)" } ?? "" }

    /// The advertised client addresses of the nodes.
    var clientAddresses: [String] {
        Array(
            (locate?() ?? []).map {
                $0.host.contains(":") ? "[\($0.host)]:\($0.port)" : "\($0.host):\($0.port)"
            }.prefix(
                RegionCommands.maximumAddresses))
    }
}
