// SPDX-License-Identifier: Apache-2.0

/// Why a ``ClientService`` refused a connection or a request. Later releases may add reasons.
public struct ClientRefusal: Hashable, Sendable, CustomStringConvertible {
    /// A stable name for logs and metric labels, such as `unauthorized`.
    public let description: String

    private init(_ name: String) { description = name }

    /// The client has no accepted secret, or the TLS handshake failed.
    public static let authenticationFailed: ClientRefusal = ClientRefusal("authentication_failed")
    /// The client uses another protocol, sent a malformed frame, or did not finish its handshake in time.
    public static let protocolError: ClientRefusal = ClientRefusal("protocol_error")
    /// The service has reached ``ClientServiceOptions/maximumConnections``.
    public static let tooManyConnections: ClientRefusal = ClientRefusal("too_many_connections")
    /// The member is not ready to serve.
    public static let notReady: ClientRefusal = ClientRefusal("not_ready")
    /// The client does not read its responses fast enough.
    public static let slowReader: ClientRefusal = ClientRefusal("slow_reader")
    /// The connection has too many requests in flight.
    public static let overloaded: ClientRefusal = ClientRefusal("overloaded")
    /// The authorization hook denied the request.
    public static let unauthorized: ClientRefusal = ClientRefusal("unauthorized")
    /// The member does not know the query, or cannot decode or accept the command or argument.
    public static let unsupportedRequest: ClientRefusal = ClientRefusal("unsupported_request")
    /// The command needs a machine version that is not active yet.
    public static let versionNotActive: ClientRefusal = ClientRefusal("version_not_active")
    /// The leader cannot run the command, or the cluster skipped it because it crashes members.
    public static let rejectedByCluster: ClientRefusal = ClientRefusal("rejected_by_cluster")
}
