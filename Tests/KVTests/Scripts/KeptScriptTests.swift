// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

@Suite struct `Scripts from SCRIPT LOAD` {
    private let kv: StoreBench = StoreBench()

    /// The cache has room for two compiled scripts.
    init() { kv.store.scripting.scripts = ScriptCache(limit: 2100) }

    private func run(named text: String, on bench: StoreBench? = nil) throws -> KVReply {
        try (bench ?? kv).run("EVALSHA \(try LuaScript(text.bytes).digest) 0")
    }

    private func fillCache() throws {
        for number in 100..<103 { try kv.run("EVAL", "return \(number)".bytes, "0".bytes) }
    }

    @Test func `are never evicted, unlike those from EVAL`() throws {
        try kv.run("EVAL", "return 1".bytes, "0".bytes)
        for number in 1...5 { try kv.run("SCRIPT LOAD", "return \(number)".bytes) }
        try fillCache()
        for number: Int64 in 1...5 {
            #expect(try run(named: "return \(number)") == .integer(number))
        }
        #expect(try run(named: "return 100").text?.hasPrefix("NOSCRIPT") == true)
        let count: Int = kv.store.scriptCount
        #expect(count == 5 + 2)
        try kv.run("SCRIPT FLUSH")
        #expect(try run(named: "return 1").text?.hasPrefix("NOSCRIPT") == true)
    }

    @Test func `are part of the state hash and of snapshots`() throws {
        let other: StoreBench = StoreBench()
        try other.run("EVAL", "return 1".bytes, "0".bytes)
        try kv.run("SCRIPT LOAD", "return 1".bytes)
        #expect(kv.stateHash != other.stateHash)
        try fillCache()
        let restored: StoreBench = try StoreBench(restoring: kv.captured)
        #expect(restored.captured == kv.captured)
        // Only the restored store has to compile the script.
        let sizes: [Int] = [kv, restored].map { $0.store.scriptFigures.bytes }
        #expect(sizes[0] > sizes[1])
        for bench in [kv, restored] {
            #expect(try run(named: "return 1", on: bench) == .integer(1))
        }
        let digests: [UInt64] = [kv, restored].map { $0.store.scripting.scripts.digest }
        #expect(digests[0] == digests[1])
        let count: Int = restored.store.scripting.scripts.kept.count
        #expect(count == 1)
    }

    @Test func `are evicted in machine version 16, and those that are left stay after the upgrade`()
        throws
    {
        kv.version = 16
        for number in 1...3 { try kv.run("SCRIPT LOAD", "return \(number)".bytes) }
        kv.version = 17
        try fillCache()
        #expect(try run(named: "return 1").text?.hasPrefix("NOSCRIPT") == true)
        #expect(try run(named: "return 2") == .integer(2))
        #expect(try run(named: "return 3") == .integer(3))
    }

    @Test func `are refused at the limit, where EVAL and a repeated load still work`() throws {
        let name: KVReply = try kv.run("SCRIPT LOAD", "return 1".bytes)
        let filler: [UInt8] = Array(repeating: 32, count: KeptScripts.maximumBytes - 600)
        kv.store.scripting.scripts.keep(filler, named: "00")
        #expect(try kv.run("SCRIPT LOAD", "return 2".bytes) == .error(.keptScriptsFull))
        #expect(try run(named: "return 2").text?.hasPrefix("NOSCRIPT") == true)
        #expect(try kv.run("SCRIPT LOAD", "return 1".bytes) == name)
        #expect(try kv.run("EVAL", "return 2".bytes, "0".bytes) == .integer(2))
    }
}
