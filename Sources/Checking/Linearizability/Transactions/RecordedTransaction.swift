// SPDX-License-Identifier: Apache-2.0

/// One transaction as its client saw it.
///
/// Every key starts empty and is either a list or a register. A history writes each value to a key at most once,
/// so that a read identifies the transaction that wrote the value.
public struct RecordedTransaction: Sendable, Equatable {
    /// What the client learned about the transaction.
    public enum Outcome: String, Sendable {
        /// The transaction took effect between its invocation and its completion.
        case committed
        /// The transaction certainly had no effect.
        case aborted
        /// The transaction may take effect at any time after its invocation, or never.
        case unknown
    }

    /// A micro-operation: one read or write of one key.
    public enum Step: Sendable, Equatable {
        /// Appends a value to a list.
        case append(key: String, value: Int)
        /// Reads a whole list.
        case readList(key: String, values: [Int])
        /// Overwrites a register.
        case write(key: String, value: Int)
        /// Reads a register. A nil value means that the key is empty, and is valid for a list too.
        case read(key: String, value: Int?)

        /// The key that the step reads or writes.
        public var key: String {
            switch self {
            case .append(let key, _), .readList(let key, _), .write(let key, _), .read(let key, _):
                key
            }
        }
    }

    /// The client that ran the transaction. It appears in reports and does not affect the verdict.
    public var client: Int
    /// When the client sent the transaction. All times of a history come from one clock, in any unit.
    public var invoked: Int
    /// When the client received the outcome. It may be nil if the outcome is unknown.
    public var completed: Int?
    /// Whether the transaction took effect.
    public var outcome: Outcome
    /// The micro-operations in program order. The checker ignores the reads unless the transaction committed.
    public var steps: [Step]

    /// Creates a transaction from what its client recorded.
    public init(client: Int, invoked: Int, completed: Int?, outcome: Outcome, steps: [Step]) {
        self.client = client
        self.invoked = invoked
        self.completed = completed
        self.outcome = outcome
        self.steps = steps
    }

    /// The time by which the transaction had certainly taken effect; `Int.max` if there is no such time.
    var acknowledged: Int { outcome == .committed ? completed ?? .max : .max }
}
