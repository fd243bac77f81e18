// SPDX-License-Identifier: Apache-2.0

import Linearizability
import Testing

@Suite struct `Transaction reports` {
    private func transaction(
        _ time: ClosedRange<Int>, _ steps: RecordedTransaction.Step...,
        outcome: RecordedTransaction.Outcome = .committed
    ) -> RecordedTransaction {
        RecordedTransaction(
            client: 0, invoked: time.lowerBound, completed: time.upperBound, outcome: outcome,
            steps: steps)
    }

    private func check(_ transactions: RecordedTransaction...) -> TransactionReport {
        TransactionChecker.check(TransactionHistory(transactions))
    }

    @Test func `a stale read is explained edge by edge`() {
        let report = check(
            transaction(1...2, .append(key: "x", value: 1)),
            transaction(3...4, .readList(key: "x", values: [])),
            transaction(5...6, .readList(key: "x", values: [1])))
        #expect(
            report.description == """
                NOT CONSISTENT: the history is not strictly serializable.
                Transactions: 3 committed, 0 aborted, 0 unknown.

                G-single-realtime (stale read), 1 case:
                  No serial order satisfies all of these:
                    T2 before T1: T2 read "x" without 1, which T1 appended.
                    T1 before T2: T1 completed before T2 began.
                  T2: client 0, committed, time 3 to 4
                      read [] from "x"
                  T1: client 0, committed, time 1 to 2
                      append 1 to "x"
                """)
    }

    @Test func `the example is the shortest cycle`() {
        // Each transaction misses the next one's write, and T4 misses that of T3 too.
        func member(_ own: String, misses: String...) -> RecordedTransaction {
            var member = transaction(1...9, .write(key: own, value: 1))
            member.steps += misses.map { .read(key: $0, value: nil) }
            return member
        }
        let report = check(
            member("a", misses: "b"), member("b", misses: "c"), member("c", misses: "d"),
            member("d", misses: "a", "c"))
        #expect(report.anomalies.map(\.kind) == [.g2])
        #expect(report.anomalies.first?.transactions == [3, 4])
    }

    @Test func `the real-time variants have their own names`() {
        let reordered = check(
            transaction(1...2, .append(key: "x", value: 1)),
            transaction(3...4, .append(key: "x", value: 2)),
            transaction(5...6, .readList(key: "x", values: [2, 1])))
        #expect(reordered.anomalies.map(\.kind) == [.g0Realtime])
        let early = check(
            transaction(1...2, .read(key: "x", value: 1)),
            transaction(3...4, .write(key: "x", value: 1)))
        #expect(early.anomalies.map(\.kind) == [.g1cRealtime])
        let skewed = check(
            transaction(1...2, .write(key: "x", value: 1)),
            transaction(3...4, .read(key: "y", value: nil)),
            transaction(1...9, .read(key: "x", value: nil), .write(key: "y", value: 1)))
        #expect(skewed.anomalies.map(\.kind) == [.g2Realtime])
    }

    @Test func `a register cannot return to an earlier value`() {
        let report = check(
            transaction(1...9, .write(key: "x", value: 1)),
            transaction(1...9, .write(key: "x", value: 2)),
            transaction(2...3, .read(key: "x", value: 1)),
            transaction(4...5, .read(key: "x", value: 2)),
            transaction(6...7, .read(key: "x", value: 1)))
        #expect(report.anomalies.map(\.kind) == [.gSingleRealtime])
        #expect(
            report.description.contains(
                "(T4, which read 2, completed before T5, which read 1, began)"))
    }

    @Test func `only appends that were acknowledged before the last read count as lost`() {
        let report = check(
            transaction(1...2, .append(key: "x", value: 1), .append(key: "x", value: 2)),
            transaction(1...2, .append(key: "x", value: 3), outcome: .unknown),
            transaction(1...2, .append(key: "x", value: 4), outcome: .aborted),
            transaction(1...5, .append(key: "x", value: 5)),
            transaction(5...6, .readList(key: "x", values: [])))
        #expect(report.lostWrites == 2)
    }

    @Test func `an unknown transaction may take effect late, but not in part`() {
        let unknown = transaction(
            1...2, .append(key: "x", value: 1), .append(key: "y", value: 1), outcome: .unknown)
        let before = transaction(3...4, .readList(key: "x", values: []))
        let after = transaction(5...6, .readList(key: "x", values: [1]))
        #expect(check(unknown, before, after).isConsistent)
        #expect(
            !check(unknown, before, after, transaction(7...8, .readList(key: "y", values: [])))
                .isConsistent)
    }

    @Test func `a value without a writer is reported`() {
        #expect(
            check(transaction(1...2, .read(key: "x", value: 7))).anomalies.map(\.kind) == [
                .unwrittenValue
            ])
    }

    @Test func `a repeated value or a key of two types makes the history invalid`() {
        let first = transaction(1...2, .write(key: "x", value: 1))
        for second in [first, transaction(3...4, .append(key: "x", value: 2))] {
            #expect(check(first, second).anomalies.map(\.kind) == [.invalidHistory])
        }
    }
}
