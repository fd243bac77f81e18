// SPDX-License-Identifier: Apache-2.0

@testable import SwiftRaftLua

/// Compiles a script or a function library, and runs it both at once and in slices.
struct LuaTarget: FuzzTarget {
    /// Low enough that an endless script ends within a moment.
    static let limits = LuaLimits(steps: 20_000, memory: 1 << 20)

    let name = "lua"

    func run(_ input: [UInt8]) throws -> Bool {
        var machine = LuaMachine(limits: Self.limits, seed: 1, hasRedis8Libraries: true)
        let words = ["a".bytes, "1".bytes]
        if input.starts(with: "#!lua name".utf8) {
            var meter = CompileMeter()
            guard let library = try? LuaLibrary(input, on: &machine, meter: &meter) else {
                return false
            }
            for function in library.functions.prefix(3) {
                try compare(on: &machine) {
                    $0.start(function, of: library, keys: words, arguments: words)
                }
            }
        } else {
            guard let script = try? LuaScript(input) else { return false }
            try compare(on: &machine) {
                $0.start(script, keys: words, arguments: words, random: UInt64(input.count))
            }
        }
        return true
    }

    /// The second run also shows that the first left nothing behind in the machine.
    private func compare(on machine: inout LuaMachine, start: (inout LuaMachine) -> Void) throws {
        let results = [Int.max, 7].map { steps in
            start(&machine)
            return (events: finish(&machine, steps: steps), stepsLeft: machine.stepsLeft)
        }
        // A NaN equals itself only as text.
        try FuzzFinding.unless(
            results[0] == results[1] || "\(results[0])" == "\(results[1])",
            "two runs differ: \(results)")
    }

    private func finish(_ machine: inout LuaMachine, steps: Int) -> [LuaEvent] {
        var events: [LuaEvent] = []
        while true {
            let event = machine.run(steps: steps)
            switch event {
            case .paused: continue
            case .finished: return events + [event]
            case .log: break
            case .mayCall: machine.answer(.boolean(true))
            case .call(let words):
                let items: [LuaReply] = [.bulk(words[0]), .integer(.min), .double(0.5), .null]
                let replies: [LuaReply] = [
                    .error(words[0]), .status(words[0]), .array(items), .map(items), .set(items),
                ]
                machine.answer(replies[words.count % replies.count])
            }
            events.append(event)
        }
    }
}
