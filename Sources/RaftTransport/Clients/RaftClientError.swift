// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The reason why a call of a ``RaftClient`` returned no result.
public struct RaftClientError: Error, Hashable, Sendable, CustomStringConvertible {
    /// What became of a command.
    public enum Outcome: Hashable, Sendable {
        /// The command was not executed and never will be. Queries always have this outcome.
        case notExecuted
        /// The command may take effect once, or may have done so already.
        case unknown
        /// The command took effect once, at this index.
        case executed(at: LogIndex)
    }

    /// The error categories that a program can act on.
    public enum Code: Hashable, Sendable {
        /// The call's timeout expired.
        case timedOut
        /// The call's task was cancelled.
        case cancelled
        /// The client was closed.
        case closed
        /// The client has too many pending requests.
        case overloaded
        /// The client and the service have different secrets, or one refused the other's certificate.
        case authenticationFailed
        /// The other side uses another protocol or protocol version, or belongs to another cluster.
        case incompatible
        /// The request cannot be encoded or decoded, or the service refused it. See ``RaftClientError/refusal``.
        case invalidRequest
        /// The request, or the answer to a query, exceeds a size limit.
        case tooLarge
        /// The client's session ended while the outcome of the command was unknown.
        case sessionEnded
        /// The output is too large to send or to cache for a retry, or cannot be encoded or decoded.
        case outputLost
    }

    /// The error's category.
    public let code: Code
    /// Whether the command took effect. Only after `notExecuted` is it safe to propose it again.
    public let outcome: Outcome
    /// A human-readable description of what failed.
    public let message: String
    /// Why the service refused the request, if the code is `invalidRequest`. Services of release 0.2.0 do not say.
    public let refusal: ClientRefusal?

    init(
        _ code: Code, _ message: String, outcome: Outcome = .notExecuted,
        refusal: ClientRefusal? = nil
    ) {
        self.refusal = refusal
        self.code = code
        self.message = message
        self.outcome = outcome
    }

    /// The message, followed by the outcome.
    public var description: String {
        switch outcome {
        case .notExecuted: "\(message); not executed"
        case .unknown: "\(message); the command may or may not take effect"
        case .executed(let index): "\(message); the command took effect at index \(index)"
        }
    }
}
