// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON
import Testing

@testable import KVOperator

struct OperatorRestartTests {
    var seen = Observation.healthy(groups: [[1, 2, 3]])

    init() { seen.changeTemplate() }

    @Test mutating func onePodRestartsAtATimeAndTheLeaderIsLast() {
        seen.survey.answers[0].report.isLeader = false
        seen.survey.answers[2].report.isLeader = true
        #expect(seen.steps == ["evict kvd-1"])
        seen.pods[1].object["metadata"]["deletionTimestamp"] = "now"
        #expect(seen.steps == [])
    }

    @Test(arguments: 0..<6) mutating func withoutCanStopNoPodRestartsWhileAGroupIsWeakened(
        fault: Int
    ) {
        seen.survey.hasPodWithoutCanStop = true
        #expect(seen.steps == ["evict kvd-2"])
        switch fault {
        case 0: seen.survey.answers[1].report.replicas[1].appliedIndex = 9
        case 1: seen.survey.answers[1].report.replicas[1].isServing = false
        case 2: seen.survey.answers[1].report.replicas[1].isVoter = false
        case 3: seen.survey.answers[1].report.replicas.removeLast()
        case 4: seen.survey.answers.remove(at: 1)
        default: seen.survey.map?.isSettled = false
        }
        #expect(seen.steps == [] && seen.stalls == [])
    }

    @Test mutating func withoutCanStopAGroupOfTwoReplicasStallsTheRollout() {
        seen.survey.hasPodWithoutCanStop = true
        seen.survey.map?.groups[0].nodes = [2, 3]
        #expect(!seen.steps.contains("evict kvd-2") && seen.stalls == [.restarting])
    }

    @Test mutating func podsThatDoNotRunAreReplacedEvenWithoutALeader() {
        seen.crash(0)
        seen.crash(1)
        #expect(seen.steps == ["delete kvd-0", "delete kvd-1"])
    }

    @Test mutating func aCrashedPodKeepsItsTemplateWhileTheNewOneFails() {
        seen.pods[2].object["metadata"]["labels"]["controller-revision-hash"] = "2"
        seen.crash(2)
        seen.crash(1)
        #expect(seen.steps == [])
    }

    @Test mutating func aTemplateWhosePodIsNeverReadySpreadsOnlyIfNoOldPodRuns() {
        seen.pods[2].object["metadata"]["labels"]["controller-revision-hash"] = "2"
        seen.pods[2].object["status"]["conditions"] = .null
        seen.survey.answers.removeLast()
        seen.crash(1)
        #expect(seen.steps == [])
        seen.crash(0)
        #expect(seen.steps == ["delete kvd-0", "delete kvd-1"])
    }

    @Test mutating func aRolloutNeverReleasesADeletedClaim() {
        seen.survey.map?.groups[0].nodes = [3]
        seen.claims[2].object["metadata"]["deletionTimestamp"] = "now"
        #expect(!Plan(seen).differences.contains { $0.message.contains("delete pod kvd-2") })
        seen.crash(2)
        #expect(seen.steps == [])
    }

    @Test mutating func aRolloutWithoutAnyReadyPodAsksTheUser() {
        for ordinal in 0..<3 { seen.pods[ordinal].object["status"]["conditions"] = .null }
        #expect(seen.steps == [] && seen.stalls == [.restarting])
    }

    @Test mutating func anOutdatedRevisionOfTheStatefulSetRestartsNothing() {
        seen.statefulSet["metadata"]["generation"] = 2
        #expect(seen.steps == [] && !Plan(seen).differences.isEmpty)
    }
}

struct OperatorScalingTests {
    @Test func aNodeIsRemovedOnlyAfterItsReplicasHaveLeft() {
        var seen = Observation.healthy(nodes: 4, groups: [[1, 2, 3], [2, 3, 4]])
        seen.spec["nodes"] = 3
        #expect(seen.steps == ["KV.GROUP DRAIN 4"])
        seen.survey.map?.nodes[3].isDraining = true
        #expect(seen.steps == [])
        seen.survey.map?.groups.removeLast()
        #expect(seen.steps == ["KV.MEMBER REMOVE 4"] && seen.plannedPods == 4)
        seen.spec["nodes"] = 4
        #expect(seen.steps == ["KV.GROUP UNDRAIN 4"])
    }

    @Test func aDeadNodeLeavesFirstAndNoneLeavesWhileARemainingOneIsDown() {
        var seen = Observation.healthy(nodes: 5)
        seen.spec["nodes"] = 3
        seen.crash(3)
        #expect(seen.steps == ["KV.MEMBER REMOVE 4"])
        seen.crash(1)
        #expect(seen.steps == [])
    }

