// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@Suite(.largeStack) struct `The libraries of scripts` {
    @Test(arguments: [
        ("('hello world'):find('o w')", "[5 7]"), ("('hello'):find('l+')", "[3 4]"),
        ("('k=v'):match('(%w+)=(%w+)')", "[\"k\" \"v\"]"), ("('a.b'):find('.', 2, true)", "[2 2]"),
        ("('hello'):gsub('l', 'L')", "[\"heLLo\" 2]"), ("('abc'):gsub('', '-')", "[\"-a-b-c-\" 4]"),
        ("('abc'):gsub('%w', '%0%0', 2)", "[\"aabbc\" 2]"),
        ("('a b'):gsub('%w', {a = 'x'})", "[\"x b\" 2]"),
        ("('a b'):gsub('%w', function(c) return c .. '!' end)", "[\"a! b!\" 2]"),
        ("('f(a(b)c)'):match('%b()')", "[\"(a(b)c)\"]"),
        ("('THE (fox)'):find('%f[%a]%a+%f[%A]')", "[1 3]"),
        ("('abc'):byte(1, -1)", "[97 98 99]"), ("('abc'):sub(-2)", "[\"bc\"]"),
        ("('%5s|%-5s|'):format(2.5, 1)", "[\"  2.5|1    |\"]"),
        ("('x'):rep(3), ('abc'):rep(5), ('x'):rep(0)", "[\"xxx\" \"abcabcabcabcabc\" \"\"]"),
        ("('abc'):reverse(), ('aB'):upper()", "[\"cba\" \"AB\"]"),
        (
            "('%5.2f|%-4d|%04x|%s|%q'):format(3.14159, 7, 255, nil == nil, 'a\"b')",
            "[\" 3.14|7   |00ff|true|\"a\\\"b\"\"]"
        ),
    ])
    func `text is found, cut and formatted`(text: String, values: String) {
        let text = text.replacing("nil == nil", with: "tostring(true)")
        #expect(run("return {\(text)}") == values)
    }

    @Test(arguments: [
        ("0.1", "0.1"), ("1/3", "0.33333333333333"), ("1e15", "1e+15"),
        ("100000000000000", "1e+14"),
        ("99999999999999", "99999999999999"), ("-0.5", "-0.5"), ("2^63", "9.2233720368548e+18"),
        ("1e100", "1e+100"), ("5e-324", "4.9406564584125e-324"), ("1e308 * 10", "inf"),
        ("0/0", "-nan"),
        ("123456.789", "123456.789"), ("3.0", "3"), ("1e-5", "1e-05"),
    ])
    func `numbers become text as C has it`(number: String, text: String) {
        #expect(run("return tostring(\(number))") == "\"\(text)\"")
    }

    @Test func `every double survives seventeen digits, and is rounded as it should be`() {
        #expect(
            run("return ('%.17g %.20f %.0f %.0f'):format(0.1, 0.1, 0.5, 1.5)")
                == "\"0.10000000000000001 0.10000000000000000555 0 2\"")
        let text = """
            local x, wrong = 0.7, 0
            for i = 1, 2000 do
              x = x * 1.37 % 1
              local y = x * 10 ^ (i % 600 - 300)
              if tonumber(('%.17g'):format(y)) ~= y then wrong = wrong + 1 end
            end
            return wrong
            """
        #expect(run(text) == "0")
    }

    @Test(arguments: [
        ("2 ^ 10", "1024"), ("10 ^ 22", "1e+22"), ("2 ^ 0.5", "1.4142135623730951"),
        ("(-8) ^ 3", "-512"), ("2 ^ -1074", "4.9406564584124654e-324"),
        ("math.exp(1)", "2.7182818284590451"),
        ("math.log(10)", "2.3025850929940459"), ("math.log10(1000)", "3"),
        ("math.sin(1)", "0.8414709848078965"),
        ("math.cos(3)", "-0.98999249660044542"), ("math.tan(0.5)", "0.54630248984379048"),
        ("math.atan2(1, -1)", "2.3561944901923448"), ("math.asin(0.5)", "0.52359877559829893"),
        ("math.acos(-1)", "3.1415926535897931"), ("math.sinh(2)", "3.6268604078470186"),
        ("math.tanh(0.3)", "0.29131261245159090"), ("math.fmod(-7, 3)", "-1"),
    ])
    func `functions of numbers are right to the last digit`(call: String, value: String) {
        // Written with 17 digits, of which a last zero is left out.
        let expected =
            value.hasSuffix("0") && value.contains(".") ? String(value.dropLast()) : value
        #expect(run("return ('%.17g'):format(\(call))") == "\"\(expected)\"")
    }

    @Test func `tables are sorted, joined, and changed in the middle`() {
        #expect(run("local t = {3, 1, 2} table.sort(t) return t") == "[1 2 3]")
        #expect(
            run("local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return t")
                == "[3 2 1]")
        #expect(run("local t = {'b', 'a'} table.sort(t) return table.concat(t, '-')") == "\"a-b\"")
        #expect(
            run("local t = {1, 3} table.insert(t, 2, 2) table.insert(t, 4) return t") == "[1 2 3 4]"
        )
        #expect(
            run("local t = {1, 2, 3} local x = table.remove(t, 1) return {x, t}") == "[1 [2 3]]")
        #expect(run("return {unpack({1, 2, 3}, 2)}") == "[2 3]")
    }

    @Test func `tables are gone through in the order in which their keys came`() {
        let text = """
            local t, out = {}, {}
            for _, k in ipairs({'z', 'a', 'm', 'b'}) do t[k] = true end
            t.a = nil t[1] = true t.c = true
            for k in pairs(t) do out[#out + 1] = k end
            for k in pairs(t) do t[k] = nil end
            return {table.concat(out, ' '), next(t) == nil}
            """
        #expect(run(text) == "[\"1 z m b c\" 1]")
    }

    @Test func `what math.random gives depends on the seed of the entry alone`() {
        let text = "return {math.random(100), math.random(5, 6), math.random() < 1}"
        #expect(ScriptRun(text, random: 1).reply == ScriptRun(text, random: 1).reply)
        #expect(ScriptRun(text, random: 1).reply != ScriptRun(text, random: 2).reply)
        #expect(
            run(
                "math.randomseed(5) local a = math.random() math.randomseed(5) return a == math.random()"
            ) == "1")
    }

    @Test func `nothing shows where in memory a value is`() {
        let text = "return {tostring({}), tostring(print == nil), tostring(function() end)}"
            .replacing("print == nil", with: "string.rep")
        #expect(run(text) == run(text))
    }

    @Test func `a text becomes a function, or a reason why not`() {
        #expect(run("return loadstring('return 1 + 1')()") == "2")
        #expect(
            run("return (select(2, loadstring('return +')))")
                == "\"[string \"return +\"]:1: unexpected symbol near '+'\"")
        #expect(run("return loadstring('return ... + 1')(4)") == "5")
    }
}
