// SPDX-License-Identifier: Apache-2.0

import KVClient
import Linearizability
import SwiftRaftPlatform

/// The transactions of `kvcli check consistency`: runs them through the members and records their history.
final class TransactionWorkload: Sendable {
    private typealias Style = TransactionSender.Style

    private struct State {
        var generator: TransactionGenerator = TransactionGenerator(seed: SystemRandom.uint64())
        var history: TransactionHistory = TransactionHistory()
        /// The styles whose probe has committed. Only these appear in the history.
        var permitted: Set<Style> = []
        /// The error reply to the probe of each style that this user cannot run.
        var refusals: [Style: String] = [:]
    }

    private static let maximumTransactions: Int = 100_000
    /// Uses every command of the workload on keys of its own, because a refused script can leave half of its writes.
    private static let probe: [RecordedTransaction.Step] = [
        .readList(key: "probe:list", values: []), .read(key: "probe:register", value: nil),
        .append(key: "probe:list", value: 0), .write(key: "probe:register", value: 0),
    ]

    private let state: Locked<State> = Locked(State())
    private let names: CheckKeys
    private let options: KVClient.Options
    private let start: UInt64 = SystemClock.monotonicNanoseconds()

    init(_ names: CheckKeys, options: KVClient.Options) {
        self.names = names
        self.options = options
    }

    private var now: Int { Int(SystemClock.monotonicNanoseconds() - start) }

    var history: TransactionHistory { state.withLock { $0.history } }

    /// The keys that the workload may have written.
    var keys: [String] {
        (state.withLock { $0.generator.keys } + ["probe:list", "probe:register"]).map {
            names[$0]
        }
    }

    /// The styles that were not tested, each with the reason.
    var skipped: [(style: String, reason: String)] {
        state.withLock { state in
            Style.allCases.filter { !state.permitted.contains($0) }.map {
                ($0.rawValue, state.refusals[$0] ?? "no attempt committed")
            }
        }
    }

    /// One client, which runs one transaction after another at a member.
    func run(client number: Int, at member: String, seconds: Double) async {
        var connection: KVClient?
        var isReachable: Bool = true
        for round in 0... {
            // However short the run is, each style gets a probe and a few transactions.
            guard !Task.isCancelled, Double(now) / 1e9 < seconds || round < 30 && isReachable,
                let (style, steps) = plan(round + number),
                let client = connection ?? (try? KVClient(endpoints: [member], options: options))
            else { break }
            connection = client
            let invoked: Int = now
            let attempt: TransactionSender.Attempt =
                await TransactionSender(client: client, names: names).run(steps, as: style)
            if steps == Self.probe {
                recordProbe(attempt, style)
            } else {
                record(attempt, client: number, invoked: invoked)
            }
            guard let error = attempt.error else { continue }
            isReachable = error.isAnswer
            await client.close()
            connection = nil
            try? await Task.sleep(for: .milliseconds(50))
        }
        await connection?.close()
    }

    /// Reads every list once more, so that the history shows lost appends.
    /// - Returns: False if the members did not answer.
    func readLists(client number: Int, at members: [String]) async -> Bool {
        let lists: [String] = state.withLock { $0.permitted.isEmpty ? [] : $0.generator.lists }
        guard let client = try? KVClient(endpoints: members, options: options) else { return false }
        var isComplete: Bool = true
        for list in lists where isComplete {
            let invoked: Int = now
            let attempt: TransactionSender.Attempt = await TransactionSender(
                client: client, names: names
            )
            .run([.readList(key: list, values: [])], as: nil)
            record(attempt, client: number, invoked: invoked)
            isComplete = attempt.error == nil
        }
        await client.close()
        return isComplete
    }

    /// The next transaction; nil if the history is full or every style is refused.
    private func plan(_ round: Int) -> (Style, [RecordedTransaction.Step])? {
        state.withLock { state in
            let styles: [Style] = Style.allCases.filter { state.refusals[$0] == nil }
            guard !styles.isEmpty, state.history.transactions.count < Self.maximumTransactions
            else {
                return nil
            }
            let style: Style = styles[round % styles.count]
            return (style, state.permitted.contains(style) ? state.generator.next() : Self.probe)
        }
    }

    private func recordProbe(_ attempt: TransactionSender.Attempt, _ style: Style) {
        state.withLock { state in
            if case .server(let message) = attempt.error {
                state.refusals[style] = message
            } else if attempt.outcome == .committed {
                state.permitted.insert(style)
            }
        }
    }

    private func record(_ attempt: TransactionSender.Attempt, client: Int, invoked: Int) {
        let transaction: RecordedTransaction = RecordedTransaction(
            client: client, invoked: invoked, completed: now, outcome: attempt.outcome,
            steps: attempt.steps.filter { attempt.outcome == .committed || !$0.isRead })
        state.withLock { $0.history.transactions.append(transaction) }
    }
}
