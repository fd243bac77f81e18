// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftLua
import Testing

@Suite(.largeStack) struct `Programs that nobody would write` {
    /// Calls every function there is with values that don't suit it.
    private static let calls = """
        local values = {0, -1, 1, 2, 3, 100, 2^31, 2^53, -2^53, 2^63, -2^63, 1e308, -1e308, 0/0, 1/0,
          -1/0, 0.5, -0.0, '', 'a', '%', '[', '(', [=[%d]=], '%99.99f', '%s%q', '!8i32c0s', '>I8', '\\220\\255\\255',
          '{"a":[1,2', '0x', '1e400', ('x'):rep(300), true, false, cjson.null, string.rep, next, pcall,
          function(...) return ... end, function() error({err = 'x'}) end, coroutine.create(function() end)}
        local function value()
          local i = math.random(#values + 4)
          if i == #values + 1 then return {} end
          if i == #values + 2 then return {1, 2, 3, 'x', {}} end
          if i == #values + 3 then return setmetatable({[2^53] = 1, a = 2}, {__index = next, __lt = pcall}) end
          return values[i]
        end
        local libraries = {_G, string, table, math, bit, struct, cjson, cmsgpack, redis, coroutine}
        for round = 1, 20 do
          for _, library in ipairs(libraries) do
            for name, f in pairs(library) do
              if type(f) == 'function' then
                local r = {pcall(f, unpack({value(), value(), value(), value()}, 1, math.random(0, 4)))}
                pcall(function() return r[2] + r[3] .. r[1] < r[2], #r[2], -r[2], r[2][r[3]], r[2](r[3]) end)
                if math.random(50) == 1 then values[math.random(#values)] = r[2] end
              end
            end
          end
        end
        """

    @Test func `whatever functions are given, they answer or fail`() {
        for seed in FuzzingRounds(4) {
            let script = ScriptRun(
                Self.calls, limits: LuaLimits(steps: 200_000, memory: 1 << 20),
                random: seed)
            #expect(script.reply == .null || describe(script.reply).hasPrefix("-ERR"))
        }
    }
}
