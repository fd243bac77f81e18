// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftLua
import Testing

@testable import KVStateMachine

/// Every member carries them out, and again at each start: none may run out of memory by one.
@Suite struct `Short commands with answers of any length` {
    private let kv = StoreBench()

    @Test(.slow) func `a script's texts count, of whatever kind they are`() throws {
        for item in [
            "ok = s", "err = s", "big_number = s", "verbatim_string = {format = 'txt', string = s}",
        ] {
            kv.store.scripting.machine = ScriptMachine(LuaLimits(memory: 1 << 20))
            let text = """
                local s = string.rep('x', 1e5) local item, list = {\(item)}, {}
                for i = 1, 20 do list[i] = item end return list
                """
            let isRefused =
                try kv.run("EVAL", text.bytes, "0".bytes)
                == .error(KVError("ERR reply of script is too large").afterRollback)
            #expect(isRefused, "\(item)")
        }
    }

    @Test(
        .slow,
        arguments: [
            "string.gsub(s, '^.*', ('%0'):rep(1e5))", "string.gsub(s, '', ('%0'):rep(1e4))",
            "local t = {} for i = 1, 20 do t[i] = s end redis.log(0, unpack(t))",
            "local t = {} for i = 1, 1000 do t[i] = s end table.sort(t)",
        ])
    func `no function of Lua takes more than a script may`(call: String) throws {
        kv.store.scripting.machine = ScriptMachine(LuaLimits(steps: 1_000_000, memory: 1 << 20))
        let reply = try kv.run("EVAL", "local s = ('x'):rep(1e5) \(call)".bytes, "0".bytes)
        guard case .error(let error) = reply else {
            Issue.record("it has ended well")
            return
        }
        #expect(error.message.contains("memory") || error.message.contains("step limit"))
    }

    @Test func `a field counts as often as it is asked for`() throws {
        _ = try kv.run("HSET h f", Array(repeating: 65, count: 1 << 20))
        let isRefused =
            try kv.ask("HMGET h" + String(repeating: " f", count: 65)) == .error(.replyTooLarge)
        #expect(isRefused)
    }

    @Test func `results of SORT count though they are empty`() throws {
        _ = try kv.run("RPUSH l" + String(repeating: " 1", count: 3000))
        let patterns = String(repeating: " GET x", count: 1000)
        #expect(try kv.run("SORT l\(patterns) STORE d") == .error(.replyTooLarge))
    }

    @Test func `a read in a transaction is measured before it is copied`() throws {
        _ = try kv.run("XADD s * f", Array(repeating: 65, count: 1 << 20))
        let streams = String(repeating: " s", count: 65) + String(repeating: " 0", count: 65)
        let read = try KVCommand("XREAD STREAMS\(streams)".words)
        let reply = read.withCall(at: kv.now) { kv.store.execute(&$0, isInTransaction: true) }
        let isRefused = reply == .error(.replyTooLarge)
        #expect(isRefused)
    }

    @Test func `a long error counts among the answers of a transaction`() throws {
        try kv.run("SET k", Array(repeating: 65, count: (1 << 20) - 1))
        let lines = Array(repeating: "GET k", count: 64) + ["EVAL return{err=('x'):rep(2000)} 0"]
        let transaction = try `Transactions as commands of the store`.transaction([], lines)
        guard case .array(let replies) = kv.apply(transaction) else {
            Issue.record("it was not carried out")
            return
        }
        #expect(replies.last == .error(.replyGone))
    }

    @Test(.slow) func `the name of a consumer counts for each of its entries`() throws {
        _ = try kv.run("XGROUP CREATE s g 0 MKSTREAM")
        for _ in 0..<1100 { _ = try kv.run("XADD s * f v") }
        let name = String(repeating: "c", count: 65_000)
        for _ in 0..<2 { _ = try kv.run("XREADGROUP GROUP g \(name) COUNT 550 STREAMS s >") }
        let isRefused = try kv.ask("XPENDING s g - + 1100") == .error(.replyTooLarge)
        #expect(isRefused)
    }
}
