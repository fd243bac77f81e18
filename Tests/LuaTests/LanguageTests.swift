// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@Suite(.largeStack) struct `The language of scripts` {
    @Test(arguments: [
        ("return 7 / 2 * 2 ^ 3 % 5 - -1", "4"), ("return 2 ^ 3 ^ 2", "512"),
        ("return -2 ^ 2", "-4"),
        ("return 1 .. 2 .. 'x'", "\"12x\""), ("return '10' + 5", "15"),
        ("return #'abc' + #{1, 2}", "5"),
        ("return -5 % 3", "1"), ("return 0x10", "16"), ("return not nil == true", "1"),
        ("return 1 < 2 and 'a' < 'b' and 2 >= 2 and 1 ~= 2", "1"),
        ("return nil or false", "nil"), ("return false == nil", "nil"),
        ("return 1 and 2 or 3", "2"),
        ("return [==[\na]]b]==]", "\"a]]b\""), ("return '\\65\\n\\'' --[[ x\n]] .. ''", "\"A\n'\""),
    ])
    func `expressions have the values that the manual says`(text: String, value: String) {
        #expect(run(text) == value)
    }

    @Test func `statements run in their order, and loops end when they should`() {
        #expect(
            run("local s = 0 for i = 1, 10 do if i == 6 then break end s = s + i end return s")
                == "15")
        #expect(run("local t = {} for i = 3, 1, -1 do t[#t + 1] = i end return t") == "[3 2 1]")
        #expect(run("local i = 0 while true do i = i + 1 if i > 4 then return i end end") == "5")
        #expect(run("local i = 0 repeat local j = i i = i + 1 until j == 2 return i") == "3")
        #expect(
            run("local a, b, c = (function() return 1, 2 end)() return {a, b, c == nil}")
                == "[1 2 1]")
        #expect(run("local a, b = 1, 2 a, b = b, a return {a, b}") == "[2 1]")
        #expect(run("local i, t = 1, {} i, t[i] = i + 1, 20 return {i, t[1]}") == "[2 20]")
    }

    @Test func `each round of a loop has variables of its own, which closures share and keep`() {
        let text = """
            local f = {}
            for i = 1, 3 do f[i] = function() i = i + 10 return i end end
            return {f[1](), f[1](), f[2](), f[3]()}
            """
        #expect(run(text) == "[11 21 12 13]")
        #expect(run("local x = 1 local function f() x = x + 1 end f() f() return x") == "3")
    }

    @Test func `functions take and give any number of values`() {
        #expect(run("local function f(...) return select('#', ...) end return f(nil, nil)") == "2")
        #expect(run("local function f(a, ...) return {a, ...} end return f(1, 2, 3)") == "[1 2 3]")
        #expect(run("local function f() return 1, 2 end return {f(), f()}") == "[1 1 2]")
        #expect(run("local function f() return 1, 2 end return {(f())}") == "[1]")
    }

    @Test func `a call in the place of its caller takes no room, any other some`() {
        #expect(
            run("local function f(n) if n == 0 then return 7 end return f(n - 1) end return f(1e5)")
                == "7")
        let deep = run("local function f(n) return 1 + f(n) end return f(1)")
        #expect(deep.hasPrefix("-ERR user_script:1: stack overflow"))
    }

    @Test func `metatables say what operators mean`() {
        let text = """
            local m = {}
            local function new(x) return setmetatable({x = x}, m) end
            m.__add = function(a, b) return new(a.x + b.x) end
            m.__eq = function(a, b) return a.x == b.x end
            m.__lt = function(a, b) return a.x < b.x end
            m.__concat = function(a, b) return 'joined' end
            m.__call = function(self, y) return self.x * y end
            m.__index = function(_, key) return key .. '?' end
            local a, b = new(2), new(3)
            return {(a + b).x, a == new(2), a < b, a > b, a <= b, a .. 'x', a(5), a.foo}
            """
        #expect(run(text) == "[5 1 1 nil 1 \"joined\" 10 \"foo?\"]")
    }

    @Test func `coroutines wait in the middle, wherever they are`() {
        let text = """
            local out = {}
            local function walk(t) if t then walk(t[1]) coroutine.yield(t[2]) walk(t[3]) end end
            for v in coroutine.wrap(function() walk({{nil, 1}, 2, {nil, 3}}) end) do
              out[#out + 1] = v
            end
            local co = coroutine.create(function(a) local b = coroutine.yield(a + 1) error('x' .. b, 0) end)
            local _, first = coroutine.resume(co, 1)
            local fine, message = coroutine.resume(co, 'y')
            return {out, first, fine, message, coroutine.status(co)}
            """
        #expect(run(text) == "[[1 2 3] 2 nil \"xy\" \"dead\"]")
    }

    @Test(arguments: [
        ("x =", "unexpected symbol near '<eof>'"),
        ("if x then", "'end' expected near '<eof>'"),
        ("for i = 1 do end", "',' expected near 'do'"),
        ("return return", "unexpected symbol near 'return'"),
        ("local s = 'abc", "unfinished string near '<eof>'"),
        ("break", "no loop to break near '<eof>'"),
        ("x = 3y", "malformed number near '3y'"),
        ("a b", "'=' expected near 'b'"),
    ])
    func `what is no program is refused with the place and the reason`(text: String, reason: String)
    {
        #expect(
            run(text) == "-ERR Error compiling script (new function): user_script:1: \(reason)")
    }

    @Test(arguments: [
        ("local t = {} return t.a.b", "attempt to index field 'a' (a nil value)"),
        ("local f = 5 f()", "attempt to call local 'f' (a number value)"),
        ("string.nope()", "attempt to call field 'nope' (a nil value)"),
        ("local t = {} t:go()", "attempt to call method 'go' (a nil value)"),
        ("return 1 + {}", "attempt to perform arithmetic on a table value"),
        ("return 'a' .. {}", "attempt to concatenate a table value"),
        ("return 1 < 'x'", "attempt to compare number with string"),
        ("string.rep()", "bad argument #1 to 'rep' (string expected, got no value)"),
        ("return foo", "Script attempted to access nonexistent global variable 'foo'"),
        ("foo = 1", "Attempt to modify a readonly table"),
        ("string.x = 1", "Attempt to modify a readonly table"),
        ("error('mine')", "mine"),
    ])
    func `errors say where and what, in the words of Redis`(text: String, reason: String) {
        let reply = run("\n" + text)
        #expect(reply.hasPrefix("-ERR user_script:2: \(reason) script: "))
        #expect(reply.hasSuffix(", on @user_script:2."))
    }

    @Test func `a script catches errors, and goes on`() {
        #expect(run("return {pcall(error, 'a')}") == "[nil \"a\"]")
        #expect(run("return {pcall(function() error({err = 'CODE b'}) end)}") == "[nil \"CODE b\"]")
        #expect(
            run("return {xpcall(function() error('a', 0) end, function(e) return e .. '!' end)}")
                == "[nil \"a!\"]")
        #expect(run("return {pcall(pcall, pcall, function() return 1 end)}") == "[1 1 1 1]")
    }
}
