// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftLua
import Testing

@Suite(.largeStack) struct `Chains at every level of nesting` {
    /// Each wraps the expression `@`, and can start a chain. The number is the levels of nesting that it takes.
    private static let constructs: [String: Int] = [
        "(@)": 1, "a[@]": 1, "a(@)": 1, "a:m(@)": 1, "a{@}": 1, "a{[@]=1}": 1, "a{k=@}": 1,
        "(-@)": 2, "(not @)": 2, "(a..@)": 2, "(a^@)": 2, "(a and @)": 2,
        "(function() return @ end)": 3, "(function() local v = @ end)": 3,
        "(function() a[@] = 1 end)": 3, "(function() if @ then end end)": 3,
        "(function() while @ do end end)": 3, "(function() repeat until @ end)": 3,
        "(function() for i = @, 1 do end end)": 3, "(function() for k in @ do end end)": 3,
        "(function() do a(@) end end)": 4, "(function() function a.f() return @ end end)": 4,
    ]

    /// As long as the registers of the basic dialect allow.
    private static let chains: [String: Int] = [
        ".a": 240, "[1]": 240, "()": 240, ".a()": 120, ":m()": 120, "+1": 240, "<1": 240,
        " and 1": 240, " or 1": 240, ":m().a()^1*1+1 ..1<1<1 and 1 or 1": 1,
    ]

    private func refusal(_ construct: String, _ link: String, depth: Int, in revision: LuaRevision)
        -> String?
    {
        let parts = construct.split(separator: "@").map(String.init)
        let end = parts[1] + String(repeating: link, count: Self.chains[link] ?? 0)
        let text =
            "return " + String(repeating: parts[0], count: depth) + "a"
            + String(repeating: end, count: depth)
        var meter = CompileMeter()
        do {
            _ = try LuaScript(Array(text.utf8), in: revision, meter: &meter)
            return nil
        } catch {
            return describe(.error(error.message))
        }
    }

    @Test(.slow, arguments: chains.keys.sorted())
    func `nested functions compile in the oldest revision, although each has its own registers`(
        link: String
    ) {
        #expect(refusal("(function() return @ end)", link, depth: 37, in: .original) == nil)
    }

    @Test(.long, arguments: constructs.keys.sorted(), chains.keys.sorted())
    func `every pair compiles at the depth limit of each dialect`(construct: String, link: String) {
        let levels = Self.constructs[construct]!
        // In the basic dialect, a function counts as a further level, and the chain as 48.
        let functions = construct.split(separator: "function").count - 1
        let old = refusal(
            construct, link, depth: 750 / (5 * (levels + functions) + 1), in: .original)
        #expect(old?.hasSuffix("too complex") ?? true)
        #expect(refusal(construct, link, depth: 198 / levels, in: .boundedCompilation) == nil)
    }
}
