// SPDX-License-Identifier: Apache-2.0

import Linearizability

/// A small database whose clients interleave at random. It is correct, or has one well-known fault.
struct ToyDatabase {
    typealias Step = RecordedTransaction.Step

    enum Design: CaseIterable {
        /// Runs each transaction at one instant.
        case strictSerializable
        /// Applies each step at once, between the steps of other transactions.
        case noIsolation
        /// Keeps the writes of aborted transactions.
        case noRollback
        /// Buffers writes until the commit, and reads the latest committed state at each step.
        case readCommitted
        /// Reads from a snapshot, and aborts if another transaction has written one of its keys.
        case snapshotIsolation
        /// Runs read-only transactions on an old state.
        case laggingReplica
        /// Sometimes forgets its last few commits.
        case lossyFailover
        /// Sometimes applies a transaction twice.
        case blindRetry
    }

    enum Keys: CaseIterable { case lists, registers, mixed }

    private struct Running {
        var transaction: RecordedTransaction
        var aborts: Bool
        var snapshot: [[Int]]?
        var done = 0
        var isFinished = false
    }

    private let design: Design
    private let isList: [Bool]
    private var dice: Dice
    /// Every state so far. A key's state is all values written to it.
    private var states: [[[Int]]]
    private var clock = 0
    private var lastValue = 0

    private var state: [[Int]] { states[states.count - 1] }

    /// A history of `count` transactions, followed by one that reads every key.
    static func history(
        _ design: Design, _ keys: Keys, count: Int, keyCount: Int = 3, seed: Int
    ) -> TransactionHistory {
        var database = ToyDatabase(
            design: design,
            isList: (0..<keyCount).map { keys == .lists || keys == .mixed && $0 % 2 == 0 },
            dice: Dice(seed: UInt64(seed)), states: [Array(repeating: [], count: keyCount)])
        return database.run(count)
    }

    private mutating func run(_ count: Int) -> TransactionHistory {
        var clients = [Running?](repeating: nil, count: 3)
        var history: [RecordedTransaction] = []
        var started = 0
        while history.count < count {
            // The clock sometimes stands still, so that histories have equal times.
            clock += dice.chance(80) ? 1 : 0
            let client = dice.below(clients.count)
            if var running = clients[client] {
                if running.isFinished {
                    running.transaction.completed = running.transaction.completed ?? clock
                    history.append(running.transaction)
                    clients[client] = nil
                } else {
                    advance(&running)
                    clients[client] = running
                }
            } else if started < count {
                started += 1
                clients[client] = begin(client)
            }
        }
        let reads = isList.indices.map { read($0, in: state) }
        let last = RecordedTransaction(
            client: 0, invoked: clock + 1, completed: clock + 2, outcome: .committed, steps: reads)
        return TransactionHistory(history + [last])
    }

    private mutating func begin(_ client: Int) -> Running {
        let steps: [Step] = (0...dice.below(4)).map { _ in
            let key = dice.below(isList.count)
            if dice.chance(50) { return .read(key: "\(key)", value: nil) }
            lastValue += 1
            return isList[key]
                ? .append(key: "\(key)", value: lastValue) : .write(key: "\(key)", value: lastValue)
        }
        // The client of an unknown transaction gives up at once, before the transaction takes effect.
        let isUnknown = dice.chance(15)
        let transaction = RecordedTransaction(
            client: client, invoked: clock, completed: isUnknown ? clock : nil,
            outcome: isUnknown ? .unknown : .committed, steps: steps)
        return Running(
            transaction: transaction,
            aborts: design != .noIsolation && dice.chance(isUnknown ? 40 : 10))
    }

    private mutating func advance(_ running: inout Running) {
        let steps = running.transaction.steps
        var view = state
        switch design {
        case .noIsolation:
            running.transaction.steps[running.done] = apply(steps[running.done], to: &view)
            states.append(view)
            running.done += 1
            running.isFinished = running.done == steps.count
        case .readCommitted, .snapshotIsolation:
            guard running.done < steps.count else { return commit(&running) }
            if design == .snapshotIsolation {
                view = running.snapshot ?? view
                running.snapshot = view
            }
            running.transaction.steps[running.done] =
                steps[...running.done].map { apply($0, to: &view) }[running.done]
            running.done += 1
        case .strictSerializable, .noRollback, .laggingReplica, .lossyFailover, .blindRetry:
            if design == .laggingReplica, writtenKeys(steps).isEmpty {
                view = dice.one(of: Array(states.suffix(4)))
            }
            running.transaction.steps = steps.map { apply($0, to: &view) }
            commit(&running)
        }
    }

    private mutating func commit(_ running: inout Running) {
        let steps = running.transaction.steps
        running.isFinished = true
        let conflicts = running.snapshot.map { old in
            writtenKeys(steps).contains { old[$0] != state[$0] }
        }
        if running.aborts || conflicts == true {
            if running.transaction.outcome == .committed { running.transaction.outcome = .aborted }
            guard design == .noRollback else { return }
        }
        var next = state
        let times = design == .blindRetry && dice.chance(20) ? 2 : 1
        for _ in 0..<times {
            for step in steps { _ = apply(step, to: &next) }
        }
        states.append(next)
        if design == .lossyFailover, dice.chance(15) { states.removeLast(min(2, states.count - 1)) }
    }

    private func writtenKeys(_ steps: [Step]) -> [Int] {
        steps.compactMap { step in
            switch step {
            case .append, .write: Int(step.key)
            case .read, .readList: nil
            }
        }
    }

    private func apply(_ step: Step, to state: inout [[Int]]) -> Step {
        let key = Int(step.key) ?? 0
        switch step {
        case .append(_, let value), .write(_, let value):
            state[key].append(value)
            return step
        case .read, .readList: return read(key, in: state)
        }
    }

    private func read(_ key: Int, in state: [[Int]]) -> Step {
        isList[key]
            ? .readList(key: "\(key)", values: state[key])
            : .read(key: "\(key)", value: state[key].last)
    }
}
