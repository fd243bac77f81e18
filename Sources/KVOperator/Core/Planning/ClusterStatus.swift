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
        status["observedGeneration"] = generation
        status["readyNodes"] = .integer(seen.pods.count(where: \.isReady))
        if let members, seen.ownsStatefulSet {
            let versions: [String] = Set(members.nodes.compactMap(\.report?.version)).sorted()
            status = status.merging([
                "clusterId": "\(members.clusterID)", "nodes": .integer(members.nodes.count),
                "groups": .integer(members.map?.groups.count ?? 1),
                "replicasPerGroup": .integer(members.map?.replicasPerGroup ?? members.nodes.count),
                "role": "\(members.leader.report.role)",
                "version": "\(versions.joined(separator: ","))",
            ])
        }
        var stalls: [Progress] = []
        for stall in differences where stall.response == .stall {
            if !stalls.contains(where: { $0.reason == stall.reason }) { stalls.append(stall) }
        }
        let stall: Progress? = stalls.first
        let current: Progress? =
            differences.first { $0.action != nil } ?? stall ?? differences.first
        status["conditions"] = [
            condition(
                "Ready", current == nil, current?.reason.rawValue ?? "Ready", current?.message),
            availability(members),
            condition(
                "Stalled", stall != nil, stall?.reason.rawValue ?? "NotStalled",
                stalls.map(\.message).joined(separator: "; ")),
        ]
        return status.normalized
    }

    private var generation: JSON { seen.cluster.object["metadata"]["generation"] }

    private func availability(_ members: Membership?) -> JSON {
        // Pods are ready only while they serve, so the operator may just be unable to ask them.
        if members == nil, seen.pods.contains(where: \.isReady) {
            return condition("Available", nil, "NotObserved", "the operator reaches no leader")
        }
        let group: String? = members == nil ? "the cluster" : members?.unavailableGroup
        guard let group else { return condition("Available", true, "Majority", nil) }
        return condition("Available", false, "NoMajority", "\(group) has no majority")
    }

    private func condition(_ type: String, _ holds: Bool?, _ reason: String, _ message: String?)
        -> JSON
    {
        let old: JSON = seen.cluster.status["conditions"].element(where: "type", is: type)
        let value: JSON = holds.map { $0 ? "True" : "False" } ?? "Unknown"
        return [
            "type": "\(type)", "status": value, "reason": "\(reason)",
            "message": "\(message?.prefix(1000) ?? "")", "observedGeneration": generation,
            "lastTransitionTime": old["status"] == value ? old["lastTransitionTime"] : "\(time)",
        ]
    }
}
