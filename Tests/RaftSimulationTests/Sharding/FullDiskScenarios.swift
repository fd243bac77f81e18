// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

@Suite struct FullDiskScenarios {
    @Test(
        "writes of cold values are refused while the disk still has room to compact a file", .slow)
    func reserveForCompaction() throws {
        let script = try MoveScript(profile: {
            ($0.valueFiles.cacheBytes, $0.valueFiles.withoutBudgetOneIn) = ([0], 0)
            ($0.valueFiles.fileBytes, $0.member.segmentBytes) = (128 << 10, 16 << 10)
            $0.options.snapshotLogBytes = 16 << 10
        })
        let disks = script.cluster.replicas(of: script.source).map(\.disk)
        let capacity = try #require(disks.map(\.usedBytes).max()) + 768 << 10
        for disk in disks { disk.capacity = capacity }
        let client = script.connect(to: try script.leader(of: script.source))
        let value = String(repeating: "x", count: 4000)
        var (mostUsed, refusals) = (0, 0)
        for number in 0..<400 where refusals < 20 {
            if script.call("SET \(number){a} \(value)", on: client) != ["OK"] {
                refusals += 1
                script.run(milliseconds: 200)
            }
            mostUsed = disks.map(\.usedBytes).reduce(mostUsed, max)
        }
        #expect(refusals == 20)
        #expect(capacity - mostUsed > 32 << 10)
    }
}
