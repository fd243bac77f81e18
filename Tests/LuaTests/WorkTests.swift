// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftLua
import Testing

@Suite(.largeStack) struct `Steps are charged in proportion to work` {
    #if DEBUG
        @Test(.slow) func `every library function touches a bounded number of bytes for each step`()
            async
        {
            await #expect(processExitsWith: .success) {
                var survey = WorkSurvey(.boundedCompilation)
                try survey.callLibraryFunctions(argumentCount: testSize(quick: 2, full: 3))
                #expect(survey.offenders.isEmpty, "\(survey.offenders)")
                #expect(Set(survey.names).isSuperset(of: ["assert", "cjson.encode", "redis.call"]))
            }
        }

        @Test(.slow) func `every operation touches a bounded number of bytes for each step`() async
        {
            await #expect(processExitsWith: .success) {
                var survey = WorkSurvey(.boundedCompilation)
                try survey.runOperations()
                try survey.run("digits in a base", setup: "", body: "tonumber(text, 36)")
                #expect(survey.offenders.isEmpty, "\(survey.offenders)")
            }
        }

        // The totals were counted by the last release with these rules. Its offenders show that the survey finds some.
        @Test(.long) func `the original revision counts exactly as it always did`() async {
            await #expect(processExitsWith: .success) {
                var survey = WorkSurvey(.original)
                try survey.runOperations()
                #expect(survey.steps == 849_302)
                try survey.callLibraryFunctions(argumentCount: 2)
                #expect(survey.steps == 31_540_010)
                let known = [
                    "assert", "error", "redis.call", "table.concat", "list reply", "loop bounds",
                ]
                #expect(
                    Set(survey.offenders.keys).isSuperset(of: known), "\(survey.offenders.keys)")
            }
        }
    #endif

    /// Scripts that would do far more than their limit allows without a backward jump, or inside one call.
    private static let overruns: [String] = {
        func repeated(_ statement: String) -> String {
            String(repeating: statement + " ", count: 200)
        }
        let text = "local s = (' '):rep(4000) .. '1' "
        let list = "local t = {} for i = 1, 2000 do t[i] = 1e300 end "
        return [
            text + repeated("pcall(assert, false, s)"),
            text + repeated("for i = s, 0 do end"),
            text + repeated("redis.call('SET', s, s)"),
            text + "return math.max(" + repeated("s,") + "s)",
            list + "local function f(...) local a " + repeated("a = {...}") + "end f(unpack(t))",
            list + "return table.concat(t)",
            list + "return string.format(('%f'):rep(2000), unpack(t))",
            "local t = {} for i = 1, 4000 do t[-i] = 1 end for i = 1, 4000 do t[-i] = nil end "
                + repeated("for key in next, t do end"),
            "return ('x'):rep(40000):gsub('', '')",
            "local t = {} for i = 1, 16 do t = {t, t} end return t",
        ]
    }()

    @Test(arguments: overruns.indices)
    func `a script stops as soon as its steps run out`(index: Int) {
        var machine = LuaMachine(limits: LuaLimits(steps: 50_000))
        let reply = ScriptRun(Self.overruns[index], on: &machine).reply
        #expect(describe(reply).hasPrefix("-ERR Script exceeded its step limit"))
        #expect(machine.stepsLeft > -10_000)
    }

    @Test func `a script without loops pauses between expensive calls that fail`() {
        let text = "local s = ('x'):rep(2000) " + String(repeating: "pcall(error, s) ", count: 50)
        let sliced = ScriptRun(text, slice: 100)
        #expect(sliced.pauses >= 50)
        #expect(sliced.reply == ScriptRun(text).reply)
    }

    @Test func `an error shows at most 59 bytes of a chunk's name`() {
        let text = "return select(2, pcall(loadstring('error(7)', '=' .. ('x'):rep(100))))"
        #expect(run(text) == "\"\(String(repeating: "x", count: 59)):1: 7\"")
    }
}

// Processors differ in the sign of 0/0. Negating it here gives what another processor would compute.
@Suite struct `A NaN looks the same on every processor` {
    private func reply(_ expression: String, nan: String, _ revision: LuaRevision = .boundedWork)
        -> LuaReply
    {
        var machine = LuaMachine()
        machine.revision = revision
        return ScriptRun("local zero = 0 local x = \(nan) return \(expression)", on: &machine).reply
    }

    @Test(arguments: [
        "struct.pack('>d<d>f<f', x, x, x, x)", "struct.pack('>i8I4b', x, x, x)",
        "cmsgpack.pack(x, {x})",
        "tostring(x) .. x", "table.concat({x})",
        "string.format('%f %+e %G %d %x %s %q', x, x, x, x, x, x, x)",
        "x", "bit.tohex(x)", "bit.tobit(x)", "('abc'):sub(x)", "redis.sha1hex(x)",
        "struct.pack('>d', math.atan2(1, x) + math.ldexp(x, 1) + math.frexp(x) + x ^ 3)",
        "cjson.encode_invalid_numbers(true) and cjson.encode({x})",
    ])
    func `its sign has no effect`(expression: String) {
        let result = reply(expression, nan: "zero / zero")
        #expect(!describe(result).hasPrefix("-ERR"))
        #expect(result == reply(expression, nan: "-(zero / zero)"))
    }

    @Test(arguments: ["zero / zero", "-(zero / zero)", "tonumber('nan')"])
    func `it is packed and returned as one bit pattern`(nan: String) {
        let packed: [UInt8] = [0xFF, 0xF8, 0, 0, 0, 0, 0, 0, 0xFF, 0xC0, 0, 0]
        #expect(reply("struct.pack('>df', x, x)", nan: nan) == .bulk(packed))
        guard case .double(let number) = reply("{double = x}", nan: nan) else {
            return #expect(Bool(false), "not a double")
        }
        #expect(number.bitPattern == 0xFFF8 << 48)
    }

    @Test func `the original revision packs the bits that it finds`() {
        let packed = reply("struct.pack('>d', x)", nan: "tonumber('nan')", .original)
        #expect(packed == .bulk([0x7F, 0xF8, 0, 0, 0, 0, 0, 0]))
    }
}
