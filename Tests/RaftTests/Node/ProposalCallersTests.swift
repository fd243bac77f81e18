// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import Raft

@Suite struct `Pending proposals: who is told` {
    private final class Told: Sendable {
        let results = Locked<[(batch: String, ordinal: Int, output: Int64?)]>([])

        func completion(_ batch: String) -> ProposalCallers<Int64>.Completion {
            { outcomes in
                self.results.withLock { told in
                    told += outcomes.results.map {
                        (batch, $0.ordinal, try? $0.result.get().output)
                    }
                }
            }
        }

        var lines: [String] {
            results.withLock { told in
                told.map { "\($0.batch)\($0.ordinal) \($0.output.map(String.init) ?? "failed")" }
            }
        }
    }

    private func outputs(_ sequences: ClosedRange<UInt64>) -> [AppliedCommand<Int64>] {
        sequences.map { AppliedCommand(sequence: $0, outcome: .executed(Int64($0) * 10)) }
    }

    @Test func `an entry completes whoever still waits, not whoever was told already`() {
        let told = Told()
        var pending = ProposalCallers<Int64>()
        pending.add(1..<3, told.completion("a"))
        pending.add(3..<5, told.completion("b"))
        pending.fail(1..<3, .outcomeUnknown)
        pending.finish(outputs(1...4), at: LogIndex(9))
        #expect(told.lines == ["a0 failed", "a1 failed", "b0 30", "b1 40"])
    }

    @Test func `a batch that was told behind one that waits is not told twice`() {
        let told = Told()
        var pending = ProposalCallers<Int64>()
        pending.add(1..<2, told.completion("a"))
        pending.add(2..<3, told.completion("b"))
        pending.fail(2..<3, .outcomeUnknown)
        pending.finish(outputs(1...2), at: LogIndex(9))
        #expect(told.lines == ["b0 failed", "a0 10"])
    }

    @Test func `a part that was given up is not told again when others of its batch still wait`() {
        let told = Told()
        var pending = ProposalCallers<Int64>()
        pending.add(1..<4, told.completion("a"))
        pending.fail(1..<2, .outcomeUnknown)
        pending.finish(outputs(1...2), at: LogIndex(9))
        pending.finish(outputs(3...3), at: LogIndex(10))
        #expect(told.lines == ["a0 failed", "a1 20", "a2 30"])
    }

    @Test func `what was given up in the middle of a batch is left out`() {
        let told = Told()
        var pending = ProposalCallers<Int64>()
        pending.add(1..<6, told.completion("a"))
        pending.fail(2..<4, .outcomeUnknown)
        pending.finish(outputs(1...5), at: LogIndex(9))
        #expect(told.lines == ["a1 failed", "a2 failed", "a0 10", "a3 40", "a4 50"])
        #expect(pending.isEmpty)
    }

    @Test func `a batch of which an entry lacks some is told nothing of the next one`() {
        let told = Told()
        var pending = ProposalCallers<Int64>()
        pending.add(1..<4, told.completion("a"))
        pending.add(4..<6, told.completion("b"))
        pending.finish(outputs(1...1) + outputs(3...5), at: LogIndex(9))
        #expect(told.lines == ["a0 10", "a2 30", "b0 40", "b1 50"])
    }

    @Test func `a batch completes in as many parts as entries carried it`() {
        let told = Told()
        var pending = ProposalCallers<Int64>()
        pending.add(1..<5, told.completion("a"))
        pending.finish(outputs(1...3), at: LogIndex(9))
        pending.finish(outputs(4...4), at: LogIndex(10))
        #expect(told.lines == ["a0 10", "a1 20", "a2 30", "a3 40"])
    }
}
