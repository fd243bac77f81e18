// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON
import Testing

@testable import KVOperator

struct OperatorBudgetTests {
    var seen = Observation.healthy(groups: [[1, 2, 3]])

    private var maxUnavailable: JSON {
        guard case .patch(_, _, let patch) = BudgetRules(seen).update.first?.action else {
            return seen.budget["spec"]["maxUnavailable"]
        }
        return patch["spec"]["maxUnavailable"]
    }

    init() { seen.budget = ["metadata": ["name": "budget"], "spec": ["maxUnavailable": 1]] }

    @Test(
        arguments: [.notYet(reason: "a link"), .never(reason: "two voters"), nil] as [StopVerdict?])
    mutating func theBudgetIsClosedUnlessEveryPodMayStop(verdict: StopVerdict?) {
        #expect(seen.steps == [])
        seen.survey.verdicts[1] = verdict
        #expect(seen.steps == ["patch budget"] && maxUnavailable == 0)
        #expect(seen.condition("Evictable")["status"] == "False")
        seen.budget["spec"]["maxUnavailable"] = 0
        seen.survey.verdicts[1] = .allowed
        #expect(maxUnavailable == 1)
    }

    @Test mutating func theBudgetClosesWhileAPodIsAwayEvenIfTheResourceIsPaused() {
        seen.spec["paused"] = true
        seen.crash(2)
        #expect(seen.steps == ["patch budget"] && maxUnavailable == 0)
    }

    @Test mutating func aBrokenPodCanBeEvictedIfItMayStop() {
        seen.crash(2)
        seen.pods[2].object["status"] = [
            "phase": "Running",
            "conditions": [
                ["type": "Ready", "status": "False", "lastTransitionTime": "2024-02-29T12:00:00Z"]
            ],
        ]
        seen.now = 1_709_208_000 + 600
        #expect(maxUnavailable == 0)
        seen.now += 1
        #expect(maxUnavailable == 1)
        seen.survey.verdicts[2] = .notYet(reason: "another node is down")
        #expect(maxUnavailable == 0)
    }

    @Test(arguments: [["running": [:]], ["waiting": ["reason": "CrashLoopBackOff"]]] as [JSON])
    mutating func aCrashLoopDoesNotKeepItsPodFromBeingReplaced(state: JSON) {
        seen.changeTemplate()
        seen.crash(2)
        let container: JSON = [
            "name": "kvd", "state": state, "lastState": ["terminated": ["exitCode": 2]],
        ]
        seen.pods[2].object["status"] = ["phase": "Running", "containerStatuses": [container]]
        #expect(seen.steps.first == "delete kvd-2")
    }

    @Test mutating func aRolloutAndANewVolumeWaitForTheAnswerOfKvd() {
        seen.budget = .null
        seen.survey.verdicts[2] = .notYet(reason: "node 2 is building an index")
        var replacing = seen
        replacing.claims[2].object["metadata"]["deletionTimestamp"] = "now"
        seen.changeTemplate()
        #expect(seen.steps == [] && replacing.steps == [])
        #expect(seen.condition("Ready")["message"].plainText.contains("building an index"))
        (seen.survey.verdicts[2], replacing.survey.verdicts[2]) = (.allowed, .allowed)
        #expect(seen.steps == ["evict kvd-2"] && replacing.steps == ["delete kvd-2"])
    }

    @Test mutating func onlyAReleaseWithoutAResourceAcceptsAnUnavoidableOutage() {
        seen.budget = .null
        seen.changeTemplate()
        seen.survey.verdicts[2] = .never(reason: "two voters")
        #expect(seen.steps == [] && seen.stalls == [.restarting])
        #expect(MaintenancePlan(seen).differences.contains { $0.action != nil })
        seen.pods[0].object["status"]["conditions"] = .null
        seen.pods[0].object["metadata"]["labels"]["controller-revision-hash"] = "2"
        #expect(MaintenancePlan(seen).differences.allSatisfy { $0.action == nil })
    }
}

struct OperatorConditionTests {
    @Test func aRolloutStallsAtItsDeadlineUnlessAnotherPodHasBecomeReady() {
        var seen = Observation.healthy()
        seen.changeTemplate()
        seen.survey.verdicts = [:]
        seen.recordStatus()
        seen.now += 300
        #expect(seen.stalls == [])
        seen.now += 1
        #expect(seen.stalls == [.rolloutStalled])
        seen.pods[2].object["metadata"]["labels"]["controller-revision-hash"] = "2"
        #expect(seen.stalls == [])
    }

