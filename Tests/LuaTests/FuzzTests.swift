// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftLua
import Testing

@Suite struct `Programs that nobody would write` {
    private let limits = LuaLimits(steps: 20_000, memory: 1 << 20)

    @Test func `whatever the text is, it ends, and the same way in one go and in parts`() {
        var machine = LuaMachine(limits: limits)
        for seed in FuzzingRounds(1000) {
            var fuzzer = ScriptFuzzer(seed: seed)
            let text = fuzzer.program()
            let whole = ScriptRun(text, on: &machine)
            let parts = ScriptRun(text, limits: limits, slice: 7)
            #expect(whole.reply == parts.reply, "\(text)")
        }
    }

    @Test func `whatever functions are given, they answer or fail`() {
        for seed in FuzzingRounds(4) {
            let script = ScriptRun(
                ScriptFuzzer.calls, limits: LuaLimits(steps: 200_000, memory: 1 << 20),
                random: seed)
            #expect(script.reply == .null || describe(script.reply).hasPrefix("-ERR"))
        }
    }
}
