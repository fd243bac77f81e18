// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft

/// Reads and changes more data than a small cache holds, so that most commands need values from the disk.
///
/// The simulator compares every reply that comes from the log with that of a store without a memory limit. So each read is
/// repeated in a transaction, and must give the same reply there unless a write came between them.
final class ColdValueWorkload: CallSource {
    let violations: Violations = Violations()

    private static let database: UInt8 = 12
    /// Counts the transactions that write.
    private static let version: String = "version"

    func monitor(ofMemberAt position: Int) -> WaitMonitor? { nil }

    func pause(for user: Int, at now: MonotonicTime, _ random: inout SplitMix64) -> Interval {
        .milliseconds(random.next(below: random.one(of: [2, 100, 400])))
    }

    func member(
        for user: Int, after current: Int, at now: MonotonicTime, _ random: inout SplitMix64
    ) -> Int {
        random.isOne(in: 8) ? random.number(in: 0...419) : current
    }

    func call(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        var commands: ColdValueCommands = ColdValueCommands(random: SplitMix64(seed: random.next()))
        let count: Int = random.number(in: 1...4)
        guard random.isOne(in: 3) else {
            let writes: [[String]] = (0..<count).map { _ in commands.write() }
            return ClientCall(
                database: Self.database,
                commands: ClientCall.transaction(writes + [["INCR", Self.version]]))
        }
        let reads: [[String]] = [["GET", Self.version]] + (0..<count).map { _ in commands.read() }
        return ClientCall(
            database: Self.database,
            commands: reads + ClientCall.transaction(reads + [["DEL", "missing"]])
        ) { [self] result in
            compare(reads, result)
            return nil
        }
    }

    private func compare(_ reads: [[String]], _ result: CallResult) {
        guard case .reply(let logged) = result.outcome, logged.elements != nil,
            result.replies[0] == logged[position: 0]
        else { return }
        for (position, read) in reads.enumerated() {
            guard case .reply(let reply) = result.replies[position].outcome,
                reply != logged[position: position]
            else { continue }
            violations.report(
                "a read gives the same reply wherever its values are",
                found: "\(reply.outline.prefix(200)) to \(read.map { $0.prefix(20) })",
                expected: String(logged[position: position].outline.prefix(200)))
        }
    }
}
