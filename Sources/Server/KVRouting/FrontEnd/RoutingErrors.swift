// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft
internal import SwiftRaftNumerics

extension RoutingTable {
    /// The error for a request that this node does not serve; nil if it does.
    @inline(__always)
    func refusal(of slot: UInt16, isForwarded: Bool) -> String? {
        let owner: GroupNumber = map.owners[slot].group
        guard let group = self[owner] else { return ErrorText.unreachable(owner) }
        if !isForwarded, let place = redirection(for: group) {
            return "MOVED \(slot) \(place.clientAddress.name)"
        }
        return group.replicas.isEmpty ? ErrorText.unreachable(owner) : nil
    }

    /// The groups that a command for all keys covers.
    func groupsWithKeys(isForwarded: Bool) -> [Group] {
        groups.filter {
            $0.digest != nil
                && (isForwarded || map.groups.count == 1 || master(of: $0.id)?.id == node)
        }
    }
}

extension ErrorText {
    static func unreachable(_ group: GroupNumber) -> String {
        "CLUSTERDOWN no replica of group \(group) is reachable: retry, and check its nodes with kvcli group list; not executed"
    }

    static func noMajority(_ group: GroupNumber) -> String {
        "CLUSTERDOWN group \(group) has no majority: retry, and check its nodes with kvcli group list; not executed"
    }

    static func notServed(_ target: RequestTarget) -> String {
        switch target {
        case .slot(let slot) where slot >= KeySlot.count:
            "TRYAGAIN \((slot...slot).name) is moving, or its group is starting: retry; not executed"
        case .slot(let slot):
            "TRYAGAIN slot \(slot) is moving, or its group is starting: retry; not executed"
        case .keys:
            "TRYAGAIN a slot of these keys is moving, or its group is starting: retry; not executed"
        case .replica(let group):
            "ERR this node has no running replica of group \(group): choose a node from KV.GROUP LIST"
        case .allGroups, .writtenGroups, .directory, .definitions, .message:
            "TRYAGAIN slots are moving, or a group is starting: retry"
        }
    }

    /// Cluster clients read the topology again after `CLUSTERDOWN`, and repeat the command on all masters.
    static let layoutChanged: String =
        "CLUSTERDOWN this node's slots have changed: read CLUSTER SLOTS again, and repeat the command on every master; not executed"

    static let snapshotOfOneGroup: String =
        "ERR a snapshot holds only one group of a sharded cluster: back up all groups with kvcli snapshot save"

    static let noSentinelPort: String =
        "ERR in a sharded cluster, Sentinel clients need the nodes' Sentinel ports: set --sentinel-address and --advertise-sentinel-address"

    static let definitionsWithKeys: String =
        "ERR in a sharded cluster, a transaction that changes functions or indexes, or flushes scripts, cannot use keys or SELECT"

    static func notWhenSharded(_ name: String) -> String {
        "ERR \(name) is not available in a sharded cluster"
    }

    static func notInShardedTransaction(_ command: CommandID) -> String {
        "ERR \(command.name.uppercased()) is not allowed inside a transaction in a sharded cluster"
    }
}
