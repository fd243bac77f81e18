// SPDX-License-Identifier: Apache-2.0

/// Reads the JSON format of `docs/reference/history-format.md`.
struct HistoryParser {
    private var scanner: JSONLineScanner

    init(_ bytes: [UInt8]) { scanner = JSONLineScanner(bytes) }

    mutating func transactions() throws(HistoryFormatError) -> [RecordedTransaction] {
        var transactions: [RecordedTransaction] = []
        while scanner.hasMoreLines {
            transactions.append(try transaction())
            try scanner.endLine()
        }
        return transactions
    }

    private mutating func transaction() throws(HistoryFormatError) -> RecordedTransaction {
        var (client, invoked, completed): (Int?, Int?, Int?)
        var outcome: RecordedTransaction.Outcome?
        var steps: [RecordedTransaction.Step]?
        var names: Set<String> = []
        guard scanner.take("{") else {
            throw scanner.error("expected '{': each line must hold one transaction")
        }
        repeat {
            let name: String = try scanner.string()
            guard names.insert(name).inserted else {
                throw scanner.error("the field \(Wording.key(name)) appears twice")
            }
            try scanner.expect(":")
            switch name {
            case "client": client = try scanner.integer()
            case "invoked": invoked = try scanner.integer()
            case "completed": completed = scanner.take(word: "null") ? nil : try scanner.integer()
            case "outcome": outcome = try self.outcome()
            case "ops": steps = try self.steps()
            default: try scanner.skipValue()
            }
        } while try scanner.continues(until: "}")
        func required<Value>(_ value: Value?, _ name: String) throws(HistoryFormatError) -> Value {
            guard let value else { throw scanner.error("the transaction has no \"\(name)\"") }
            return value
        }
        let start: Int = try required(invoked, "invoked")
        if outcome == .committed, try required(completed, "completed") < start {
            throw scanner.error("\"completed\" is earlier than \"invoked\"")
        }
        return RecordedTransaction(
            client: try required(client, "client"), invoked: start, completed: completed,
            outcome: try required(outcome, "outcome"), steps: try required(steps, "ops"))
    }

    private mutating func outcome() throws(HistoryFormatError) -> RecordedTransaction.Outcome {
        let text: String = try scanner.string()
        guard let outcome = RecordedTransaction.Outcome(rawValue: text) else {
            throw scanner.error(
                "invalid outcome \(Wording.key(text)): expected committed, aborted or unknown")
        }
        return outcome
    }

    private mutating func steps() throws(HistoryFormatError) -> [RecordedTransaction.Step] {
        try scanner.expect("[")
        if scanner.take("]") { return [] }
        var steps: [RecordedTransaction.Step] = []
        repeat {
            try scanner.expect("[")
            let name: String = try scanner.string()
            try scanner.expect(",")
            let key: String = try scanner.string()
            try scanner.expect(",")
            switch name {
            case "append": steps.append(.append(key: key, value: try scanner.integer()))
            case "w": steps.append(.write(key: key, value: try scanner.integer()))
            case "r": steps.append(try read(of: key))
            default:
                throw scanner.error(
                    "invalid operation \(Wording.key(name)): expected append, r or w")
            }
            try scanner.expect("]")
        } while try scanner.continues(until: "]")
        return steps
    }

    private mutating func read(of key: String) throws(HistoryFormatError)
        -> RecordedTransaction.Step
    {
        if scanner.take(word: "null") { return .read(key: key, value: nil) }
        guard scanner.take("[") else { return .read(key: key, value: try scanner.integer()) }
        var values: [Int] = []
        if !scanner.take("]") {
            repeat { values.append(try scanner.integer()) } while try scanner.continues(until: "]")
        }
        return .readList(key: key, values: values)
    }
}
