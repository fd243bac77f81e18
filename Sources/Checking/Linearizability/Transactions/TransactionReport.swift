// SPDX-License-Identifier: Apache-2.0

/// One kind of violation in a history, with an example.
public struct Anomaly: Sendable, Equatable {
    /// The name of an anomaly. The G names are those of Adya's thesis, "Weak Consistency" (1999).
    public struct Kind: Sendable, Hashable {
        /// The name in reports, such as `G-single`.
        public let rawValue: String
        /// What the name means, in a few words.
        public let summary: String

        private init(_ rawValue: String, _ summary: String) {
            self.rawValue = rawValue
            self.summary = summary
        }

        /// The history breaks a rule of ``RecordedTransaction``, so the checker cannot judge the store.
        public static let invalidHistory: Kind = Kind("invalid-history", "cannot be checked")
        /// The last read of a list lacks an append that was acknowledged before the read began.
        public static let lostWrite: Kind = Kind("lost-write", "an acknowledged append is missing")
        /// A read returned a value that no transaction wrote to the key.
        public static let unwrittenValue: Kind = Kind("unwritten-value", "a value has no writer")
        /// A list contains a value twice.
        public static let duplicate: Kind = Kind("duplicate", "an append was applied twice")
        /// Of two reads of a list, neither is a prefix of the other.
        public static let incompatibleOrder: Kind = Kind("incompatible-order", "two reads disagree")
        /// The steps of one transaction did not take effect in program order and in isolation.
        public static let internalInconsistency: Kind = Kind(
            "internal", "a transaction contradicts itself")
        /// A cycle of write-write dependencies.
        public static let g0: Kind = Kind("G0", "write cycle")
        /// A transaction read a write of an aborted transaction.
        public static let g1a: Kind = Kind("G1a", "aborted read")
        /// A transaction read a state from the middle of another transaction.
        public static let g1b: Kind = Kind("G1b", "intermediate read")
        /// A cycle of write-write and write-read dependencies.
        public static let g1c: Kind = Kind("G1c", "circular information flow")
        /// A cycle with exactly one anti-dependency: a read that missed a write.
        public static let gSingle: Kind = Kind("G-single", "read skew or lost update")
        /// A cycle with several anti-dependencies.
        public static let g2: Kind = Kind("G2", "write skew")
        /// A ``g0`` cycle that needs the real-time order.
        public static let g0Realtime: Kind = Kind("G0-realtime", "writes out of real-time order")
        /// A ``g1c`` cycle that needs the real-time order.
        public static let g1cRealtime: Kind = Kind("G1c-realtime", "reads out of real-time order")
        /// A ``gSingle`` cycle that needs the real-time order: a stale read.
        public static let gSingleRealtime: Kind = Kind("G-single-realtime", "stale read")
        /// A ``g2`` cycle that needs the real-time order.
        public static let g2Realtime: Kind = Kind("G2-realtime", "several reads miss writes")

        /// Every kind, in the order of a report.
        static let all: [Kind] = [
            .invalidHistory, .lostWrite, .unwrittenValue, .duplicate, .incompatibleOrder,
            .internalInconsistency, .g0, .g1a, .g1b, .g1c, .gSingle, .g2, .g0Realtime,
            .g1cRealtime, .gSingleRealtime, .g2Realtime,
        ]
    }

    /// Which anomaly this is.
    public let kind: Kind
    /// How many cases the checker found. Cycles that are connected to each other count as one case.
    public internal(set) var count: Int
    /// The transactions of the example, counted from 1. The transactions of a cycle are in its order.
    public let transactions: [Int]
    /// The example in plain words, on several lines.
    public let explanation: String
}

/// The result of ``TransactionChecker/check(_:)``.
public struct TransactionReport: Sendable, Equatable, CustomStringConvertible {
    /// One entry for each kind of anomaly that the checker found.
    public let anomalies: [Anomaly]
    /// The number of committed transactions.
    public let committed: Int
    /// The number of aborted transactions.
    public let aborted: Int
    /// The number of transactions with an unknown outcome.
    public let unknown: Int

    /// True if the checker found no anomaly.
    public var isConsistent: Bool { anomalies.isEmpty }

    /// The number of acknowledged appends that the last read of their list lacks.
    public var lostWrites: Int { anomalies.first { $0.kind == .lostWrite }?.count ?? 0 }

    /// The verdict and the example of each anomaly.
    public var description: String {
        let counts: String = "\(committed) committed, \(aborted) aborted, \(unknown) unknown"
        guard !isConsistent else {
            return "consistent: no violation of strict serializability.\nTransactions: \(counts)."
        }
        let verdict: String =
            anomalies.first?.kind == .invalidHistory
            ? "The history is invalid."
            : "NOT CONSISTENT: the history is not strictly serializable."
        let sections: [String] = anomalies.map { anomaly in
            let cases: String = anomaly.count == 1 ? "1 case" : "\(anomaly.count) cases, such as"
            let lines: [String] = anomaly.explanation.split(separator: "\n").map { "\n  " + $0 }
            return "\n\n\(anomaly.kind.rawValue) (\(anomaly.kind.summary)), \(cases):"
                + lines.joined()
        }
        return "\(verdict)\nTransactions: \(counts)." + sections.joined()
    }
}
