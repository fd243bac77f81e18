// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import Raft

@Suite struct `Libraries of functions` {
    let bench = StoreBench()

    private static let counter = """
        #!lua name=counter
        local calls = 0
        redis.register_function('add', function(keys, amounts)
          calls = calls + 1
          return {redis.call('INCRBY', keys[1], amounts[1]), calls}
        end)
        redis.register_function{
          function_name = 'cheat', description = 'Breaks its word', flags = {'no-writes'},
          callback = function(keys) return redis.call('DEL', keys[1]) end}
        """.bytes

    init() throws { #expect(try bench.run("FUNCTION LOAD", Self.counter) == .text("counter")) }

    @Test func `a function gets keys and arguments, and remembers nothing but data`() throws {
        #expect(try bench.run("FCALL add 1 n 5") == .array([.integer(5), .integer(1)]))
        #expect(try bench.run("FCALL ADD 1 n 2") == .array([.integer(7), .integer(1)]))
    }

    @Test func `flags say what it may do`() throws {
        #expect(try bench.run("FCALL_RO add 1 n 5").text?.contains("write flag") == true)
        #expect(
            try bench.run("FCALL cheat 1 n").text
                == "ERR Write commands are not allowed from read-only scripts. script: cheat, on @user_function:9."
        )
    }

    @Test(arguments: ["FUNCTION DELETE counter", "FUNCTION FLUSH"])
    func `they outlast snapshots, keys and scripts, until they are deleted`(line: String) throws {
        try bench.run("FLUSHALL")
        try bench.run("SCRIPT FLUSH")
        let restored = try StoreBench(restoring: bench.captured)
        #expect(try restored.run("FUNCTION LIST WITHCODE") == bench.run("FUNCTION LIST WITHCODE"))
        restored.countsEntries = false
        let before = restored.stateHash
        #expect(try restored.run(line) == .ok)
        #expect(try restored.run("FCALL add 1 n 1").text == "ERR Function not found")
        #expect(restored.stateHash != before)
    }

    @Test func `one takes the place of another only when that is asked for`() throws {
        let other = "#!lua name=counter\nredis.register_function('one', function() return 1 end)"
        #expect(
            try bench.run("FUNCTION LOAD", other.bytes).text
                == "ERR Library 'counter' already exists")
        try bench.run("FUNCTION LOAD REPLACE", other.bytes)
        #expect(try bench.run("FCALL one 0") == .integer(1))
        #expect(try bench.run("FCALL add 1 n 1").text == "ERR Function not found")
    }

    @Test(arguments: [
        ("return 1", "Missing library metadata"),
        ("#!js name=counter\n", "Engine 'js' not found"),
        ("#!lua name=a-b\n", "Library names can only"),
        ("#!lua name=counter\n", "No functions registered"),
        ("#!lua name=counter\nend", "user_function:2:"),
        ("#!lua name=counter\nloadstring(('a=1 '):rep(5e4))", "FUNCTION LOAD timeout"),
        ("#!lua name=counter\nwhile true do end", "FUNCTION LOAD timeout"),
        ("#!lua name=counter\n_G.redis.call('SET', 'a', 1)", "only functions can call commands"),
        ("#!lua name=counter\nredis.register_function('f', 1)", "must be a function"),
        ("#!lua name=other\nredis.register_function('Add', type)", "Function Add already exists"),
    ])
    func `one that is refused changes nothing`(text: String, reason: String) throws {
        bench.countsEntries = false
        let before = bench.stateHash
        #expect(try bench.run("FUNCTION LOAD REPLACE", text.bytes).text?.contains(reason) == true)
        #expect(bench.stateHash == before)
    }

    @Test func `what is replaced leaves nothing behind that a restored store would lack`() throws {
        for round in 0..<10 {
            let text = """
                #!lua name=a
                for i = 1, 500 do redis.register_function('Round\(round)_' .. i, type) end
                """
            #expect(try bench.run("FUNCTION LOAD REPLACE", text.bytes) == .text("a"))
        }
        #expect(try bench.run("FCALL Round0_1 0").text == "ERR Function not found")
        let restored = try StoreBench(restoring: bench.captured)
        #expect(try restored.run("FUNCTION LIST") == bench.run("FUNCTION LIST"))
    }

    @Test func `there is room for so many`() throws {
        let replies = try (0..<9).map { number in
            let text = """
                #!lua name=l\(number)
                for i = 1, 500 do redis.register_function('f\(number)_' .. i, type) end
                """
            return try bench.run("FUNCTION LOAD", text.bytes)
        }
        #expect(replies[7] == .text("l7"))
        #expect(replies[8].text?.hasPrefix("TOOLARGE function libraries") == true)
    }

    @Test func `a function has the rights of its caller, and can ask for them`() throws {
        let text = """
            #!lua name=rights
            redis.register_function('get', function(_, names) return redis.call('GET', names[1]) end)
            redis.register_function('may', function(_, words) return redis.acl_check_cmd(unpack(words)) end)
            """
        let harness = GatewayHarness()
        try harness.node.applier.begin(
            at: Origin(members: [], versions: Versions(machine: StoreFeature.functions.version)))
        let client = harness.connect()
        _ = client.call("FUNCTION LOAD \(text.debugDescription)")
        _ = client.call("ACL SETUSER ann on >word ~mine +get +fcall")
        #expect(client.call("AUTH ann word") == "+OK")
        #expect(client.call("FCALL may 0 GET mine", "FCALL may 0 GET yours") == ":1|$-1")
        #expect(client.call("FCALL get 0 yours").contains("can't access"))
        #expect(client.call("FUNCTION FLUSH").hasPrefix("-NOPERM"))
    }
}
