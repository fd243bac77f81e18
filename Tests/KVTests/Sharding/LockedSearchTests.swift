// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

struct LockedSearchTests {
    @Test func `a search does not see an expired field of a hash that a transaction has locked`()
        throws
    {
        let (group, key) = (try GroupBench.directory(), Array("doc:1".utf8))
        try group.require(.line("FT.CREATE docs SCHEMA color TAG"))
        try group.run("HSET doc:1 color red size 1")
        try group.run("HPEXPIRE doc:1 500 FIELDS 1 color")
        let lock = TransactionStep.Prepare(
            id: TransactionID(time: 100, nonce: 1), waits: false,
            part: TransactionStep.Part(keys: [DatabaseKey(key, in: 0)]), homeSlot: 0, exports: [],
            wholeKeys: [], optionalBytes: 0)
        try group.apply(KVCommand(TransactionStep.prepare(lock)).routed(group.route("doc:1".slot)))
        try #require(group.leader.store.transactions?.hasLocks == true)

        func isFound() throws -> Bool {
            let search: KVCommand = try .line("FT.SEARCH docs @color:{red} NOCONTENT")
            guard case .bytes(let part) = group.leader.store.answer(search) else {
                throw KVError("a group answers with its part of the result")
            }
            return part.indices.contains { part[$0...].starts(with: key) }
        }
        #expect(try isFound())
        group.leader.pass(1000)
        #expect(try !isFound())
    }
}
