// SPDX-License-Identifier: Apache-2.0

import Linearizability
import SwiftRaftJSON
import SwiftRaftPlatform

/// `kvcli check history`: checks a recorded history of transactions for strict serializability.
struct HistoryCheck: Equatable {
    static let options: [String] = ["--edn"]
    static let usage: String = "usage: check history FILE [--edn FILE]"

    private static let maximumBytes: Int = 1 << 30

    let path: String
    let ednPath: String?

    func run(_ arguments: Arguments) throws(Complaint) -> ExitCode {
        let history: TransactionHistory = try read()
        let report: TransactionReport = TransactionChecker.check(history)
        if let invalid = report.anomalies.first(where: { $0.kind == .invalidHistory }) {
            let line: Int = invalid.transactions.last ?? 1
            throw Complaint("\(path), line \(line): \(invalid.explanation)", .invalidInput)
        }
        if let ednPath { try HistoryFile(creating: ednPath, isEDN: true).write(history) }
        if arguments.format == .json {
            Console.write(report.json.outputLine, to: .standardOutput)
        } else {
            Console.show("\(report)\n")
        }
        return report.isConsistent ? .success : .failure
    }

    private func read() throws(Complaint) -> TransactionHistory {
        let bytes: [UInt8]
        do throws(SystemError) {
            bytes = try Files.readAll(path, limit: Self.maximumBytes)
        } catch {
            throw Complaint("cannot read the history: \(error)", .inputOutput)
        }
        let history: TransactionHistory
        do throws(HistoryFormatError) { history = try TransactionHistory(json: bytes) } catch {
            throw Complaint("\(path), \(error)", .invalidInput)
        }
        guard !history.transactions.isEmpty else {
            throw Complaint("\(path) contains no transactions", .invalidInput)
        }
        return history
    }
}

extension TransactionReport {
    /// The report for `-w json`.
    var json: JSON {
        let examples: [JSON] = anomalies.map { anomaly in
            [
                "type": .string(anomaly.kind.rawValue), "count": .integer(anomaly.count),
                "transactions": .array(anomaly.transactions.map { .integer($0) }),
                "explanation": .string(anomaly.explanation),
            ]
        }
        return [
            "consistent": .bool(isConsistent),
            "transactions": .integer(committed + aborted + unknown),
            "committed": .integer(committed), "aborted": .integer(aborted),
            "unknown": .integer(unknown), "lost_writes": .integer(lostWrites),
            "anomalies": .array(examples),
        ]
    }
}
