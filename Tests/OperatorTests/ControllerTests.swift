// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON
import Testing

@testable import KVOperator

struct OperatorControllerTests {
    @Test func aHealthyClusterNeedsNoStepAndKeepsItsStatus() {
        var seen = Observation.healthy(groups: [[1, 2, 3]])
        #expect(Plan(seen).differences == [])
        seen.cluster.object["status"] = ClusterStatus(seen: seen, differences: [], time: "1").json
        #expect(ClusterStatus(seen: seen, differences: [], time: "2").json == seen.cluster.status)
    }

    @Test func aManifestKeepsOtherFieldsAndLeavesForeignObjectsAlone() throws {
        var seen = Observation.healthy()
        seen.statefulSet = .null
        let manifest = Manifests(seen, podCount: 3, bootstrap: nil).all[2]
        var service = try manifest.applied(to: .null)
        service["spec"]["type"] = "LoadBalancer"
        #expect(try manifest.applied(to: service) == service.normalized)
        #expect(throws: Progress.self) { try manifest.applied(to: ["metadata": ["name": "x"]]) }
    }

    @Test func aLeaseIsTakenOnlyAfterItHasNotChangedForItsDuration() {
        var election = LeaseElection(identity: "b", durationSeconds: 5)
        var lease: JSON = [
            "holderIdentity": "a", "leaseDurationSeconds": 30, "leaseTransitions": 4,
        ]
        #expect(election.bid(on: lease, now: 0, time: "t") == nil)
        lease["renewTime"] = "1970"
        #expect(election.bid(on: lease, now: 40_000, time: "t") == nil)
        #expect(election.bid(on: .null, now: 69_999, time: "t") == nil)
        let bid = election.bid(on: lease, now: 70_000, time: "t")
        #expect(bid?["holderIdentity"] == "b" && bid?["leaseTransitions"] == 5)
    }

    @Test func aWatchResumesAfterItsLastWholeEventOrBookmarkUnlessItHasExpired() {
        func event(_ type: String, _ version: Int) -> [UInt8] {
            Array(
                #"{"type":"\#(type)","object":{"metadata":{"resourceVersion":"\#(version)"}}}\#n"#
                    .utf8)
        }
        var stream = WatchStream(after: "1")
        let bytes = event("ADDED", 2) + event("BOOKMARK", 3) + event("DELETED", 4)
        #expect(stream.receive(bytes.dropLast(9)).count == 1 && stream.resourceVersion == "3")
        #expect(stream.receive(bytes.suffix(9)).count == 1 && stream.resourceVersion == "4")
        #expect(stream.receive(event("ERROR", 5) + event("ADDED", 6)) == [])
        #expect(stream.resourceVersion == nil)
    }
}
