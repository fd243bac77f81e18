// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Raft

/// The settings of a cluster that decide what it can import. `Int.max` means no limit.
struct TargetLimits {
    /// A data group, or the whole of an unsharded cluster.
    struct Group {
        /// What messages call it.
        var name: String = "the cluster"
        var slots: [ClosedRange<Int>] = []
        var datasetBytes: Int = .max
        var keyBytes: Int = .max
    }

    /// Never empty.
    var groups: [Group] = [Group()]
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
        queuedBytes = Self.least("maxmemory-clients", of: members) / 4
        let active: Int = Self.least("raft_machine_version", of: Array(members.prefix(1)))
        version = min(version, MachineVersion(UInt32(clamping: active)))
        groups[0].datasetBytes = Self.least("maxmemory", of: members)
        groups[0].keyBytes = Self.least("resident_key_limit", of: members)
        for (field, what, command) in [
            (target.isSharded ? "maxmemory_member" : "maxmemory", "--max-memory", "INFO"),
            ("raft_machine_version", "--resident-memory and machine version", "INFO"),
            ("maxmemory-clients", "--client-memory", "CONFIG GET"),
        ] where members.allSatisfy({ $0[field] == nil }) {
            gaps.append("\(what) (needs \(command))")
        }
        guard target.isSharded else { return }
        guard let list = GroupList(try target.ask([["KV.GROUP", "LIST"]])[0]), !list.groups.isEmpty
        else {
            groups = [Group()]
            gaps.append("memory limits for each group (needs KV.GROUP LIST)")
            return
        }
        groups = list.groups.map { Self.share(of: $0, in: list, members) }
    }

    /// The data fits for certain if each group stays within an equal share of each of its nodes' limits.
    private static func share(of group: GroupList.Group, in list: GroupList, _ members: [Settings])
        -> Group
    {
        var share: Group = Group(name: "group \(group.id)", slots: group.slots)
        for id in group.members {
            // A node that is down still counts. It probably has the settings of the others.
            let node: [Settings] =
                members.first { $0["raft_id"] == "\(id)" }.map { [$0] } ?? members
            let replicas: Int = list.groups.count { $0.members.contains(id) }
            share.datasetBytes = min(
                share.datasetBytes, least("maxmemory_member", of: node) / replicas)
            share.keyBytes = min(
                share.keyBytes, least("resident_memory_limit", of: node) / 2 / replicas)
        }
        return share
    }

    private static func least(_ name: String, of members: [Settings]) -> Int {
        members.compactMap { Int($0[name] ?? "") }.filter { $0 > 0 }.min() ?? .max
    }
}
