// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Computes the `status` of a `KvdCluster`. It stays the same while nothing changes.
struct ClusterStatus {
    let seen: Observation
    /// The differences that remain, in order of priority.
    let differences: [Progress]
    /// The current time in RFC 3339 format.
    let time: String

    var json: JSON {
        var status: JSON = seen.cluster.status
        let members: Membership? = try? Membership(seen)
        let isOwned: Bool = seen.statefulSet.controller["uid"] == seen.cluster.object.uid
        status["observedGeneration"] = generation
        status["readyNodes"] = .integer(seen.pods.count(where: \.isReady))
        if let members, isOwned {
            let versions: [String] = Set(members.nodes.compactMap(\.report?.version)).sorted()
            status = status.merging([
                "clusterId": "\(members.clusterID)", "nodes": .integer(members.nodes.count),
                "groups": .integer(members.map?.groups.count ?? 1),
                "role": "\(members.leader.report.role)",
                "version": "\(versions.joined(separator: ","))",
            ])
        }
        let stall: Progress? = differences.first { $0.response == .stall }
        let current: Progress? =
            differences.first { $0.action != nil } ?? stall ?? differences.first
        let outage: String? =
            members.map { $0.unavailableGroup.map { "\($0) has no majority" } }
            ?? "the operator reaches no leader of this cluster"
        status["conditions"] = [
            condition(
                "Ready", current == nil, current?.reason.rawValue ?? "Ready", current?.message),
            condition(
                "Available", outage == nil, outage == nil ? "Majority" : "NoMajority", outage),
            condition(
                "Stalled", stall != nil, stall?.reason.rawValue ?? "NotStalled", stall?.message),
        ]
        return status.normalized
    }

    private var generation: JSON { seen.cluster.object["metadata"]["generation"] }

    private func condition(_ type: String, _ holds: Bool, _ reason: String, _ message: String?)
        -> JSON
    {
        let old: JSON = seen.cluster.status["conditions"].element(where: "type", is: type)
        let value: JSON = holds ? "True" : "False"
        return [
            "type": "\(type)", "status": value, "reason": "\(reason)",
            "message": "\(message?.prefix(1000) ?? "")", "observedGeneration": generation,
            "lastTransitionTime": old["status"] == value ? old["lastTransitionTime"] : "\(time)",
        ]
    }
}
