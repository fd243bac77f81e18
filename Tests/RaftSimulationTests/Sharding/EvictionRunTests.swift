// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import KVSimulation

@Suite struct EvictionRunTests {
    /// In the first run the replica is lost. In the second it returns during an election.
    @Test(.long, arguments: ["974397828", "974398147"])
    func `a group does not evict for the limit of a replica that has missed a move`(seed: String) {
        #expect(ShardedRun.main(["replay", seed, "--profile", "careless"]) == 0)
    }
}
