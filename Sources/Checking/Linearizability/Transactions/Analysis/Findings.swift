// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON

/// Counts the anomalies of a history and keeps the first example of each kind.
struct Findings {
    private let transactions: [RecordedTransaction]
    private var anomalies: [Anomaly.Kind: Anomaly] = [:]

    init(_ transactions: [RecordedTransaction]) { self.transactions = transactions }

    var isEmpty: Bool { anomalies.isEmpty }

    /// - Parameter involved: Indexes of the transactions that the explanation lists after `text`.
    mutating func add(_ kind: Anomaly.Kind, _ involved: [Int], _ text: @autoclosure () -> String) {
        guard anomalies[kind] == nil else {
            anomalies[kind]?.count += 1
            return
        }
        let distinct: [Int] =
            involved.count == 2 && involved[0] == involved[1] ? [involved[0]] : involved
        let lines: [String] = [text()] + distinct.map { Wording.listing($0, transactions[$0]) }
        anomalies[kind] = Anomaly(
            kind: kind, count: 1, transactions: distinct.map { $0 + 1 },
            explanation: lines.joined(separator: "\n"))
    }

    var report: TransactionReport {
        TransactionReport(
            anomalies: Anomaly.Kind.all.compactMap { anomalies[$0] },
            committed: transactions.count { $0.outcome == .committed },
            aborted: transactions.count { $0.outcome == .aborted },
            unknown: transactions.count { $0.outcome == .unknown })
    }
}

/// How explanations write transactions, keys and values.
enum Wording {
    static func name(_ transaction: some BinaryInteger) -> String { "T\(transaction + 1)" }

    static func key(_ name: String) -> String { JSONEscaping.terminal.quoted(name) }

    /// A list, or the end of a long one.
    static func list(_ values: some BidirectionalCollection<Int>) -> String {
        let shown: [String] = (values.count > 6 ? ["..."] : []) + values.suffix(6).map { "\($0)" }
        return "[\(shown.joined(separator: ", "))]"
    }

    /// A heading and one line for each step.
    static func listing(_ index: Int, _ transaction: RecordedTransaction) -> String {
        let end: String = transaction.completed.map { " to \($0)" } ?? ""
        let heading: String =
            "\(name(index)): client \(transaction.client), \(transaction.outcome.rawValue), "
            + "time \(transaction.invoked)\(end)"
        let steps: [String] = transaction.steps.map { step in
            switch step {
            case .append(let name, let value): "append \(value) to \(key(name))"
            case .readList(let name, let values): "read \(list(values)) from \(key(name))"
            case .write(let name, let value): "write \(value) to \(key(name))"
            case .read(let name, let value):
                "read \(value.map { "\($0)" } ?? "no value") from \(key(name))"
            }
        }
        return ([heading] + steps).joined(separator: "\n    ")
    }
}
