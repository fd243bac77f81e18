// SPDX-License-Identifier: Apache-2.0

/// The timeouts and limits of a ``RaftClient``.
public struct RaftClientOptions: Sendable, Hashable {
    /// How long a call may take, including retries, unless it has a timeout of its own.
    public var timeout: Duration = .seconds(10)
    /// How long to wait for a connection, or for a silent member, before trying another member.
    ///
    /// A member that runs a query says so every 100 ms, so a query can take longer than this.
    public var responseTimeout: Duration = .seconds(2)
    /// The idle time after which the client's session expires, from one second to one day.
    ///
    /// The client then opens a new session. Choose a lifetime longer than your timeouts, because a
    /// retry in an expired session may be unable to tell the outcome.
    public var sessionLifetime: Duration = .seconds(60)
    /// The maximum number of commands and queries that await their results. Further calls fail as overloaded.
    public var maximumPendingRequests = 65_536
    /// The maximum total encoded size of the commands and queries that await their results, in bytes.
    public var maximumPendingBytes = 256 << 20

    /// Creates the default options.
    public init() {}

    /// A description of the first invalid option.
    var problem: String? {
        if timeout <= .zero || responseTimeout <= .zero {
            return "timeout (\(timeout)) and responseTimeout (\(responseTimeout)) must be positive"
        }
        if sessionLifetime < .seconds(1) || sessionLifetime > .seconds(86_400) {
            return "sessionLifetime must be between one second and one day, not \(sessionLifetime)"
        }
        if maximumPendingRequests < 1 || maximumPendingBytes < 1 {
            return "maximumPendingRequests (\(maximumPendingRequests)) and maximumPendingBytes "
                + "(\(maximumPendingBytes)) must be positive"
        }
        return nil
    }
}
