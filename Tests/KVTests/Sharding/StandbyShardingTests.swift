// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct StandbyShardingTests {
    @Test func `a standby with several databases is sharded alike with and without a restore`()
        throws
    {
        let original = StoreBench()
        try original.run("SET k v")
        try original.run("MOVE k 1")
        original.store.becomeStandby([])
        let restored = try StoreBench(restoring: original.captured)
        restored.store.restore(localState: original.store.localState)
        let context = ApplyContext(
            index: LogIndex(9), term: Term(1), now: ClusterTime(milliseconds: original.now),
            version: original.version, steps: 256)
        for bench in [original, restored] {
            let reply = bench.store.applyOnStandby(
                KVCommand(DirectoryChange.prepareCopy([1, 2])), context)
            #expect(reply == .ok)
        }
    }
}
