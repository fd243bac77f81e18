// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import Testing

@testable import KVSimulation

@Suite struct RegressionRunTests {
    @Test(.long) func `a pipeline keeps its order if it meets a lock at the end of an upgrade`() {
        #expect(ShardedRun.main(["replay", "974398309", "--profile", "careless"]) == 0)
    }

    /// In the first run the replica is lost. In the second it returns during an election.
    @Test(.long, arguments: ["974397828", "974398147"])
    func `a group does not evict for the limit of a replica that has missed a move`(seed: String) {
        #expect(ShardedRun.main(["replay", seed, "--profile", "careless"]) == 0)
    }

    @Test(.long, arguments: ["1", "935012", "935024", "935066"])
    func `the queued heartbeats of a throttled leader do not prevent an election`(seed: String) {
        #expect(ShardedRun.main(["replay", seed]) == 0)
    }

    @Test(.long) func `a node that joins during an upgrade is upgraded too`() {
        #expect(ShardedRun.main(["replay", "720955670", "--profile", "commands"]) == 0)
    }

    @Test(.long)
    func `a transaction commits if a participant needs over a second to read its values`() {
        #expect(ShardedRun.main(["replay", "270110", "--profile", "commands"]) == 0)
    }

    @Test(.long) func `an unfit standby is not promoted during the final checks`() {
        #expect(ShardedRun.main(["replay", "270113", "--profile", "standby-commands"]) == 0)
    }

    @Test(.long) func `a follower returns to its leader although a short queue drops its reports`()
    {
        #expect(RaftSim.command.run(["replay", "270400933"]) == 0)
    }

    @Test(.long) func `a leader may resign once for links that were blocked until healing`() {
        #expect(RaftSim.command.run(["replay", "270401406"]) == 0)
    }

    @Test(.long)
    func `a full disk does not cost the older snapshot if the newest has a damaged checksum`() {
        #expect(RaftSim.command.run(["replay", "270401602"]) == 0)
    }

    @Test(.long) func `a shutdown that began before healing may end a term`() {
        #expect(RaftSim.command.run(["replay", "270124", "--profile", "hosted"]) == 0)
    }

    @Test(.long) func `a disk error during a start is not reported as lasting damage`() {
        #expect(RaftSim.command.run(["replay", "463680230"]) == 0)
    }

    @Test(.long) func `snapshots that overtake a stalled log are not expected to compact it`() {
        #expect(RaftSim.command.run(["replay", "3", "--profile", "hosted"]) == 0)
    }

    @Test(.long) func `a sole voter may refuse a read of a value that it has lost`() {
        #expect(RaftSim.command.run(["replay", "270197", "--profile", "tiered"]) == 0)
    }
}
