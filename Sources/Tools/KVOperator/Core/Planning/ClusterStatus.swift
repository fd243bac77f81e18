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
        status["observedGeneration"] = seen.cluster.object["metadata"]["generation"]
        status["rollout"] = Rollout(seen: seen).record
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
            status["replicasFollowNodes"] = .when(
                ScalingRules(seen: seen, members: members).replicasFollowNodes, true)
        }
        var stalls: [Progress] = []
        for stall in differences where stall.response == .stall {
            if !stalls.contains(where: { $0.reason == stall.reason }) { stalls.append(stall) }
        }
        let stall: Progress? = stalls.first
        let current: Progress? =
            differences.first { $0.action != nil } ?? stall ?? differences.first
        let risks: [Condition] = RiskConditions(seen: seen, members: members).all
        let warnings: [String] = risks.filter { $0.holds == false }.map(\.reason)
        status["warnings"] = .when(!warnings.isEmpty, .string(warnings.joined(separator: ",")))
        let objection: String? = BudgetRules(seen).objection
        let conditions: [Condition] = [
            Condition(
                "Ready", current == nil, current?.reason.rawValue ?? "Ready", current?.message),
            availability(members),
            Condition(
                "Stalled", stall != nil, stall?.reason.rawValue ?? "NotStalled",
                stalls.map(\.message).joined(separator: "; ")),
            Condition(
                "Evictable", objection == nil, objection == nil ? "CanStop" : "CannotStop",
                objection),
        ]
        status["conditions"] = .array(
            (conditions + risks).map { $0.json(for: seen.cluster, at: time) })
        return status.normalized
    }

    private func availability(_ members: Membership?) -> Condition {
        // Pods are ready only while they serve, so the operator may just be unable to ask them.
        if members == nil, seen.pods.contains(where: \.isReady) {
            return Condition("Available", nil, "NotObserved", "the operator reaches no leader")
        }
        let group: String? = members == nil ? "the cluster" : members?.unavailableGroup
        guard let group else { return Condition("Available", true, "Majority") }
        return Condition("Available", false, "NoMajority", "\(group) has no majority")
    }
}
