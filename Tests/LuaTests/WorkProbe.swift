// SPDX-License-Identifier: Apache-2.0

import SwiftRaftLua

#if DEBUG
    /// What a piece of a script cost.
    struct Cost {
        var steps: Int
        var bytes: Int

        /// The sizes at which everything is run. What does not grow from one to the other is a constant cost.
        static let sizes = (small: 100, large: 999)

        /// True if the larger input touched more than 128 bytes for each further step.
        func isUndercharged(comparedWith small: Cost) -> Bool {
            // Fewer steps mean that the larger input took another path, so the two do not compare.
            guard steps >= small.steps else { return bytes > 128 * steps }
            return bytes - small.bytes > 128 * (steps - small.steps) + 256
        }
    }

    /// Runs a script from one `redis.call('mark', …)` to the next, and measures what lies between.
    ///
    /// It uses ``WorkMeter``, so it must run in a process of its own.
    final class WorkProbe {
        private var machine = LuaMachine(limits: LuaLimits(steps: 1 << 40))
        /// The argument of the last mark; empty at the end of the script.
        private(set) var note = ""

        /// Runs up to the first mark. The script sees `size` as `n`, and these helpers.
        init(_ text: String, size: Int, revision: LuaRevision) throws {
            let helpers = """
                local n = \(size)
                local function list(value, last)
                  local t = {}
                  for i = 1, n do t[i] = value end
                  t[n + 1] = last
                  return t
                end
                local function hash() local t = {} for i = 1, n do t[-i] = i end return t end
                local function emptied() local t = hash() for i = 1, n do t[-i] = nil end return t end
                local text = ('x'):rep(n)

                """
            machine.revision = revision
            machine.start(try LuaScript(Array((helpers + text).utf8)), keys: [], arguments: [])
            runToMark()
        }

        /// Answers the mark with a list of numbers and runs to the next.
        func measure(answering numbers: [Int] = []) -> Cost {
            let before = machine.stepsLeft
            WorkMeter.bytes = 0
            machine.answer(.array(numbers.map { .integer(Int64($0)) }))
            runToMark()
            return Cost(steps: before - machine.stepsLeft, bytes: WorkMeter.bytes ?? 0)
        }

        private func runToMark() {
            while true {
                switch machine.run() {
                case .call(let words) where words[0] == Array("mark".utf8):
                    note = String(decoding: words[words.count - 1], as: UTF8.self)
                    return
                case .call, .mayCall: machine.answer(.null)
                case .log, .paused: continue
                case .finished:
                    note = ""
                    return
                }
            }
        }
    }

    /// The result of comparing many small and large runs.
    struct WorkSurvey {
        let revision: LuaRevision
        /// What was undercharged, by function or operation: the first such input.
        private(set) var offenders: [String: String] = [:]
        /// The steps of all runs together.
        private(set) var steps = 0
        private(set) var names: [String] = []

        init(_ revision: LuaRevision) { self.revision = revision }

        /// Arguments that are long, oddly shaped, or small enough to let a long one through.
        private static let arguments = [
            "text", "(' '):rep(n) .. '1'", "('\\1'):rep(n)", "'[' .. ('0,'):rep(n) .. '0]'",
            "'[' .. text", "'s'", "'%s'", "n", "1", "false", "list('', {})", "hash()", "emptied()",
            "function() end",
        ]

        /// Every function in the global table and in the tables that it holds.
        private static func libraryFunctions() -> [String] {
            let walk = """
                local names = {}
                for name, value in pairs(_G) do
                  if type(value) == 'function' then names[#names + 1] = name end
                  if type(value) == 'table' and name ~= '_G' then
                    for field, member in pairs(value) do
                      if type(member) == 'function' then names[#names + 1] = name .. '.' .. field end
                    end
                  end
                end
                return names
                """
            guard case .array(let names) = ScriptRun(walk).reply else { return [] }
            return names.compactMap {
                if case .bulk(let name) = $0 { String(decoding: name, as: UTF8.self) } else { nil }
            }
        }

        /// Calls every library function with every combination of arguments that it does not refuse by type.
        mutating func callLibraryFunctions(argumentCount: Int) throws {
            for function in Self.libraryFunctions() {
                names.append(function)
                let text = """
                    local values, refusal = {\(Self.arguments.joined(separator: ", "))}, ''
                    while true do
                      local chosen = redis.call('mark', refusal)
                      for i = 1, #chosen do chosen[i] = values[chosen[i]] end
                      local ok, message = pcall(\(function), unpack(chosen))
                      refusal = not ok and type(message) == 'string' and message:sub(1, 15) or ''
                    end
                    """
                let probes = try probes(for: text)
                var cases = Self.arguments.indices.map { [$0] }
                while let chosen = cases.popLast() {
                    let input = chosen.map { Self.arguments[$0] }.joined(separator: ", ")
                    compare(probes, function, input: input, answer: chosen.map { $0 + 1 })
                    let isRefused = (1...chosen.count).contains {
                        probes.small.note == "bad argument #\($0)"
                    }
                    if chosen.count < argumentCount, !isRefused {
                        cases += Self.arguments.indices.map { chosen + [$0] }
                    }
                }
            }
        }

        /// Measures `body` after `setup`.
        mutating func run(_ name: String, setup: String, body: String) throws {
            names.append(name)
            let probes = try probes(
                for: "\(setup) redis.call('mark', 'begun') do \(body) end redis.call('mark')")
            guard probes.small.note == "begun", probes.large.note == "begun" else {
                offenders[name] = "its setup failed"
                return
            }
            compare(probes, name, input: body, answer: [])
        }

        private func probes(for text: String) throws -> (small: WorkProbe, large: WorkProbe) {
            (
                try WorkProbe(text, size: Cost.sizes.small, revision: revision),
                try WorkProbe(text, size: Cost.sizes.large, revision: revision)
            )
        }

        private mutating func compare(
            _ probes: (small: WorkProbe, large: WorkProbe), _ name: String, input: String,
            answer: [Int]
        ) {
            let small = probes.small.measure(answering: answer)
            let large = probes.large.measure(answering: answer)
            steps += small.steps + large.steps
            if large.isUndercharged(comparedWith: small), offenders[name] == nil {
                offenders[name] = "\(input): \(small), then \(large)"
            }
        }
    }

    extension WorkSurvey {
        /// Operations of the language, and calls that need more preparation than a list of arguments.
        static let operations: [(name: String, setup: String, body: String)] = [
            ("concatenation", "", "local s = text .. text"),
            ("failed concatenation", "", "pcall(function() return text .. {} end)"),
            (
                "concatenation by metamethod", "local t = setmetatable({}, {__concat = rawequal})",
                "local s = text .. t"
            ),
            ("comparison", "local other = text .. 'y'", "local b = text < other"),
            ("string to number", "local s = (' '):rep(n) .. '1'", "local x = s + 1"),
            ("loop bounds", "local s = (' '):rep(n) .. '1'", "for i = s, 0 do end"),
            ("missing global", "", "pcall(function() return _G[text] end)"),
            ("traversal", "local t = emptied()", "for key in pairs(t) do end"),
            (
                "chain of __index",
                "local t = {} for i = 1, n / 11 do t = setmetatable({}, {__index = t}) end",
                "local x = t.x"
            ),
            (
                "chain of __newindex",
                "local t = {} for i = 1, n / 11 do t = setmetatable({}, {__newindex = t}) end",
                "t.x = 1"
            ),
            ("varargs", "local t = list(1) local function f(...) return {...} end", "f(unpack(t))"),
            (
                "results passed through many calls",
                "local t = list(1) local function f(d) if d == 0 then return unpack(t) end return 1, f(d - 1) end",
                "f(100)"
            ),
            (
                "name of a bad operand",
                "local f = loadstring('local t = {} return t.' .. text .. '.y')", "pcall(f)"
            ),
            (
                "search for the name of an operand",
                "local f = loadstring('local a, b = 1 if b then ' .. ('do local c end '):rep(n) .. 'end return b.y')",
                "pcall(f)"
            ),
            ("name of a chunk", "local f = loadstring('error(1)', '=' .. text)", "pcall(f)"),
            (
                "resuming a deep coroutine",
                "local function f(d) if d == 0 then coroutine.yield() redis.call('mark') end return 1 + f(d - 1) end local resume = coroutine.wrap(f) resume(n)",
                "resume()"
            ),
            (
                "collection after many objects are gone",
                "local function litter() local s = ('x'):rep(1.1e6) s = nil return {} end local t = {} for i = 1, n do t[i] = {} end t = nil litter() litter() litter()",
                "litter() litter()"
            ),
            ("gmatch", "", "for word in text:gmatch('(((x*)))') do end"),
            ("gsub with a text", "local r = ('%0'):rep(30)", "text:gsub('.*', r)"),
            ("gsub with a function", "", "text:gsub('x*', rawequal)"),
            ("gsub with a table", "", "text:gsub('x*', {})"),
            ("refused command", "", "redis.pcall('SET', text, {})"),
            ("string reply", "", "return text"),
            ("status reply", "", "return {ok = text}"),
            ("verbatim reply", "", "return {verbatim_string = {format = 'txt', string = text}}"),
            ("list reply", "local t = list(1)", "return t"),
            ("map reply", "local t = emptied()", "return {map = t}"),
            ("uncaught error", "", "error({err = text})"),
        ]

        mutating func runOperations() throws {
            for (name, setup, body) in Self.operations { try run(name, setup: setup, body: body) }
        }
    }
#endif
