// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

@Suite struct `Commands that wait or describe the member, in a script` {
    let kv: StoreBench = StoreBench()

    private func call(_ line: String) throws -> KVReply {
        kv.apply(
            try KVCommand(
                ["EVAL", "return redis.pcall(unpack(ARGV))", "0"].map(\.bytes) + line.words))
    }

    @Test(arguments: [
        "BLPOP k 0", "BRPOP k 0", "BRPOPLPUSH k m 0", "BLMOVE k m LEFT LEFT 0", "BLMPOP 0 1 k LEFT",
        "BZPOPMIN k 0", "BZPOPMAX k 0", "BZMPOP 0 1 k MIN",
    ])
    func `a blocking pop takes an element, or returns nil at once`(line: String) throws {
        #expect(try call(line) == .null)
        try kv.run(line.hasPrefix("BZ") ? "ZADD k 1 a" : "RPUSH k a")
        #expect(try call(line) != .null)
        #expect(try kv.exists("k") == .integer(0))
    }

    @Test func `WAIT and INFO reply with what is the same on all members`() throws {
        #expect(try call("WAIT 1 0") == .integer(0))
        #expect(try call("WAITAOF 0 1 0") == .array([.integer(0), .integer(0)]))
        #expect(try call("INFO cluster memory") == .text("# Cluster\r\ncluster_enabled:0\r\n"))
    }

    @Test(arguments: ["BLPOP k 0", "BZMPOP 0 1 k MIN", "WAIT 1 0", "INFO"])
    func `earlier machine versions refuse them`(line: String) throws {
        kv.version = StoreFeature.release3Commands.version
        #expect(try call(line).text == "ERR This Redis command is not allowed from script")
    }
}
