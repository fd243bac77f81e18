// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

@Suite struct `Storage: the record of starts` {
    @Test
    func `a power failure during a start neither loses an announced start nor looks like a copy`()
        throws
    {
        var random = SplitMix64(seed: 1)
        for operations in 0..<10 {
            for policy in CrashPolicy.all {
                let disk = StorageDisk()
                var announced = try StartRecord(in: disk).advance(tag: 0)
                for tag in 1...UInt32(12) {
                    let record = try StartRecord(in: disk)
                    #expect(record.conflict == nil)
                    let (latest, seen) = (try #require(record.latest), try #require(announced))
                    #expect(latest == seen || latest.count > seen.count)
                    // Every third start succeeds.
                    if tag % 3 != 0 { disk.stop(after: disk.operationCount + operations) }
                    announced = record.advance(tag: tag)
                    disk.crash(policy, random: &random)
                }
                #expect(try disk.list("") == [announced?.description])
            }
        }
    }

    @Test func `files of two starts are a conflict`() throws {
        let disk = StorageDisk()
        let first = try #require(try StartRecord(in: disk).advance(tag: 10))
        _ = try StartRecord(in: disk).advance(tag: 11)
        disk.close(try disk.open(first.description, .create))
        #expect(try StartRecord(in: disk).conflict == ["start-1-0000000a", "start-2-0000000b"])
    }
}
