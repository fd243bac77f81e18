// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftLua
import Testing

private func * (text: String, count: Int) -> String { String(repeating: text, count: count) }
private func names(_ count: Int) -> String { (1...count).map { "v\($0)" }.joined(separator: ",") }

@Suite(.largeStack) struct `The compiler at its limits` {
    /// `t` is its own field, method and result.
    private static let prelude =
        "local one, t = 1, {n = 7} t.t = t setmetatable(t, {__call = function() return t end}) "

    /// The error, or nil if the text compiles.
    private func refusal(_ text: String, in revision: LuaRevision = .boundedCompilation) -> String?
    {
        var meter = CompileMeter()
        do {
            _ = try LuaScript(Array(text.utf8), in: revision, meter: &meter)
            return nil
        } catch {
            return describe(.error(error.message))
        }
    }

    private func steps(_ text: String, in revision: LuaRevision) -> Int {
        var machine = LuaMachine()
        machine.revision = revision
        _ = ScriptRun("loadstring(ARGV[1])", arguments: [text], on: &machine)
        return LuaLimits().steps - machine.stepsLeft
    }

    /// Each returns 7.
    private static let valid: [String: String] = [
        "sum": "return -1493" + " + one" * 1500,
        "comparison": "return one < 2" + " == true" * 1500 + " and 7",
        "and": "return one" + " and one" * 1500 + " and 7",
        "or": "return nil" + " or t.x" * 1500 + " or 7",
        "condition": "if t.x" + " or one and t.x" * 1500 + " then return 0 end return 7",
        "calls": "return t" + "()" * 1500 + ".n",
        "fields": "return t" + ".t" * 300 + ".n",
        "mixed suffixes": "return t" + ":t(1).t['t']{}" * 400 + ".n",
        "function name": "function t" + ".t" * 1500 + ".f() return 7 end return t.f()",
        "nested functions": "local function f() " * 198 + "return 7" + " end return f()" * 198,
        "nested calls": "return " + "t(" * 198 + "1" + ").n" * 198,
        "targets": "t.a," * 150 + "t.b = " + "1," * 150 + "7 return t.b",
        "many locals": "local \(names(198)) return " + "(" * 190 + "7" + " * one)" * 190,
        "escaped CRLF": "return #'abc\\\r\ndef'",
        "comment ended by CR": "do -- note\rreturn 7 end",
        "binary exponent": "return 0x1p3 - 1",
        "call on the next line": "return ({t\n()})[1].n",
    ]

    @Test(.slow, arguments: valid.keys.sorted())
    func `the newest revision compiles what Redis compiles, and older ones still refuse it`(
        name: String
    ) {
        let text = Self.prelude + Self.valid[name]!
        #expect(run(text) == "7")
        #expect(refusal(text, in: .boundedWork) != nil)
    }

    @Test(.slow, arguments: ["()", " and t", " or t"])
    func `chains in nested parentheses do not overflow the stack`(link: String) {
        let chains = "(" * 30 + "t" + (link * 700 + ")") * 30
        #expect(refusal("if \(chains) then end", in: .original) == nil)
        #expect(run(Self.prelude + "return \(chains).n") == "7")
    }

    @Test func `the deepest nesting of all operators fits the stack`() {
        let nested = { "return " + "a[" * $0 + "1" + "]:m().x() * 1 + 1 < 1 and 1 or 1" * $0 }
        #expect(refusal(nested(198)) == nil)
        #expect(refusal(nested(199))?.hasSuffix("too many syntax levels") == true)
    }

    @Test(.slow) func `more targets than an operand can count are refused`() {
        let text = "a," * 140_000 + "a = 1"
        #expect(refusal(text)?.hasSuffix("more than 199 variables in assignment") == true)
    }

    @Test func `lists that are too long for Redis are refused`() {
        for text in ["return \(names(300))", "f(\(names(300)))", "local \(names(201))"] {
            #expect(refusal(text) != nil)
        }
    }

    @Test(.long) func `a method can be the 70,000th constant`() {
        let numbers = (1...70_000).map(String.init).joined(separator: ",")
        #expect(run("local t = {\(numbers)} return ('abc'):len() + t[70000]") == "70003")
    }

    @Test func `a library can declare 200 variables`() throws {
        let text = "#!lua name=a\nlocal \(names(200)) redis.register_function('f', function() end)"
        var machine = LuaMachine()
        var meter = CompileMeter()
        let library = try LuaLibrary(Array(text.utf8), on: &machine, meter: &meter)
        #expect(library.functions.map(\.name) == ["f"])
    }

    @Test func `each function finds the variable that is visible where it is defined`() {
        let text = """
            local a, b = 1, 2
            local function f() return function() a = a + b local a = 10 return function() return a + b end end end
            local function g(b) return function() return b, a end end
            return {f()()(), b, g(5)()}
            """
        #expect(run(text) == "[12 2 5 3]")
    }

    @Test func `tokens, upvalues and failures are charged only in the newest revision`() {
        let nested = { "local \(names(50)) " + "function f() " * 90 + $0 + " end" * 90 }
        let (used, unused) = (nested("x={\(names(50))}"), nested("x={\(names(50).uppercased())}"))
        let (dense, blank) = ("x={" + "1," * 1000, "x={" + "  " * 1000)
        for (costly, cheap) in [(used, unused), (dense + "}", blank + "}"), (dense, blank)] {
            #expect(
                steps(costly, in: .boundedCompilation) > steps(cheap, in: .boundedCompilation)
                    + 20_000)
            #expect(abs(steps(costly, in: .boundedWork) - steps(cheap, in: .boundedWork)) < 300)
        }
    }

    @Test func `compiling stops when the script's steps run out`() {
        var machine = LuaMachine(limits: LuaLimits(steps: 500_000))
        let script = ScriptRun("pcall(loadstring, 'x={' .. ('1,'):rep(10000) .. '}')", on: &machine)
        #expect(describe(script.reply).hasPrefix("-ERR Script exceeded its step limit"))
        #expect(machine.stepsLeft > -100_000)
    }
}
