// SPDX-License-Identifier: Apache-2.0

extension KVClient {
    /// The settings of a client.
    public struct Options: Sendable, Equatable {
        /// How the cluster recognizes a retried write, so that it is applied only once.
        ///
        /// If the server is not kvd, or the user may not run the `KV.*` commands named below, the
        /// client behaves as with ``none``.
        public enum WriteProtection: Sendable, Equatable {
            /// Each write carries a sequence number in a session (`KV.SESSION`, `KV.ONCE`). The
            /// client opens the session with its first write.
            case session
            /// Each write carries a unique token (`KV.IDEM`). This saves opening a session, so it
            /// suits a client that makes few writes. A write with an unknown outcome is retried for
            /// seven seconds at most, because a busy cluster may forget a token after ten.
            case token
            /// Writes are sent as they are. A write that may have been executed is never retried.
            case none
        }

        /// How fresh the result of a read must be.
        public enum Consistency: Sendable, Equatable {
            /// A read sees every write that was acknowledged before the read began.
            case linearizable
            /// A read sees the local state of one member, which may be out of date.
            case stale
        }

        /// How writes are protected against being applied twice.
        public var writeProtection = WriteProtection.session

        /// How fresh the result of a read must be.
        public var consistency = Consistency.linearizable

        /// The database that calls use, 0 to 15. An endpoint such as `redis://host/1` sets it too.
        public var database: Int = 0
        /// The user to authenticate as, if ``password`` is set.
        public var user = "default"

        /// The user's password; nil if the cluster needs none.
        public var password: [UInt8]?

        /// The TLS settings; nil for unencrypted connections.
        public var tls: TLS?

        /// Whether the client discovers members that are not among its endpoints. Turn this off if
        /// the addresses that the members advertise cannot be reached from the client. The endpoints
        /// of a sharded cluster then forward the commands to the right nodes.
        public var findsMembers = true

        /// The maximum number of shared connections, 1 to 64. They are opened as needed.
        ///
        /// The n-th connection prefers the n-th endpoint, so a failed member delays only some calls.
        /// In a sharded cluster, the client also opens one connection to each node that it sends to.
        public var connections = 3

        /// The default limit for a call with all its retries. A blocking command has this time in
        /// addition to its own timeout.
        public var timeout = Duration.seconds(15)

        /// The limit for establishing one connection.
        public var connectTimeout = Duration.seconds(1)

        /// How long the client waits for a silent member before it tries another one.
        ///
        /// A member answers a data command within 3 seconds. A lower value causes needless retries.
        /// For a command of more than 32 MiB, the client adds a second for every 8 MiB, within ``timeout``.
        public var patience = Duration.seconds(4)

        /// When to retry. By default a call is retried until its timeout.
        public var retries = RetryPolicy(rounds: RetryPolicy.untilTimeout)

        /// How long the cluster keeps the session after its last use, 1 second to a day.
        public var sessionLifetime = Duration.seconds(60)

        /// How many writes of the session may be in flight, 1 to 512. Further writes wait.
        public var window = 512

        /// How many calls may be pending, 1 or more. Further calls are refused.
        public var maximumCalls = 65_536

        /// Whether commands may change the state of the connection (`SELECT`, `MULTI` …): only where one
        /// program uses a client of one connection by itself.
        package var isExclusive = false

        /// Creates the default options.
        public init() {}

        /// Why a client cannot use these options; nil if it can.
        var problem: String? {
            guard 0...15 ~= database else { return "database is \(database); expected 0 to 15" }
            guard 1...64 ~= connections else {
                return "connections is \(connections); expected 1 to 64"
            }
            guard 1...512 ~= window else { return "window is \(window); expected 1 to 512" }
            guard maximumCalls > 0 else {
                return "maximumCalls is \(maximumCalls); expected 1 or more"
            }
            guard .seconds(1)...(.seconds(86_400)) ~= sessionLifetime else {
                return
                    "sessionLifetime is \(sessionLifetime / .seconds(1)) seconds; expected 1 second to a day"
            }
            guard !isExclusive || connections == 1 else {
                return "connections is \(connections); an exclusive client has 1"
            }
            return retries.problem
        }
    }
}

extension Duration {
    /// In nanoseconds, 0 to a year, which is as good as for ever.
    var nanoseconds: UInt64 {
        let (seconds, attoseconds) = max(.zero, min(self, .seconds(365 * 86_400))).components
        return UInt64(seconds) * 1_000_000_000 + UInt64(attoseconds) / 1_000_000_000
    }

    /// In milliseconds, rounded up, 0 to a year.
    var milliseconds: Int { Int((nanoseconds + 999_999) / 1_000_000) }
}
