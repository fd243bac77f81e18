// SPDX-License-Identifier: Apache-2.0

import Linearizability

extension TransactionHistory {
    /// Decides strict serializability by its definition: tries every serial order that respects real time.
    var hasSerialOrder: Bool {
        Self.canFinish(transactions.filter { $0.outcome != .aborted }, from: [:])
    }

    private static func canFinish(_ rest: [RecordedTransaction], from state: [String: [Int]])
        -> Bool
    {
        let deadlines = rest.filter { $0.outcome == .committed }.compactMap(\.completed)
        // The remaining transactions have unknown outcomes, so they need not run.
        guard let deadline = deadlines.min() else { return true }
        return rest.indices.contains { index in
            guard rest[index].invoked <= deadline, let next = run(rest[index], on: state) else {
                return false
            }
            var others = rest
            others.remove(at: index)
            return canFinish(others, from: next)
        }
    }

    private static func run(_ transaction: RecordedTransaction, on state: [String: [Int]])
        -> [String: [Int]]?
    {
        var state = state
        let checksReads = transaction.outcome == .committed
        for step in transaction.steps {
            switch step {
            case .append(let key, let value): state[key, default: []].append(value)
            case .write(let key, let value): state[key] = [value]
            case .readList(let key, let values):
                if checksReads, state[key] ?? [] != values { return nil }
            case .read(let key, let value):
                if checksReads, state[key]?.last != value { return nil }
            }
        }
        return state
    }
}
