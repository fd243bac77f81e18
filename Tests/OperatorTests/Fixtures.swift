// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON

@testable import KVOperator

extension Observation {
    /// A healthy cluster that matches its spec. Pod 0 leads, and pod N is member N + 1.
    static func healthy(nodes: Int = 3, groups: [[Int]] = []) -> Observation {
        let cluster = KvdCluster(object: [
            "metadata": ["name": "kvd", "namespace": "shop", "uid": "u", "generation": 1],
            "spec": ["image": "kvd:1", "nodes": .integer(nodes), "storage": ["size": "1Gi"]],
            "status": ["clusterId": "c"],
        ])
        var seen = Observation(cluster: cluster)
        seen.statefulSet = [
            "metadata": ["generation": 1, "ownerReferences": [["uid": "u", "controller": true]]],
            "spec": ["replicas": .integer(nodes)],
            "status": ["observedGeneration": 1, "updateRevision": "1"],
        ]
        let members = (1...nodes).map {
            NodeReport.Member(id: $0, address: cluster.peerAddress($0 - 1), isVoter: true)
        }
        let placed = groups.enumerated().map { GroupMap.Group(id: $0 + 1, nodes: $1) }
        for ordinal in 0..<nodes {
            let held = [0] + placed.filter { $0.nodes.contains(ordinal + 1) }.map(\.id)
            let report = NodeReport(
                id: ordinal + 1, clusterID: "c", term: 1, isLeader: ordinal == 0, members: members,
                replicas: held.map { .init(group: $0, commitIndex: 10, appliedIndex: 10) })
            seen.survey.answers.append(.init(ordinal: ordinal, report: report))
            seen.pods.append(readyPod(ordinal))
            seen.claims.append(boundClaim(ordinal))
            seen.survey.verdicts[ordinal] = .allowed
        }
        seen.survey.fixTargets()
        if let first = groups.first {
            seen.survey.map = GroupMap(
                groups: placed, nodes: members.map { .init(id: $0.id) },
                replicasPerGroup: first.count)
            seen.cluster.object["status"]["balancedLayout"] = .string(seen.survey.map?.layout)
        }
        return seen
    }

    private static func readyPod(_ ordinal: Int) -> Pod {
        let metadata: JSON = [
            "name": "kvd-\(ordinal)", "labels": ["controller-revision-hash": "1"],
        ]
        let status: JSON = [
            "conditions": [["type": "Ready", "status": "True"]],
            "containerStatuses": [["name": "kvd", "state": ["running": [:]]]],
        ]
        return Pod(
            ordinal: ordinal,
            object: ["metadata": metadata, "spec": ["nodeName": "n"], "status": status])
    }

    private static func boundClaim(_ ordinal: Int) -> Claim {
        let annotations: JSON = [Claim.clusterKey: "c", Claim.memberKey: "\(ordinal + 1)"]
        let object: JSON = [
            "metadata": ["name": "data-kvd-\(ordinal)", "annotations": annotations],
            "spec": ["resources": ["requests": ["storage": "1024Mi"]]],
            "status": ["phase": "Bound", "capacity": ["storage": "1Gi"]],
        ]
        return Claim(ordinal: ordinal, object: object)
    }

    var spec: JSON {
        get { cluster.spec }
        set { cluster.object["spec"] = newValue }
    }

    /// The requests that the plan allows, in order.
    var steps: [String] {
        Plan(self).differences.compactMap(\.action).map {
            switch $0 {
            case .patch(_, let object, _): "patch \(object.name)"
            case .delete(_, let object): "delete \(object.name)"
            case .evict(let pod): "evict \(pod.name)"
            case .command(let words, _): words.joined(separator: " ")
            case .rebalance: "rebalance"
            }
        }
    }

    var stalls: [Reason] { Plan(self).differences.filter { $0.response == .stall }.map(\.reason) }
    var plannedPods: Int? { Plan(self).manifests?.podCount }

    func condition(_ type: String) -> JSON {
        nextStatus["conditions"].element(where: "type", is: type)
    }

    mutating func recordStatus() { cluster.object["status"] = nextStatus }

    private var nextStatus: JSON {
        ClusterStatus(seen: self, differences: Plan(self).differences, time: "t").json
    }

    mutating func changeTemplate() { statefulSet["status"]["updateRevision"] = "2" }

    mutating func crash(_ ordinal: Int) {
        pods[ordinal].object["status"] = .null
        survey.answers.removeAll { $0.ordinal == ordinal }
    }

    /// Removes the last member from the lists of the given pods.
    mutating func removeLastMember(on ordinals: Int...) {
        crash(pods.count - 1)
        for ordinal in ordinals { survey.answers[ordinal].report.members.removeLast() }
    }
}
