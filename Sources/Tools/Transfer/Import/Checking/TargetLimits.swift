// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Raft

/// The settings of a cluster that decide what it can import. `Int.max` means no limit.
struct TargetLimits {
    /// A node of a sharded cluster, or the whole of an unsharded one.
    struct Node {
        /// What messages call it.
        var name: String = "the cluster"
        /// The groups that it has replicas of; nil if it has all data.
        var groups: [GroupList.Group]?
        var datasetBytes: Int = .max
        var keyBytes: Int = .max
    }

    /// Never empty.
    var nodes: [Node] = [Node()]
    /// The limit on the queued commands of a transaction.
    var queuedBytes: Int = .max
    var version: MachineVersion = KVStore.machineVersions.upperBound
    /// For each question that the cluster has refused, what cannot be checked and why.
    var gaps: [String] = []
}

extension TargetLimits {
    /// The fields of a member's `INFO`, and the settings from `CONFIG GET`.
    private typealias Settings = [String: String]

    /// Asks the members. A setting that no member reveals counts as no limit, and is listed in `gaps`.
    init(of target: ImportTarget) throws {
        let questions: [[String]] = [
            ["INFO", "memory", "raft"], ["CONFIG", "GET", "maxmemory-clients"],
            ["CONFIG", "GET", "maxmemory"],
        ]
        let members: [Settings] = try target.askEachMember(questions).map { replies in
            var settings: Settings = replies[0].infoFields
            settings["maxmemory-clients"] = replies[1].elements?.last?.text
            settings["maxmemory"] = settings["maxmemory"] ?? replies[2].elements?.last?.text
            return settings
        }
        self.init()
        let active: Int = Self.least("raft_machine_version", of: Array(members.prefix(1)))
        version = min(version, MachineVersion(UInt32(clamping: active)))
        // With large values, a long command counts as 64 KiB, so a batch fits the smallest `--client-memory`.
        if version < StoreFeature.largeValues.version {
            queuedBytes = Self.least("maxmemory-clients", of: members) / 4
        }
        nodes[0].datasetBytes = Self.least("maxmemory", of: members)
        nodes[0].keyBytes = Self.least("resident_key_limit", of: members)
        for (field, what, command) in [
            (target.isSharded ? "maxmemory_member" : "maxmemory", "--max-memory", "INFO"),
            ("raft_machine_version", "--resident-memory and machine version", "INFO"),
            ("maxmemory-clients", "--client-memory", "CONFIG GET"),
        ] where members.allSatisfy({ $0[field] == nil }) {
            gaps.append("\(what) (needs \(command))")
        }
        guard target.isSharded else { return }
        guard let list = GroupList(try target.ask([["KV.GROUP", "LIST"]])[0]),
            list.groups.contains(where: { !$0.members.isEmpty })
        else {
            nodes = [Node()]
            gaps.append("memory limits for each node (needs KV.GROUP LIST)")
            return
        }
        nodes = Set(list.groups.flatMap(\.members)).sorted().map {
            Self.node($0, in: list, members)
        }
    }

    private static func node(_ id: Int, in list: GroupList, _ members: [Settings]) -> Node {
        // A node that is down still counts. It probably has the settings of the others.
        let own: [Settings] = members.first { $0["raft_id"] == "\(id)" }.map { [$0] } ?? members
        let held: [GroupList.Group] = list.groups.filter { $0.members.contains(id) }
        return Node(
            name: "node \(id)", groups: held.count == list.groups.count ? nil : held,
            datasetBytes: least("maxmemory_member", of: own),
            keyBytes: least("resident_memory_limit", of: own) / 2)
    }

    private static func least(_ name: String, of members: [Settings]) -> Int {
        members.compactMap { Int($0[name] ?? "") }.filter { $0 > 0 }.min() ?? .max
    }
}
