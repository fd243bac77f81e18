// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

struct ScriptSettingsTests {
    let kv = StoreBench()
    private let loop = "for i = 1, 50000 do end return 1"

    @Test func `the limits are part of the state hash and of snapshots`() throws {
        let other = StoreBench()
        kv.limitScripts(steps: 10_000)
        other.limitScripts(steps: 20_000)
        #expect(kv.stateHash != other.stateHash)
        let restored = try StoreBench(restoring: kv.captured)
        #expect(try restored.script(loop).isRollback)
        restored.limitScripts(steps: 0)
        #expect(try restored.script(loop) == .integer(1))
    }

    @Test func `the default memory limit follows the smallest member, and a setting replaces it`()
        throws
    {
        var memory: Int { kv.store.scriptLimits(in: kv.version).memory }
        #expect(memory == 1 << 30)
        try kv.run("KV.DATALIMIT \(200 << 20) 1")
        #expect(memory == 200 << 20)
        try kv.run("KV.KEYLIMIT 1000 2")
        #expect(memory == 64 << 20)
        kv.limitScripts(memory: 2 << 30)
        #expect(memory == 2 << 30)
    }

    @Test func `a library registers its functions whatever the limits are`() throws {
        kv.limitScripts(steps: 1000)
        let library =
            "#!lua name=l\nfor i = 1, 5000 do end redis.register_function('f', function() end)"
        #expect(try kv.run("FUNCTION LOAD", library.bytes) == .text("l"))
    }

    @Test func `scripts that were logged with a runaway script are stopped early`() throws {
        // The insertion is charged in advance for all positions that it would shift.
        let runaway = "redis.call('SET', 'k', 1) table.insert({}, -2e9, 1)"
        #expect(
            try kv.script(runaway).text?.hasPrefix("ERR Script exceeded its step limit") == true)
        let restored = try StoreBench(restoring: kv.captured)
        #expect(try restored.script(runaway).text?.hasPrefix("BUSY") == true)
        #expect(try restored.script(loop) == .integer(1))
        restored.pass(500)
        #expect(try restored.script(runaway).text?.hasPrefix("ERR") == true)
        #expect(try restored.get("k") == .null)
    }

    @Test(
        .slow,
        arguments: ["LRANGE l 0 -1", "ZRANGE z 0 -1 REV WITHSCORES", "HGETALL h", "XRANGE s - +"])
    func `a long reply reaches a script as it did when it was copied whole`(line: String) throws {
        try kv.script(
            """
            for i = 1, 300 do
                local text = i .. ('x'):rep(i % 3 * 1000)
                redis.call('RPUSH', 'l', text, '') redis.call('ZADD', 'z', i / 2, text)
                redis.call('HSET', 'h', i, text) redis.call('XADD', 's', i, 'f', text)
            end
            redis.call('HEXPIRE', 'h', 99, 'FIELDS', 2, 5, 7)
            """)
        for version in 2...3 {
            let text = "redis.setresp(\(version)) return redis.call(unpack(ARGV))"
            let replies = try [UInt32(15), 16].map {
                kv.version = MachineVersion($0)
                return kv.apply(
                    try KVCommand(["EVAL", text, "0"].map(\.bytes) + line.words), steps: 5)
            }
            let isSame = replies[0] == replies[1] && replies[0].itemCount >= 600
            #expect(isSame)
        }
    }
}
