// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Everything that one reconciliation has read. The operator's decisions depend on nothing else.
struct Observation {
    var cluster: KvdCluster
    /// Null if it does not exist.
    var statefulSet: JSON = .null
    /// Null if it does not exist.
    var configMap: JSON = .null
    /// The disruption budget; null if it does not exist.
    var budget: JSON = .null
    /// Sorted by ordinal.
    var pods: [Pod] = []
    /// Sorted by ordinal.
    var claims: [Claim] = []
    /// The claims that the user has created for nodes that have no pod yet.
    private(set) var preparedClaims: [Claim] = []
    /// Taken after the objects were read.
    var survey: Survey = Survey()
    /// In seconds since 1970.
    var now: Int = 0

    /// The number of pods that the StatefulSet asks for; 0 if it does not exist.
    var podCount: Int { min(statefulSet["spec"]["replicas"].asCount ?? 0, KvdCluster.maximumNodes) }

    var ownsStatefulSet: Bool { statefulSet.controller["uid"] == cluster.object.uid }

    /// The number of pods that all existing volumes need.
    var claimedPodCount: Int {
        claims.last { !$0.object.isBeingDeleted }.map { $0.ordinal + 1 } ?? 0
    }

    /// True if a cluster has run under this name, and its resource or one of its volumes remains.
    var hasFormed: Bool { cluster.clusterID != nil || claims.contains { $0.clusterID != nil } }

    /// True if the StatefulSet's controller has seen its latest template.
    var isRevisionKnown: Bool {
        statefulSet.isPresent
            && statefulSet["status"]["observedGeneration"] == statefulSet["metadata"]["generation"]
    }

    /// The pods that were created from an older template.
    var outdatedPods: [Pod] {
        guard isRevisionKnown else { return [] }
        return pods.filter { $0.revision != statefulSet["status"]["updateRevision"] }
    }

    /// The pods that the StatefulSet asks for, and that are missing or not ready.
    var unreadyOrdinals: [Int] { (0..<podCount).filter { pod($0)?.isReady != true } }

    /// Ignores the claims of other clusters.
    mutating func add(claim object: JSON) {
        guard let ordinal = cluster.ordinal(ofClaim: object.name) else { return }
        let claim: Claim = Claim(ordinal: ordinal, object: object)
        let hasBeenUsed: Bool =
            claim.clusterID != nil || object.labels["app.kubernetes.io/component"] == "member"
        if ordinal < podCount || hasBeenUsed {
            claims.append(claim)
        } else {
            preparedClaims.append(claim)
        }
    }

    func pod(_ ordinal: Int) -> Pod? { pods.first { $0.ordinal == ordinal } }
    func claim(_ ordinal: Int) -> Claim? { claims.first { $0.ordinal == ordinal } }

    /// Why a pod does not run or answer, as a sentence.
    func problem(ofPod ordinal: Int) -> String? {
        let name: String = cluster.pod(ordinal)
        guard let pod = pod(ordinal) else {
            return "\(name) does not exist yet: see kubectl describe statefulset \(cluster.name)"
        }
        return (pod.problem ?? survey.failures[ordinal]?.text).map { "\(name) \($0)" }
    }
}