    @Test func aRolloutAlsoStallsAtItsLastPod() {
        var seen = Observation.healthy()
        seen.changeTemplate()
        seen.recordStatus()
        for ordinal in 0..<3 {
            seen.pods[ordinal].object["metadata"]["labels"]["controller-revision-hash"] = "2"
        }
        var finished = seen
        finished.recordStatus()
        for var each in [seen, finished] {
            let isRolling = each.cluster.status["rollout"].isPresent
            each.crash(0)
            each.recordStatus()
            each.now += 301
            #expect(each.stalls == (isRolling ? [.rolloutStalled] : []))
        }
        #expect(!finished.cluster.status["rollout"].isPresent)
    }

    @Test(
        arguments: [
            (["max-memory": "768mi"], "256Mi", "MemoryLimitTooLow"),
            (["max-memory": "768mi"], "1920Mi", "SettingsFit"),
            (["max-memory": "768mi", "client-memory": "1g"], "2Gi", "MemoryLimitTooLow"),
            (["max-memory": 2_000_000_000], "4G", "MemoryLimitTooLow"),
            (["max-memory": "1.5 GiB"], "3Gi", "MemoryLimitTooLow"),
            (["max-memory": 0], "2Gi", "MemoryUnbounded"),
            (["max-memory": "1t", "resident-memory": "1800mb"], "2Gi", "SettingsFit"),
            (["max-memory": "1t", "resident-memory": "2gb"], "2Gi", "MemoryLimitTooLow"),
        ] as [(JSON, JSON, JSON)])
    func theMemoryLimitMustFitTheSettings(settings: JSON, limit: JSON, reason: JSON) {
        var seen = Observation.healthy()
        seen.spec = seen.spec.merging([
            "settings": settings, "resources": ["limits": ["memory": limit]],
        ])
        #expect(seen.condition("MemorySufficient")["reason"] == reason)
    }

    @Test(
        arguments: [
            (NodeReport.Archive(), "Archiving"), (.init(problem: "403"), "ArchiveFailing"),
            (.init(isDamaged: true), "ArchiveDamaged"), (.init(lag: 3_600_000), "ArchiveBehind"),
            (nil, "NotObserved"),
        ] as [(NodeReport.Archive?, JSON)])
    func theArchiveIsHealthyOnlyIfItIsOnEveryNode(archive: NodeReport.Archive?, reason: JSON) {
        var seen = Observation.healthy()
        #expect(seen.condition("ArchiveHealthy") == .null)
        seen.spec["archive"] = ["url": "s3://b/p"]
        for ordinal in 0..<2 { seen.survey.answers[ordinal].report.archive = .init() }
        seen.survey.answers[2].report.archive = archive
        #expect(seen.condition("ArchiveHealthy")["reason"] == reason)
    }

    @Test func anArchiveIsNotHealthyBeforeItsFirstUploadButMayLagByItsInterval() {
        var seen = Observation.healthy(nodes: 1)
        seen.spec["archive"] = ["url": "s3://b/p"]
        for (time, status) in [(JSON.null, "Unknown"), (1, "True")] {
            let figures: JSON = [
                "lagMs": 600_000, "uploadIntervalMs": 600_000, "restorableTimeMs": time,
            ]
            seen.survey.answers[0].report.archive =
                NodeReport(["id": 1, "clusterId": "c", "archive": figures])?.archive
            #expect(seen.condition("ArchiveHealthy")["status"] == .string(status))
        }
    }

    @Test(
        arguments: [
            ("abc", [], "True"), ("aab", [], "False"), ("aabbc", [], "True"),
            ("aabbc", [[1, 3, 5], [1, 2, 3]], "False"),
        ] as [(String, [[Int]], JSON)])
    func noZoneMayHoldAMajority(zones: String, groups: [[Int]], status: JSON) {
        var seen = Observation.healthy(nodes: zones.count, groups: groups)
        seen.spec["zoneLabel"] = "zone"
        for (ordinal, zone) in zones.enumerated() {
            seen.pods[ordinal].object["metadata"]["labels"]["zone"] = "\(zone)"
        }
        #expect(seen.condition("ZoneRedundant")["status"] == status)
    }

    @Test func growingAddsReplicasOnlyIfNodesWereWhatLimitedThem() {
        var small = Observation.healthy(nodes: 1, groups: [[1]])
        small.recordStatus()
        var grown = Observation.healthy(nodes: 5, groups: [[1]])
        #expect(grown.steps == [])
        grown.cluster.object["status"]["replicasFollowNodes"] =
            small.cluster.status["replicasFollowNodes"]
        #expect(grown.steps == ["KV.GROUP REBALANCE REPLICAS 3"])
        grown.spec["replicasPerGroup"] = 1
        #expect(grown.steps == [])
    }
}