    @Test func aPodAndItsClaimStayUntilAllMembersKnowOfTheRemoval() {
        var seen = Observation.healthy(nodes: 4)
        seen.spec["nodes"] = 3
        seen.removeLastMember(on: 0, 1)
        #expect(seen.steps == [] && seen.plannedPods == 4)
        seen.removeLastMember(on: 2)
        #expect(seen.plannedPods == 3)
        seen.statefulSet["spec"]["replicas"] = 3
        #expect(seen.steps == [])
        seen.pods.removeLast()
        seen.spec["nodes"] = 4
        #expect(seen.steps == ["delete data-kvd-3"] && seen.plannedPods == 3)
    }

    @Test func withoutALeaderEveryVolumeGetsItsPod() {
        var seen = Observation.healthy(nodes: 5)
        (seen.spec["nodes"], seen.statefulSet, seen.survey) = (1, .null, Survey())
        #expect(seen.steps == [] && seen.plannedPods == 5)
    }

    @Test(arguments: [["adopt": true], ["nodes": 12], ["replicasPerGroup": 3]] as [JSON])
    func aMistakenSpecCreatesNoPods(mistake: JSON) {
        var seen = Observation(cluster: Observation.healthy().cluster)
        seen.cluster.object["status"] = .null
        #expect(seen.plannedPods == 3)
        seen.spec = seen.spec.merging(mistake)
        #expect(seen.plannedPods == nil && seen.stalls == [.invalidSpec])
    }

    @Test func aBackupIsNotRestoredBesideClaimsThatMayHoldData() {
        var seen = Observation(cluster: Observation.healthy().cluster)
        seen.cluster.object["status"] = .null
        seen.spec["restore"] = ["backup": ["claim": "backups"]]
        #expect(seen.plannedPods == 1)
        seen.add(claim: ["metadata": ["name": "data-kvd-1"]])
        #expect(seen.plannedPods == nil && seen.stalls == [.invalidSpec])
    }

    @Test func aNewClusterFormsOnlyIfNothingRecordsAnOldOne() {
        var seen = Observation.healthy()
        seen.cluster.object["status"] = .null
        #expect(Bootstrap(seen) == nil)
        seen.claims = []
        #expect(Bootstrap(seen)?.nodes == 3)
        seen.cluster.object["status"]["clusterId"] = "c"
        #expect(Bootstrap(seen) == nil)
    }
}

struct OperatorVolumeTests {
    @Test func aLostVolumeIsGivenUpOnlyIfEveryGroupCanSpareIt() {
        for (group, steps) in [([1, 2, 3], ["delete data-kvd-2"]), ([2, 3], []), ([3], [])] {
            var seen = Observation.healthy(groups: [group])
            seen.crash(2)
            #expect(seen.steps == [])
            seen.claims[2].object["status"]["phase"] = "Lost"
            #expect(seen.steps == steps)
        }
    }

    @Test func theClaimOfAnotherClusterIsNeverDeleted() {
        var seen = Observation.healthy(nodes: 4)
        seen.removeLastMember(on: 0, 1, 2)
        #expect(seen.steps == ["delete data-kvd-3"])
        seen.claims[3].object["metadata"]["annotations"][Claim.clusterKey] = "other"
        #expect(seen.steps == [] && seen.stalls == [.foreignData])
    }

    @Test func aPodOfAnotherClusterStopsAllChanges() {
        var seen = Observation.healthy(nodes: 4)
        seen.spec["nodes"] = 3
        seen.survey.answers[1].report.clusterID = "other"
        #expect(seen.steps == [] && seen.stalls == [.foreignData])
    }

    @Test func deletingTheResourceDeletesClaimsOnlyUnderTheCurrentPolicy() {
        var seen = Observation.healthy()
        seen.cluster.object["metadata"]["deletionTimestamp"] = "now"
        seen.cluster.object["metadata"]["finalizers"] = [.string(KvdCluster.finalizer)]
        #expect(seen.steps == ["patch kvd"])
        seen.spec["deletionPolicy"] = "Delete"
        #expect(seen.steps == ["delete data-kvd-0"])
        var orphaned = seen
        orphaned.statefulSet["metadata"]["ownerReferences"] = .null
        seen.cluster.object["metadata"]["finalizers"] = [.string(KvdCluster.finalizer), "orphan"]
        #expect(seen.steps == ["patch kvd"] && orphaned.steps == ["patch kvd"])
    }

    @Test func aClaimThatTheUserHasPreparedIsKeptAndUsed() {
        var seen = Observation.healthy()
        seen.add(claim: ["metadata": ["name": "data-kvd-3"]])
        seen.spec["nodes"] = 4
        #expect(seen.steps == [] && seen.plannedPods == 4)
    }

    @Test func aNewResourceWaitsForTheDeletedClaimsOfItsPredecessor() {
        var seen = Observation.healthy()
        (seen.cluster.object["status"], seen.statefulSet) = (.null, .null)
        seen.claims[0].object["metadata"]["deletionTimestamp"] = "now"
        #expect(seen.plannedPods == nil)
    }
}
