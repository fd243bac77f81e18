// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The limits and other settings of a ``ClientService``.
public struct ClientServiceOptions: Sendable {
    /// The maximum number of connections.
    public var maximumConnections = 1024
    /// The maximum size of a frame from a client, from 64 KiB to 32 MiB. It limits the size of a request.
    public var maximumFrameBytes = 1 << 20
    /// Whether each client must present a certificate from the CA in the service's ``TLSOptions``.
    public var requiresClientCertificate = false
    /// Returns the `host:port` at which clients reach a member's service, or `nil` if they cannot.
    ///
    /// By default, a service assumes that every member serves clients on the host of its peer address, and that the
    /// difference between its client port and its peer port is the same as this member's.
    public var clientAddress: (@Sendable (Peer) -> String?)?
    /// Receives refused connections and requests, at most ten per second for each reason.
    ///
    /// It runs on the service's thread, so it must return quickly. ``ClientService/metrics`` counts all refusals.
    /// The node's `logEvents` has the same events.
    public var observe: @Sendable (ClientServiceEvent) -> Void = { _ in }

    /// Creates the default options.
    public init() {}

    /// A description of the first invalid option.
    var problem: String? {
        if maximumConnections < 1 {
            return "maximumConnections must be positive, not \(maximumConnections)"
        }
        guard ClientWire.frameBytes...(32 << 20) ~= maximumFrameBytes else {
            return "maximumFrameBytes must be between 64 KiB and 32 MiB, not \(maximumFrameBytes)"
        }
        return nil
    }

    /// Returns the address of a member's service, as seen from the member `own` that serves clients on `port`.
    package func address(of peer: Peer, own: Peer?, port: UInt16) -> String? {
        if let clientAddress { return clientAddress(peer) }
        guard let theirs = Self.split(peer.address),
            let ours = own.flatMap({ Self.split($0.address) })
        else {
            return nil
        }
        let result: Int = theirs.port + Int(port) - ours.port
        return 1...65_535 ~= result ? "\(theirs.host):\(result)" : nil
    }

    private static func split(_ address: String) -> (host: Substring, port: Int)? {
        guard let colon = address.lastIndex(of: ":"),
            let port = UInt16(address[colon...].dropFirst())
        else {
            return nil
        }
        return (address[..<colon], Int(port))
    }
}
