// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Linearizability
import Testing

@Suite struct `Generated transaction histories` {
    private func anomalies(_ design: ToyDatabase.Design, _ keys: ToyDatabase.Keys) -> Set<String> {
        Set(
            (1...30).flatMap { seed in
                TransactionChecker.check(ToyDatabase.history(design, keys, count: 30, seed: seed))
                    .anomalies.map(\.kind.rawValue)
            })
    }

    @Test(arguments: ToyDatabase.Keys.allCases)
    func `a correct database has no anomaly`(keys: ToyDatabase.Keys) {
        #expect(anomalies(.strictSerializable, keys) == [])
        let long = ToyDatabase.history(
            .strictSerializable, keys, count: 1000, keyCount: 10, seed: 1)
        #expect(TransactionChecker.check(long).anomalies == [])
    }

    @Test func `a database without isolation shows G0, G1b and G1c`() {
        #expect(anomalies(.noIsolation, .lists).isSuperset(of: ["G0", "G1b", "G1c", "internal"]))
        #expect(anomalies(.noIsolation, .registers).isSuperset(of: ["G1b", "G1c", "internal"]))
    }

    @Test(arguments: ToyDatabase.Keys.allCases)
    func `a database without rollback shows only G1a`(keys: ToyDatabase.Keys) {
        #expect(anomalies(.noRollback, keys) == ["G1a"])
    }

    @Test(arguments: ToyDatabase.Keys.allCases)
    func `read committed shows G-single, but no dirty read`(keys: ToyDatabase.Keys) {
        let found = anomalies(.readCommitted, keys)
        #expect(found.contains("G-single") && found.isDisjoint(with: ["G0", "G1a", "G1c"]))
    }

    @Test(arguments: ToyDatabase.Keys.allCases)
    func `snapshot isolation shows only G2`(keys: ToyDatabase.Keys) {
        // Mostly it is real time that orders the values of a register.
        let found = anomalies(.snapshotIsolation, keys)
        #expect(found.isSubset(of: ["G2", "G2-realtime"]))
        #expect(found.contains(keys == .registers ? "G2-realtime" : "G2"))
    }

    @Test(arguments: ToyDatabase.Keys.allCases)
    func `a lagging replica shows only stale reads`(keys: ToyDatabase.Keys) {
        let found = anomalies(.laggingReplica, keys)
        #expect(found.contains("G-single-realtime"))
        // A stale read of a register can also look like writes in the wrong order.
        #expect(keys == .lists ? found.count == 1 : found.allSatisfy { $0.hasSuffix("-realtime") })
    }

    @Test func `a lossy failover shows lost writes, and a blind retry shows duplicates`() {
        #expect(
            anomalies(.lossyFailover, .lists).isSuperset(of: ["lost-write", "incompatible-order"]))
        #expect(anomalies(.blindRetry, .lists).contains("duplicate"))
    }

    /// A small history of any design. Half of them have one more random change.
    private func smallHistory(_ keys: ToyDatabase.Keys, seed: Int) -> TransactionHistory {
        var dice = Dice(seed: UInt64(seed) << 20)
        var history = ToyDatabase.history(
            dice.one(of: ToyDatabase.Design.allCases), keys, count: 2 + dice.below(6),
            keyCount: 1 + dice.below(3), seed: seed)
        let index = dice.below(history.transactions.count)
        var changed = history.transactions[index]
        switch dice.below(10) {
        case 0: changed.outcome = dice.one(of: [.committed, .aborted, .unknown])
        case 1:
            changed.invoked = dice.below(30)
            changed.completed = changed.invoked + dice.below(5)
        case 2: changed.steps.shuffle(using: &dice)
        case 3, 4:
            let step = dice.below(changed.steps.count)
            if case .readList(let key, let values) = changed.steps[step] {
                let wrong = dice.one(of: [
                    values.dropLast(), values.shuffled(using: &dice), values + [dice.below(9)],
                ])
                changed.steps[step] = .readList(key: key, values: wrong)
            } else if case .read(let key, _) = changed.steps[step] {
                changed.steps[step] = .read(key: key, value: dice.chance(30) ? nil : dice.below(9))
            }
        default: break
        }
        history.transactions[index] = changed
        return history
    }

    @Test(.slow, arguments: ToyDatabase.Keys.allCases)
    func `the checker agrees with a search over all serial orders`(keys: ToyDatabase.Keys) throws {
        let count = 3000
        var (violations, missed) = (0, 0)
        for seed in 1...count {
            let history = smallHistory(keys, seed: seed)
            let report = TransactionChecker.check(history)
            if history.hasSerialOrder {
                try #require(report.isConsistent, "false alarm: \(report)\n\(history.json)")
            } else {
                violations += 1
                missed += report.isConsistent ? 1 : 0
                try #require(keys != .lists || missed == 0, "missed:\n\(history.json)")
            }
        }
        print("\(keys): \(count) histories, \(violations) violations, \(missed) missed")
        #expect(violations > count / 5 && violations < count * 4 / 5)
        #expect(missed * 50 <= violations)
    }
}
