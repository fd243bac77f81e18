// SPDX-License-Identifier: Apache-2.0

/// What a ``ClientService`` knows about the client of a connection.
public struct ClientIdentity: Hashable, Sendable {
    /// The `host:port` from which the client connected. It is not authenticated, and may be that of a proxy.
    public var address: String
    /// The service's name for the secret that the client has proved, if any. See ``ClientSecret/named(_:)``.
    public var secretName: String?
    /// The common name of the client's verified certificate, if the service requires certificates.
    public var certificateName: String?

    /// Creates an identity, for example to test your authorization rules.
    /// - Parameters:
    ///   - address: The client's `host:port`.
    ///   - secretName: The name of the client's secret.
    ///   - certificateName: The common name of the client's certificate.
    public init(address: String, secretName: String? = nil, certificateName: String? = nil) {
        self.address = address
        self.secretName = secretName
        self.certificateName = certificateName
    }
}

/// A request that a ``ClientService`` asks you to authorize.
public enum ClientRequest<Command: Sendable>: Sendable {
    /// The client proposes a command.
    case command(Command)
    /// The client runs a query. The argument has the query's argument type.
    case query(name: String, argument: any Sendable)
    /// The client asks for the cluster's status.
    case status
}

/// Another name for ``ClientRequest``, for files that also import gRPC.
@_documentation(visibility: internal)
public typealias RaftClientRequest<Command: Sendable> = ClientRequest<Command>
