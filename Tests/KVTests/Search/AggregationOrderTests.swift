// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct `The steps of an aggregation` {
    private func prices(_ steps: String, version: MachineVersion = 16) throws -> [Int] {
        let kv = StoreBench()
        kv.version = version
        try kv.run("FT.CREATE i SCHEMA p NUMERIC")
        for price in 0..<30 { try kv.run("HSET d\(price) p \(price)") }
        let reply = StoreBench.show(try kv.run("FT.AGGREGATE i * LOAD 1 p \(steps)"))
        return reply.split { !$0.isNumber }.dropFirst().compactMap { Int($0) }
    }

    @Test(arguments: [
        ("LIMIT 0 3 SORTBY 2 @p DESC", [29, 28, 27]), ("LIMIT 0 1 LIMIT 2 2", [2, 3]),
        ("SORTBY 2 @p DESC MAX 1 LIMIT 1 2", [28, 27]), ("LIMIT 1 5 SORTBY 1 @p MAX 2", [1, 2]),
        ("SORTBY 1 @p FILTER @p>1 LIMIT 0 3", [2]), ("SORTBY 0 MAX 2", [0, 1]),
        ("LIMIT 0 2 GROUPBY 1 @p SORTBY 2 @p DESC", [1, 0]),
        ("SORTBY 2 @p DESC MAX 2 SORTBY 1 @p", [28, 29]),
    ])
    func `sort before they limit, up to the next grouping`(steps: String, found: [Int]) throws {
        #expect(try prices(steps) == found)
    }

    @Test func `run as they are written in machine version 15`() throws {
        #expect(try prices("LIMIT 0 3 SORTBY 2 @p DESC", version: 15) == [2, 1, 0])
    }
}
