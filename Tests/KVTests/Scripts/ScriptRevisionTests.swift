// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

@Suite struct `Scripts under machine versions 8 and 9` {
    private func bench(version: MachineVersion, steps: Int = 100_000_000) -> StoreBench {
        let kv = StoreBench()
        kv.version = version
        kv.store.scripting.machine = ScriptMachine(LuaLimits(steps: steps))
        return kv
    }

    private func eval(_ text: String, on kv: StoreBench, database: UInt8 = 0) throws -> KVReply {
        var id = try #require(CommandID(named: "EVAL".bytes))
        id.database = database
        return kv.apply(try KVCommand(id, ["EVAL".bytes, text.bytes, "0".bytes]))
    }

    @Test(arguments: [0, 3] as [UInt8])
    func `the new charges start with version 9, in every database`(database: UInt8) throws {
        let text =
            "local s = ('x'):rep(10000) for i = 1, 20 do pcall(assert, false, s) end return 1"
        let kv = bench(version: 8, steps: 50_000)
        #expect(try eval(text, on: kv, database: database) == .integer(1))
        #expect(
            try eval("while true do end", on: kv, database: database)
                == .error(KVError("ERR Script was ended because it has used up its steps")))
        kv.version = 9
        #expect(
            try eval(text, on: kv, database: database)
                == .error(
                    KVError(
                        "ERR Script exceeded its step limit and was stopped. Do less work in one script"
                    )))
    }

    @Test func `compiling counts against the steps of a transaction from version 9`() throws {
        let scripts = (0..<3).map { "EVAL return(\($0))--\(String(repeating: "x", count: 1000)) 0" }
        let transaction = try `Transactions as commands of the store`.transaction([], scripts)
        #expect(
            bench(version: 8, steps: 50_000).apply(transaction)
                == .array([0, 1, 2].map(KVReply.integer)))
        let stopped = KVError(
            "ERR Script exceeded its step limit and was stopped. Do less work in one script")
        #expect(
            bench(version: 9, steps: 50_000).apply(transaction)
                == .array([.integer(0), .integer(1), .error(stopped)]))
    }

    @Test func `a library that only version 8 accepts is still restored from a snapshot`() throws {
        let library = """
            #!lua name=costly
            local s = ('x'):rep(100000)
            for i = 1, 10 do pcall(collectgarbage, s) end
            redis.register_function('one', function() return 1 end)
            """
        let refusal = try bench(version: 9).run("FUNCTION LOAD", library.bytes)
        guard case .error(let error) = refusal else { return #expect(Bool(false), "\(refusal)") }
        #expect(error.message.hasPrefix("ERR FUNCTION LOAD timeout: the library took more than"))

        let kv = bench(version: 8)
        #expect(try kv.run("FUNCTION LOAD", library.bytes) == .text("costly"))
        let restored = try StoreBench(restoring: kv.captured)
        restored.version = 9
        #expect(try restored.run("FCALL one 0") == .integer(1))
    }
}
