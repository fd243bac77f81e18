// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// One node's answer to `GET /v1/cluster`.
struct NodeReport {
    struct Member: Equatable {
        let id: Int
        let address: String
        var isVoter: Bool
    }

    struct Replica {
        /// 0 is the directory, or the only group.
        let group: Int
        var commitIndex: Int
        var appliedIndex: Int
        /// False while the replica starts, or knows no leader.
        var isServing: Bool = true
        var isVoter: Bool = true
    }

    /// The state of the continuous backup of the groups that the node leads.
    struct Archive {
        /// The milliseconds by which it is further behind than its upload interval explains.
        var lag: Int = 0
        var isDamaged: Bool = false
        var problem: String?
        /// True if the node knows of no time that can be restored.
        var isEmpty: Bool = false
    }

    let id: Int
    var clusterID: String
    var term: Int
    var isLeader: Bool
    var members: [Member]
    var replicas: [Replica]
    var version: String = ""
    /// The cluster's state among regions.
    var role: String = "primary"
    /// nil if the node has no archive.
    var archive: Archive?

    func replica(of group: Int) -> Replica? { replicas.first { $0.group == group } }
}

extension NodeReport {
    /// Returns nil if the node does not belong to a cluster yet.
    init?(_ json: JSON) {
        guard let id = json["id"].asCount, let cluster = json["clusterId"].asString else {
            return nil
        }
        let members: [Member] = json["members"].elements.map {
            Member(
                id: $0["id"].asCount ?? 0, address: $0["peer"].plainText,
                isVoter: $0["voter"] == true)
        }
        let rows: [JSON] = json["replicas"].elements.isEmpty ? [json] : json["replicas"].elements
        let replicas: [Replica] = rows.map {
            Replica(
                group: $0["group"].asCount ?? 0, commitIndex: $0["commitIndex"].asCount ?? 0,
                appliedIndex: $0["appliedIndex"].asCount ?? 0,
                isServing: json["healthy"] == true && $0["leader"].isPresent
                    && $0["serving"] != false,
                // Release 0.2.0 does not report this field.
                isVoter: $0["voter"] != false)
        }
        self.init(
            id: id, clusterID: cluster, term: json["term"].asCount ?? 0,
            isLeader: json["role"] == "leader", members: members.sorted { $0.id < $1.id },
            replicas: replicas, version: json["version"].plainText,
            role: json["region"]["state"].asString ?? "primary")
        let figures: JSON = json["archive"]
        guard figures.isPresent else { return }
        // Release 0.3.0 reports neither the interval nor the restorable time.
        let interval: Int? = figures["uploadIntervalMs"].asCount
        archive = Archive(
            lag: (figures["lagMs"].asCount ?? 0) - (interval ?? 0),
            isDamaged: ["gaps", "damagedObjects"].contains { figures[$0].asCount ?? 0 > 0 },
            problem: figures["problem"].asString,
            isEmpty: interval != nil && !figures["restorableTimeMs"].isPresent)
    }
}
