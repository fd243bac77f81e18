// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

@Suite struct `Compiling under machine versions 13 and 14` {
    private let longSum = "return 0" + String(repeating: "+1", count: 300)

    private func bench(version: MachineVersion) -> StoreBench {
        let kv = StoreBench()
        kv.version = version
        return kv
    }

    private func isError(_ reply: KVReply) -> Bool {
        if case .error = reply { true } else { false }
    }

    @Test func `long chains compile from version 14, and are restored from a snapshot`() throws {
        let library = "#!lua name=a\nredis.register_function('f', function() \(longSum) end)"
        let kv = bench(version: 13)
        #expect(isError(try kv.run("SCRIPT LOAD", longSum.bytes)))
        #expect(isError(try kv.run("FUNCTION LOAD", library.bytes)))
        kv.version = 14
        let name = try LuaScript(longSum.bytes).digest
        #expect(try kv.run("SCRIPT LOAD", longSum.bytes) == .text(name))
        #expect(try kv.run("FUNCTION LOAD", library.bytes) == .text("a"))
        let restored = try StoreBench(restoring: kv.captured)
        #expect(try restored.run("EVALSHA \(name) 0") == .integer(300))
        #expect(try restored.run("FCALL f 0") == .integer(300))
    }

    @Test(arguments: [13, 14] as [MachineVersion])
    func `a restored library registers the functions that it registered at first`(
        version: MachineVersion
    ) throws {
        let library = """
            #!lua name=a
            redis.register_function(loadstring('\(longSum)') and 'new' or 'old', function() end)
            """
        let kv = bench(version: version)
        #expect(try kv.run("FUNCTION LOAD", library.bytes) == .text("a"))
        let restored = try StoreBench(restoring: kv.captured)
        #expect(try restored.run("FUNCTION LIST") == kv.run("FUNCTION LIST"))
    }

    @Test(arguments: ["}", ""])
    func `a transaction pays for every token from version 14`(ending: String) throws {
        let dense = "return{" + String(repeating: "1,", count: 600) + ending
        let transaction = try `Transactions as commands of the store`.transaction(
            [], ["SCRIPT LOAD \(dense)", "EVAL return(1) 0"])
        for version in [13, 14] as [MachineVersion] {
            let kv = bench(version: version)
            kv.store.scripting.machine = ScriptMachine(LuaLimits(steps: 50_000))
            guard case .array(let replies) = kv.apply(transaction) else {
                return #expect(Bool(false), "the transaction was refused")
            }
            #expect(isError(replies[1]) == (version == 14))
        }
    }
}
