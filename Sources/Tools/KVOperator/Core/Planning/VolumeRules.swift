// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Annotates, resizes and discards volume claims.
struct VolumeRules {
    let seen: Observation

    /// Records on each claim whose data it holds.
    func recordMembers(_ members: Membership) -> [Progress] {
        members.nodes.compactMap { node in
            guard let claim = seen.claim(node.ordinal),
                claim.clusterID != members.clusterID || claim.memberID != node.id,
                node.report != nil || claim.clusterID == nil && node.ordinal >= seen.cluster.nodes
            else { return nil }
            let annotations: JSON = [
                Claim.clusterKey: "\(members.clusterID)", Claim.memberKey: "\(node.id)",
            ]
            return .step(
                .configuring, "claim \(claim.name) holds member \(node.id)",
                .patch(.claim, object: claim.object, ["metadata": ["annotations": annotations]]))
        }
    }

    /// Deletes the claims of removed members, and gives a new volume to a pod that has lost its own.
    func discard(_ members: Membership) -> [Progress] {
        seen.claims.compactMap { claim in
            members.node(at: claim.ordinal) == nil
                ? retire(claim, members) : replace(claim, members)
        }
    }

    /// The StatefulSet's controller does not watch claims, so it creates a missing one only with a new pod.
    func recreateMissingClaims() -> [Progress] {
        seen.pods.filter {
            !$0.isScheduled && !$0.object.isBeingDeleted && seen.claim($0.ordinal) == nil
        }
        .map {
            .step(
                .replacingVolume, "recreating \($0.name), which has no claim",
                .delete(.pod, object: $0.object))
        }
    }

    /// Handles a claim whose pod is not a member.
    private func retire(_ claim: Claim, _ members: Membership) -> Progress? {
        let isSurplus: Bool = claim.ordinal >= seen.podCount
        let reason: Reason = isSurplus ? .shrinking : .replacingVolume
        if claim.object.isBeingDeleted { return release(claim, reason) }
        if let id = claim.clusterID, id != members.clusterID {
            return .stalled(
                .foreignData, "claim \(claim.name) holds data of cluster \(id): save and delete it")
        }
        // Without an annotation, the pod may be about to join.
        guard isSurplus || claim.memberID != nil || claim.isLost else { return nil }
        guard members.isUnanimous, members.unavailableGroup == nil,
            !members.nodes.contains(where: { $0.id == claim.memberID })
        else {
            return .waiting(reason, "keeping claim \(claim.name) until all members are up")
        }
        if isSurplus, let pod = seen.pod(claim.ordinal) {
            return .waiting(reason, "\(pod.name) is stopping")
        }
        return .step(
            reason, "deleting claim \(claim.name), which no member uses",
            .delete(.claim, object: claim.object))
    }

    /// Handles a member's claim that Kubernetes reports as lost, or that the user has deleted.
    private func replace(_ claim: Claim, _ members: Membership) -> Progress? {
        guard claim.isLost || claim.object.isBeingDeleted else { return nil }
        if let group = members.group(needing: claim.ordinal) {
            return .waiting(
                .replacingVolume,
                "keeping claim \(claim.name), because \(group) has no healthy majority without it")
        }
        // A member that still runs is a copy of the data, so it goes only when all others are whole.
        let others: [Membership.Node] = members.nodes.filter { $0.ordinal != claim.ordinal }
        if members.node(at: claim.ordinal)?.report != nil,
            others.contains(where: { $0.problem != nil }) || members.map?.isSettled == false
                || !members.isUnanimous || members.podCount > members.nodes.count
        {
            return .waiting(
                .replacingVolume, "keeping claim \(claim.name) until the other members are healthy")
        }
        if members.node(at: claim.ordinal)?.report != nil,
            let reason = StopCheck(seen: seen, members: members).verdict(on: claim.ordinal)
                .objection
        {
            return .waiting(.replacingVolume, "keeping claim \(claim.name): \(reason)")
        }
        guard !claim.object.isBeingDeleted else { return release(claim, .replacingVolume) }
        return .step(
            .replacingVolume, "deleting claim \(claim.name), whose volume is lost",
            .delete(.claim, object: claim.object))
    }

    /// Kubernetes keeps a deleted claim while a scheduled pod names it. The StatefulSet then creates both again.
    private func release(_ claim: Claim, _ reason: Reason) -> Progress {
        guard let pod = seen.pod(claim.ordinal), pod.isScheduled, !pod.object.isBeingDeleted else {
            return .waiting(reason, "claim \(claim.name) is being deleted")
        }
        return .step(
            reason, "recreating \(pod.name) with a new volume", .delete(.pod, object: pod.object))
    }

    /// Resizes the claims themselves, because a StatefulSet's claim template cannot change.
    func resize() -> [Progress] {
        let size: JSON = seen.cluster.spec["storage"]["size"]
        let bytes: Double = Quantity.bytes(size)
        return seen.claims.filter { $0.isBound && !$0.object.isBeingDeleted }.compactMap { claim in
            if claim.request > bytes {
                return .stalled(
                    .invalidSpec,
                    "claim \(claim.name) has \(claim.size.plainText), and cannot shrink: raise spec.storage.size"
                )
            }
            if claim.request < bytes {
                let patch: JSON = ["spec": ["resources": ["requests": ["storage": size]]]]
                return .step(
                    .resizingVolume, "resizing claim \(claim.name) to \(size.plainText)",
                    .patch(.claim, object: claim.object, patch))
            }
            guard claim.capacity < bytes else { return nil }
            return .waiting(
                .resizingVolume,
                "the volume has not grown yet: see kubectl describe pvc \(claim.name)")
        }
    }
}
