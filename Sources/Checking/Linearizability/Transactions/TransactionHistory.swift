// SPDX-License-Identifier: Apache-2.0

/// The transactions that clients ran against one store.
public struct TransactionHistory: Sendable, Equatable {
    /// The transactions in any order. Reports call the first one T1.
    public var transactions: [RecordedTransaction]

    /// Creates a history of the given transactions.
    public init(_ transactions: [RecordedTransaction] = []) { self.transactions = transactions }

    /// Reads a history in the format of ``json``.
    public init(json: [UInt8]) throws(HistoryFormatError) {
        var parser: HistoryParser = HistoryParser(json)
        transactions = try parser.transactions()
    }

    /// The history as JSON Lines, one transaction per line. See `docs/reference/history-format.md`.
    public var json: String { HistoryExport.json(transactions) }

    /// The history as EDN for Elle: an invocation and a completion for each transaction, in order of time.
    public var edn: String { HistoryExport.edn(transactions) }
}

/// Why a text is not a history.
public struct HistoryFormatError: Error, Equatable, CustomStringConvertible {
    /// The line of the error, counted from 1.
    public let line: Int
    /// The byte in that line, counted from 1.
    public let column: Int
    /// What is wrong there.
    public let reason: String

    /// The position and the reason.
    public var description: String { "line \(line), column \(column): \(reason)" }
}
