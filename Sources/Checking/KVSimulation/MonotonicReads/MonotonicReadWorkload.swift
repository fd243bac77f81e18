// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft

/// Checks that the state behind the replies on one connection never goes back.
///
/// One user increments a counter several times. Meanwhile, others send pipelines that read the counter in all read
/// modes, with short and long replies. The values in the replies to a pipeline must never decrease.
final class MonotonicReadWorkload {
    private static let property = "the state behind a connection's replies never goes back"
    private static let database: UInt8 = 4
    private static let gap = Interval(nanoseconds: 1_500_000)
    private static let modes = [["READONLY"], ["READONLY", "MAXAGE", "200"], ["READWRITE"]]
    /// Each reply is the counter or starts with it. A long reply may have to wait for output space.
    private static let reads = [
        ["GET", "counter"], ["GET", "counter"], ["MGET"] + Array(repeating: "counter", count: 30),
    ]

    private let violations: Violations

    init(_ violations: Violations) { self.violations = violations }

    func write() -> ClientCall {
        call(Array(repeating: ["INCR", "counter"], count: 8), gap: Self.gap)
    }

    func read(_ random: inout SplitMix64) -> ClientCall {
        let changesMode = random.isOne(in: 2)
        var commands: [[String]] = []
        for _ in 0..<16 {
            if changesMode, random.isOne(in: 3) { commands.append(random.one(of: Self.modes)) }
            commands.append(
                random.isOne(in: 16) ? ["INCR", "counter"] : random.one(of: Self.reads))
        }
        let gap = Interval(nanoseconds: random.one(of: [100_000, 600_000, Self.gap.nanoseconds]))
        return call(commands + [["READWRITE"]], gap: gap)
    }

    private func call(_ commands: [[String]], gap: Interval) -> ClientCall {
        ClientCall(database: Self.database, commands: commands, gap: gap) { [self] result in
            let values = zip(commands, result.replies).compactMap { command, reply -> Int? in
                guard command.contains("counter"), reply.errorCode == nil else { return nil }
                return Int((reply.elements?.first ?? reply).text ?? "0")
            }
            if values != values.sorted() {
                violations.report(
                    Self.property,
                    found: "the values \(values) in reply to \(commands.map { $0[0] })",
                    expected: "values that never decrease")
            }
            return nil
        }
    }
}
