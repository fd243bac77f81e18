// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine
@testable import SwiftRaftLua

@Suite struct `Libraries that stay loaded` {
    /// Each function changes what the library has created, and returns what a function can observe of its heap.
    private static func library(_ name: String, preamble: String = "") -> [UInt8] {
        """
        #!lua name=\(name)
        local count, list, map, meta = 0, {3, 1, 2}, {}, {}
        for i = 1, 20 do map['k' .. i] = {i} end
        cjson.encode_number_precision(3)
        \(preamble)
        local function register(suffix, change)
          redis.register_function('\(name)_' .. suffix, function(keys, arguments)
            local before = cjson.encode({count, list, map, getmetatable(meta) ~= nil, math.pi})
            change(arguments)
            return {before, cjson.encode({count, list, map}), tostring({}), tostring(map), gcinfo(), tostring(os.clock())}
          end)
        end
        register('assign', function(a) count, list[1], map.k1[1], map.k2, map.new = count + 1, a[1], 7, nil, 1 end)
        register('call', function()
          table.sort(list) table.insert(list, 1, 5) table.remove(list) rawset(map, 'raw', 1) setmetatable(meta, {})
          cjson.encode_number_precision(9) redis.log = nil
        end)
        register('collect', function()
          for i = 1, 40 do map['k' .. i % 20] = {string.rep('x', 50000 + i):sub(1, i)} end
        end)
        register('fail', function() count, map.k1 = 9, nil error('stop') end)
        register('escape', function() string.len = nil end)
        """.bytes
    }

    private static let suffixes = ["assign", "call", "collect", "fail", "escape"]

    @Test(arguments: [
        "", "for i = 1, 30 do local garbage = string.rep('x', 50000 + i) end",
        "local tick = coroutine.wrap(function() for i = 1, 9 do coroutine.yield(i) end end) list[2] = tick()",
    ])
    func `a call has the same result as on a member that has just restored a snapshot`(
        preamble: String
    ) throws {
        let bench = StoreBench()
        try bench.run("FUNCTION LOAD", Self.library("a", preamble: preamble))
        let snapshot = bench.captured
        let expected = try Self.suffixes.map {
            try StoreBench(restoring: snapshot).run("FCALL a_\($0) 0 x")
        }
        #expect(expected[0].text == nil && expected[2].text == nil)
        #expect(expected[3].text?.contains("stop") == true)
        #expect(expected[4].text?.contains("readonly table") == true)
        for _ in 0..<2 {
            #expect(try Self.suffixes.map { try bench.run("FCALL a_\($0) 0 x") } == expected)
            try bench.run("EVAL", "return tostring({})".bytes, "0".bytes)
        }
    }

    @Test func `a call has the same result in a heap that another library has used`() throws {
        let bench = StoreBench()
        try bench.run("FUNCTION LOAD", Self.library("a"))
        try bench.run("FUNCTION LOAD", Self.library("b", preamble: "map.long = ('y'):rep(9000)"))
        let calls = ["FCALL a_assign 0 x", "FCALL b_collect 0", "FCALL a_call 0", "FCALL b_call 0"]
        let expected = try calls.map { try bench.run($0) }
        let small = try StoreBench(restoring: bench.captured)
        try small.run("EVAL return(1) 0")
        small.store.scripting.machine?.lua.libraries.maximumBytes = 0
        #expect(try calls.map { try small.run($0) } == expected)
        #expect(small.store.scripting.machine?.skippedSteps == 0)
    }

    @Test func `a script is not affected by the libraries that have run`() throws {
        let bench = StoreBench()
        let script = "return {tostring({}), gcinfo(), cjson.encode(math.pi)}".bytes
        let expected = try bench.run("EVAL", script, "0".bytes)
        try bench.run("FUNCTION LOAD", Self.library("a"))
        try bench.run("FCALL a_call 0")
        #expect(try bench.run("EVAL", script, "0".bytes) == expected)
    }

    @Test func `a library does not keep the memory of a large call`() throws {
        let bench = StoreBench()
        let text = """
            #!lua name=a
            redis.register_function('f', function(keys, arguments)
              local all = {}
              for i = 1, tonumber(arguments[1]) do all[i] = {loadstring('return ' .. i)} end
            end)
            """
        try bench.run("FUNCTION LOAD", text.bytes)
        let sizes: [Int] = try [0, 1500].map { count in
            let reply: KVReply = try bench.run("FCALL f 0 \(count)")
            #expect(reply == .null)
            return bench.store.scripting.machine?.lua.libraries.byteCount ?? 0
        }
        #expect(sizes[0] > 64 << 10 && sizes[0] < 128 << 10)
        #expect(sizes[1] > sizes[0] && sizes[1] < sizes[0] + (96 << 10))
    }

    @Test func `a replaced library is called at once`() throws {
        let bench = StoreBench()
        for number in 1...3 {
            let text = "#!lua name=a\nredis.register_function('f', function() return \(number) end)"
            try bench.run("FUNCTION LOAD REPLACE", text.bytes)
            #expect(try bench.run("FCALL f 0") == .integer(Int64(number)))
        }
    }

    #if DEBUG
        @Test func `a call does the same work however many functions its library has`() async {
            await #expect(processExitsWith: .success) {
                let work: [Int] = try [20, 200].map { count in
                    let bench = StoreBench()
                    let functions = (1...count).map {
                        "redis.register_function('f\($0)', function(keys) return \($0) end)"
                    }
                    let text = (["#!lua name=a"] + functions).joined(separator: "\n")
                    try bench.run("FUNCTION LOAD", text.bytes)
                    try bench.run("FCALL f1 0")
                    WorkMeter.bytes = 0
                    let reply = try bench.run("FCALL f7 1 k")
                    precondition(reply == .integer(7))
                    return WorkMeter.bytes ?? 0
                }
                precondition(work[0] > 0 && work[1] < work[0] * 3 / 2, "\(work)")
            }
        }
    #endif
}
