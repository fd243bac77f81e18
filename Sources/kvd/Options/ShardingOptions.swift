// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// The settings of a node of a sharded cluster.
struct ShardingOptions: Equatable {
    /// The groups that a new cluster starts with, and the replicas of each.
    var groupCount: Int = 1
    var replicaCount: Int?
    /// Empty for none.
    var zone: String = ""
    var proxyAddress: SocketAddress?
    var proxyOrder: ProxyOrder = .connection
    /// The threads that run the data groups; nil for `auto`.
    var threadCount: Int?
    /// nil for `off`.
    var replaceAfter: Interval? = .seconds(600)
    var rebalancesAutomatically: Bool = false

    static let names: [String] = [
        "groups", "replicas", "zone", "proxy-address", "group-threads", "replace-after",
        "auto-rebalance", "proxy-order",
    ]
}

extension ShardingOptions {
    /// - Parameter nodeCount: The number of initial members; nil for a node that joins.
    init(_ settings: Settings, _ addresses: AddressReader, nodeCount: Int?) throws(OptionsError) {
        self.init()
        // A node that joins may share its configuration with the initial members.
        if let nodeCount {
            (groupCount, replicaCount) = try Self.layout(settings, nodeCount: nodeCount)
        }
        if let setting = settings["zone"] {
            zone = try setting.text()
            guard zone.utf8.count <= 63,
                zone.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
                )
            else {
                throw setting.error(
                    "invalid zone \"\(zone)\": expected up to 63 letters, digits and -_.")
            }
        }
        proxyAddress = try settings["proxy-address"].map(addresses.listening)
        proxyOrder = try settings["proxy-order"]?.choice(ProxyOrder.self) ?? .connection
        threadCount = try settings["group-threads"]?.integerOrAuto(in: 2...256)
        if let setting = settings["replace-after"] {
            replaceAfter =
                try setting.text().lowercased() == "off"
                ? nil : setting.duration(in: 1...31_536_000, unit: "s")
        }
        rebalancesAutomatically = try settings["auto-rebalance"]?.truth() ?? false
    }

    /// Reads `--groups` and `--replicas`.
    static func layout(_ settings: Settings, nodeCount: Int) throws(OptionsError) -> (
        groups: Int, replicas: Int?
    ) {
        let groups: Int = try settings["groups"]?.integer(in: 1...ClusterMap.maximumGroups) ?? 1
        guard let setting = settings["replicas"] else { return (groups, nil) }
        let replicas: Int = try setting.integer(in: 1...7)
        // The default applies only to several groups.
        if groups == 1, replicas == 3, nodeCount != 3 { return (groups, nil) }
        guard replicas <= nodeCount else {
            throw setting.error(
                "\(replicas) replicas need \(replicas) nodes, but the cluster starts with \(nodeCount)"
            )
        }
        guard groups > 1 || replicas == nodeCount else {
            throw setting.error("a single group runs on all nodes: also set --groups to 2 or more")
        }
        return (groups, replicas)
    }
}
