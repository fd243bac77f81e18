// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON

/// Writes histories in the formats of `docs/reference/history-format.md`.
enum HistoryExport {
    static func json(_ transactions: [RecordedTransaction]) -> String {
        var text: String = ""
        for transaction in transactions {
            let steps: [String] = transaction.steps.map { step in
                let (name, value): (String, String?) = parts(of: step, separator: ",")
                return "[\"\(name)\",\(JSONEscaping.minimal.quoted(step.key)),\(value ?? "null")]"
            }
            text += """
                {"client":\(transaction.client),"invoked":\(transaction.invoked),\
                "completed":\(transaction.completed.map { "\($0)" } ?? "null"),\
                "outcome":"\(transaction.outcome.rawValue)","ops":[\(steps.joined(separator: ","))]}

                """
        }
        return text
    }

    static func edn(_ transactions: [RecordedTransaction]) -> String {
        // Elle takes real time from the order of the lines. At equal times invocations come first, so that
        // transactions that the checker treats as concurrent are concurrent for Elle too.
        var events: [(time: Int, phase: Int, transaction: Int)] = []
        for (number, transaction) in transactions.enumerated() {
            let end: Int = max(transaction.invoked, transaction.completed ?? transaction.invoked)
            events += [(transaction.invoked, 0, number), (end, 1, number)]
        }
        events.sort { $0 < $1 }

        // A process of Elle runs one transaction at a time, and none after an unknown outcome.
        var processes: [Int] = Array(repeating: 0, count: transactions.count)
        var idle: [Int: [Int]] = [:]
        var processCount: Int = 0
        var text: String = ""
        for (position, event) in events.enumerated() {
            let transaction: RecordedTransaction = transactions[event.transaction]
            let isInvocation: Bool = event.phase == 0
            if isInvocation {
                processes[event.transaction] = idle[transaction.client]?.popLast() ?? processCount
                processCount = max(processCount, processes[event.transaction] + 1)
            } else if transaction.outcome != .unknown {
                idle[transaction.client, default: []].append(processes[event.transaction])
            }
            let type: String = isInvocation ? "invoke" : completionType(transaction.outcome)
            let steps: [String] = transaction.steps.map { step in
                let (name, value): (String, String?) = parts(of: step, separator: " ")
                let shown: String? = name == "r" && type != "ok" ? nil : value
                return "[:\(name) \(JSONEscaping.minimal.quoted(step.key)) \(shown ?? "nil")]"
            }
            text += """
                {:index \(position), :time \(event.time), :type :\(type), \
                :process \(processes[event.transaction]), :f :txn, :value [\(steps.joined(separator: " "))]}

                """
        }
        return text
    }

    private static func completionType(_ outcome: RecordedTransaction.Outcome) -> String {
        switch outcome {
        case .committed: "ok"
        case .aborted: "fail"
        case .unknown: "info"
        }
    }

    private static func parts(
        of step: RecordedTransaction.Step, separator: String
    ) -> (name: String, value: String?) {
        switch step {
        case .append(_, let value): ("append", "\(value)")
        case .write(_, let value): ("w", "\(value)")
        case .read(_, let value): ("r", value.map { "\($0)" })
        case .readList(_, let values):
            ("r", "[\(values.map { String($0) }.joined(separator: separator))]")
        }
    }
}
