// SPDX-License-Identifier: Apache-2.0

/// Checks a history of transactions over several keys for strict serializability.
///
/// ```swift
/// let report = TransactionChecker.check(TransactionHistory(transactions))
/// if !report.isConsistent { print(report) }
/// ```
///
/// The method is that of Elle (Kingsbury and Alvaro, VLDB 2020). The checker infers from the reads which transaction
/// must precede which, adds the real-time order, and looks for a cycle.
///
/// Every reported anomaly is real, whatever became of the transactions with an unknown outcome. For lists the checker
/// also finds every violation. For registers it can miss one, because a read does not reveal the order of earlier writes.
public enum TransactionChecker {
    /// Checks a history. The same history always gives the same report.
    public static func check(_ history: TransactionHistory) -> TransactionReport {
        let transactions: [RecordedTransaction] = history.transactions
        var findings: Findings = Findings(transactions)
        var index: HistoryIndex = HistoryIndex(transactions, &findings)
        guard findings.isEmpty else { return findings.report }
        index.collectReads(&findings)

        var graph: DependencyGraph = DependencyGraph(transactionCount: transactions.count)
        graph.addRealTimeOrder(of: transactions) { index.tookEffect($0) }
        for key in index.keys {
            if key.isList == true {
                ListAnalysis(index: index, key: key).run(&graph, &findings)
            } else {
                RegisterAnalysis(index: index, key: key).run(&graph, &findings)
            }
        }
        var search: CycleSearch = CycleSearch(graph)
        for cycle in search.cycles().sorted(by: { $0.edges.count < $1.edges.count }) {
            findings.add(cycle.kind, cycle.edges.map { Int($0.from) }, cycle.explanation(index))
        }
        return findings.report
    }
}
