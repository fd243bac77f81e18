// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftLua
import Testing

@Suite(.largeStack) struct `Scripts that want too much` {
    private let small = LuaLimits(steps: 600_000, memory: 1 << 20)

    private func end(_ text: String, steps: Int = 600_000) -> String {
        let limits = LuaLimits(steps: steps, memory: small.memory)
        return describe(ScriptRun(text, limits: limits).reply)
    }

    @Test(
        .slow,
        arguments: [
            "while true do end", "while true do pcall(error) end",
            "local function f() return f() end f()",
            "repeat until false", "for i = 1, 1e300 do end",
            "local t = setmetatable({}, {__index = function(t, k) return t[k + 1] end}) while true do pcall(function() return t[1] end) end",
            "while true do pcall(string.rep, 'x', 1e9) end", "table.insert({}, -1e15, 1)",
            "return ('a'):rep(1000):find(('a*'):rep(50) .. 'b')",
            "local co = coroutine.wrap(function() while true do coroutine.yield() end end) while true do co() end",
            "local t = {} for i = 1, 40 do t = {t, t} end return cjson.encode(t)",
            "return ('x'):rep(1e5):gsub('.', function() while true do end end)",
            // What a library does in one go counts as well.
            "return ('a'):rep(20000):find('[' .. ('b'):rep(20000) .. ']')",
            "local t = {} for i = 1, 1000 do t['k' .. i] = 1 end for i = 1, 2000 do table.maxn(t) end",
            "local t = {} for i = 1, 1000 do t['k' .. i] = 1 end for i = 1, 999 do t['k' .. i] = nil end for i = 1, 10000 do next(t) end",
            "local s = (' '):rep(50000) for i = 1, 100 do struct.size(s) end",
        ])
    func `a script that does not end is ended, and cannot catch it`(text: String) {
        #expect(end(text).hasPrefix("-ERR Script exceeded its step limit"))
    }

    @Test(
        .slow,
        arguments: [
            "local s = 'x' while true do s = s .. s end",
            "local t = {} for i = 1, 1e9 do t[i] = i end",
            "local t = {} while true do t = {t} end", "return ('x'):rep(1e10)",
            "return ('x'):rep(2^52)",
            "local t = {} for i = 1, 1e9 do t['k' .. i] = {} end",
            "return ('x'):rep(1e5):gsub('x', ('y'):rep(1e5))",
            "local t = {} for i = 1, 1e9 do t[i] = function() return i end end",
            "local s = ('x'):rep(1e5) local t = {} for i = 1, 100 do t[i] = s end return table.concat(t)",
            "local t = {} for i = 1, 1e9 do t[i] = coroutine.create(function() end) end",
        ])
    func `a script that holds too much is told so`(text: String) {
        #expect(end(text, steps: 10_000_000).hasPrefix("-ERR not enough memory"))
    }

    @Test func `catching memory errors does not raise the limit`() {
        let text = """
            local t = {}
            local function fill() for i = #t + 1, 140000 do t[i] = i end end
            for i = 1, 10 do pcall(fill) end
            return #t
            """
        let script = ScriptRun(text, limits: LuaLimits(memory: 256 << 10))
        #expect(describe(script.reply).hasPrefix("-ERR not enough memory"))
    }

    @Test func `a coroutine inside xpcall can be resumed at the end of the stack`() {
        let text = """
            local calls = {}
            for i = 1, 100 do calls[i] = pcall end
            calls[101], calls[102], calls[103] = xpcall, coroutine.yield, type
            local co = coroutine.create(function() pcall(unpack(calls)) end)
            coroutine.resume(co)
            local function resume(...) coroutine.resume(co) end
            pcall(resume, unpack({}, 1, 199886))
            return 1
            """
        #expect(run(text) == "1")
    }

    @Test func `garbage is of no matter`() {
        #expect(end("local s for i = 1, 1500 do s = ('x'):rep(1000) .. i end return #s") == "1004")
        for text in [
            "local t for i = 1, 20000 do t = {i, {i}} end return t[1]",
            "local f for i = 1, 20000 do f = function() return i end end return f()",
        ] {
            #expect(end(text, steps: 10_000_000) == "20000")
        }
    }

    @Test func `replies that a script has forgotten don't count`() {
        let text = "local n = 0 for i = 1, 2000 do n = n + #redis.call('GET', i) end return n"
        let script = ScriptRun(text, limits: LuaLimits(memory: small.memory)) { words in
            .bulk(Array(String(repeating: words[1], count: 500).utf8))
        }
        #expect(script.reply == .integer(3_446_500))
    }

    @Test func `nesting has an end everywhere`() {
        for (open, close) in [
            ("(", ")"), ("{", "}"), ("- ", ""), ("not ", ""), ("f(", ")"), ("a[", "]"),
        ] {
            let text =
                "return " + String(repeating: open, count: 5000) + "1"
                + String(repeating: close, count: 5000)
            #expect(end(text).hasSuffix("chunk has too many syntax levels"))
        }
        let blocks = String(repeating: "do ", count: 5000) + String(repeating: "end ", count: 5000)
        #expect(end(blocks).hasSuffix("chunk has too many syntax levels"))
        #expect(
            end("return cjson.decode(('['):rep(1e5))").contains("too many nested data structures"))
        #expect(end("return cmsgpack.unpack(('\\145'):rep(1e5))").contains("stack overflow"))
        #expect(end("local t = {} t[1] = t return t") == "-ERR reached lua stack limit")
        #expect(end("local t = {} t[1] = t return cjson.encode(t)").contains("excessive nesting"))
        #expect(end("return ('('):rep(100):find(('('):rep(100))").contains("too many captures"))
    }

    @Test func `a reply has a limit, too`() {
        let text = "local t = {('x'):rep(1e5)} for i = 1, 30 do t = {t, t} end return t"
        #expect(end(text) == "-ERR reply of script is too large")
    }

    @Test func `a long script pauses, and does what it would have done without`() {
        let text = """
            local t = {}
            for i = 1, 300 do t[#t + 1] = (i * 7919) % 1000 end
            table.sort(t, function(a, b) return a < b end)
            local n = 0
            for k, v in pairs(t) do n = (n * 31 + v) % 1000003 end
            return n
            """
        let whole = ScriptRun(text)
        let parts = ScriptRun(text, slice: 100)
        #expect(whole.pauses == 0 && parts.pauses > 20)
        #expect(parts.reply == whole.reply)
    }

    @Test func `a machine that has run scripts is as good as new`() {
        var machine = LuaMachine(limits: small)
        let look = "return {tostring({}), collectgarbage('count'), #KEYS, next(_G)}"
        let first = ScriptRun(look, on: &machine).reply
        for text in [
            "local t = {} while true do t = {t, 'x' .. #t} end", "return redis.setresp(3)",
            "error('x')", "x =",
        ] {
            _ = ScriptRun(text, keys: ["a"], on: &machine)
            #expect(ScriptRun(look, on: &machine).reply == first)
        }
    }

    // Else members that were started at different times would end it at different places.
    @Test func `a script is charged the same, whatever its machine has run before`() {
        let text = "local t for i = 1, 20000 do t = {i} end return 1"
        var new = LuaMachine()
        _ = ScriptRun(text, on: &new)
        var used = LuaMachine()
        for count in [1000, 7000] {
            _ = ScriptRun("for i = 1, \(count) do local t = {i} end", on: &used)
            _ = ScriptRun(text, on: &used)
            #expect(used.stepsLeft == new.stepsLeft)
        }
    }
}
