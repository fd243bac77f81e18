// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

@Suite struct `SORT` {
    let kv = StoreBench()

    @Test func `numbers are in their order, equal ones in that of their bytes`() throws {
        try kv.run("RPUSH l 10 9 -1 2.5 9 1e1")
        #expect(try kv.ask("SORT_RO l") == .list("-1", "2.5", "9", "9", "10", "1e1"))
        #expect(try kv.run("SORT l DESC LIMIT 1 2") == .list("10", "9"))
        #expect(try kv.ask("SORT_RO l ALPHA LIMIT 0 2") == .list("-1", "10"))
        try kv.run("RPUSH l word")
        #expect(
            try kv.run("SORT l").text == "ERR One or more scores can't be converted into double")
        #expect(try kv.ask("SORT_RO none") == .array([]))
    }

    @Test func `weights and results are those of other keys, or of fields`() throws {
        try kv.run("SADD s 1 2 3")
        try kv.run("MSET w_1 30 w_2 20 w_3 10 name_1 one")
        try kv.run("HSET o_1 at 2")
        try kv.run("HSET o_2 at 3")
        #expect(try kv.ask("SORT_RO s BY w_*") == .list("3", "2", "1"))
        #expect(try kv.ask("SORT_RO s BY o_*->at") == .list("3", "1", "2"))
        #expect(
            try kv.ask("SORT_RO s DESC LIMIT 1 2 GET # GET name_*")
                == .array([.text("2"), .null, .text("1"), .text("one")]))
    }

    @Test func `a constant weight leaves the order as it is`() throws {
        try kv.run("RPUSH l c a b")
        try kv.run("ZADD z 1 x 2 y 3 w")
        #expect(try kv.ask("SORT_RO l BY nosort") == .list("c", "a", "b"))
        #expect(try kv.ask("SORT_RO z BY nosort DESC LIMIT 0 2") == .list("w", "y"))
        try kv.run("RPUSH unsorted b c a")
        #expect(try kv.run("SORT unsorted BY nosort DESC LIMIT 0 2") == .list("a", "c"))
        kv.version = StoreFeature.release3Commands.version
        #expect(try kv.run("SORT unsorted BY nosort DESC LIMIT 0 2") == .list("b", "c"))
        kv.version = StoreFeature.release4Replies.version
    }

    @Test func `STORE replaces what was there`() throws {
        try kv.run("SADD s 3 1 2")
        try kv.set("target", "text")
        #expect(try kv.run("SORT s STORE target") == .integer(3))
        #expect(try kv.ask("LRANGE target 0 -1") == .list("1", "2", "3"))
        #expect(try kv.run("SORT none STORE target") == .integer(0))
        #expect(try kv.exists("target") == .integer(0))
        #expect(throws: KVError.syntax) { try KVCommand("SORT_RO", "s", "STORE", "t") }
        kv.store._checkInvariants()
    }

    @Test func `many are sorted in parts, as one by one`() throws {
        let numbers = (0..<3000).map { $0 * 7919 % 3001 }
        try kv.run("RPUSH l \(numbers.map(String.init).joined(separator: " "))")
        let sorted = KVReply.array(numbers.sorted().map { .text(String($0)) })
        #expect(try kv.ask("SORT_RO l") == sorted)
        #expect(try kv.run("SORT l STORE m") == .integer(3000))
        #expect(try kv.ask("LRANGE m 0 -1") == sorted)
    }
}
