// SPDX-License-Identifier: Apache-2.0

/// Why there is no TLS, or no connection with it.
public struct TLSError: Error, Hashable, Sendable, CustomStringConvertible {
    /// What is behind it.
    public enum Cause: Sendable {
        /// The connection has ended before anything was agreed on.
        case lost
        /// The other side has refused this side's certificate, or that there is none: it has looked at nothing that
        /// came behind it.
        case refusal
        /// Anything else, which trying again is not likely to change.
        case other
    }

    /// What is behind it.
    public let cause: Cause

    /// What stands in the way, for people.
    public let description: String

    init(_ description: String, _ cause: Cause = .other) {
        self.description = description
        self.cause = cause
    }
}
