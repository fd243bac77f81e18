// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftPlatform

/// The server with which a member takes commands and queries from ``RaftClient``s.
///
/// ```swift
/// let service = try ClientService(node, listen: "0.0.0.0:7600", secret: clientSecret, queries: [total])
/// try await service.run()
/// ```
/// Run one on every member. The service has its own listener, credentials and thread. It proposes all commands that
/// arrive in one event-loop iteration as one batch.
///
/// Unless you pass `authorize`, an authenticated client can propose any command and run any query. It cannot act as a
/// member.
public final class ClientService<Machine: StateMachine & ~Copyable>: Sendable {
    /// The address on which the service listens, as `host:port`.
    public let address: String
    let node: RaftNode<Machine>
    private let tls: TLSCredentials?
    private let latestMetrics: Locked<ClientServiceMetrics>
    /// The service's event loop and sockets, until `run()` takes them.
    private let driver: Locked<ServiceDriver<Machine>?>

    /// Creates a service and opens its listener. It accepts no connections until you call ``run()``.
    /// - Parameters:
    ///   - node: The member, which may or may not be running yet.
    ///   - address: The `host:port` to listen on. Port 0 selects a free port.
    ///   - secret: The secret that clients must have. With `nil`, and without client certificates, anyone who can reach
    ///     the address is a client.
    ///   - tls: The service's certificate and key, or `nil` for no TLS.
    ///   - queries: The queries that clients can run.
    ///   - options: Limits and other settings.
    /// - Throws: `.transport` if the service cannot listen. `.invalidConfiguration` if a setting is invalid, or if the
    ///   node's ``TCPTransport`` could accept a client's credential from a peer.
    public convenience init(
        _ node: RaftNode<Machine>, listen address: String, secret: ClientSecret?,
        tls: TLSOptions? = nil,
        queries: [AnyRaftQuery<Machine>] = [],
        options: ClientServiceOptions = ClientServiceOptions()
    ) throws(RaftError) {
        try self.init(
            node, listen: address, secret: secret, tls: tls, queries: queries, options: options,
            authorize: { _, _ in true })
    }

    /// Creates a service that asks you to authorize each request, and opens its listener.
    /// - Parameters:
    ///   - node: The member, which may or may not be running yet.
    ///   - address: The `host:port` to listen on. Port 0 selects a free port.
    ///   - secret: The secret that clients must have. With `nil`, and without client certificates, anyone who can reach
    ///     the address is a client.
    ///   - tls: The service's certificate and key, or `nil` for no TLS.
    ///   - queries: The queries that clients can run.
    ///   - options: Limits and other settings.
    ///   - authorize: Returns whether a client may make a request. It runs on the service's thread for every attempt,
    ///     so it must return quickly. Give all members the same rules.
    /// - Throws: `.transport` if the service cannot listen. `.invalidConfiguration` if a setting is invalid, or if the
    ///   node's ``TCPTransport`` could accept a client's credential from a peer.
    public init(
        _ node: RaftNode<Machine>, listen address: String, secret: ClientSecret?,
        tls: TLSOptions? = nil,
        queries: [AnyRaftQuery<Machine>] = [],
        options: ClientServiceOptions = ClientServiceOptions(),
        authorize: @escaping @Sendable (ClientIdentity, ClientRequest<Machine.Command>) -> Bool
    ) throws(RaftError) {
        let peers = node.transport as? TCPTransport
        if let problem = options.problem ?? Self.problem(secret, tls, options, peers) {
            throw RaftError(.invalidConfiguration, problem)
        }
        let table = try QueryTable<Machine>(queries)
        self.tls = try tls?.credentials()
        self.tls?.requireName(of: address)
        let listener = try ServiceListener(address)
        self.address = listener.address.description
        self.node = node
        var options: ClientServiceOptions = options
        options.observe = { [observe = options.observe] event in
            node.log { RaftLogEvent(.warning, event.record) }
            observe(event)
        }
        let driver: ServiceDriver<Machine> = try ServiceDriver(
            node, listener, secret: secret, tls: self.tls, queries: table, options: options,
            authorize: authorize)
        self.driver = Locked(driver)
        latestMetrics = driver.metrics
    }

    /// The current gauges and counters. You can read them from any thread.
    public var metrics: ClientServiceMetrics { latestMetrics.withLock { $0 } }

    /// Serves clients until the task is cancelled or the node stops, and then closes all connections.
    ///
    /// Clients retry their unanswered requests on other members.
    /// - Throws: `.invalidConfiguration` if you call this method more than once.
    public func run() async throws(RaftError) {
        guard let driver = driver.withLock({ $0.take() }) else {
            throw RaftError(.invalidConfiguration, "a client service can be run only once")
        }
        driver.start()
        // Ignore the error: the node's owner learns from `RaftNode.run()` why the node did not become ready.
        if (try? await node.readyOrStalled()) != nil {
            driver.markReady()
            for await _ in node.roles {}
        }
        await driver.stop()
    }

    /// Reads the TLS files again, for new connections. This method blocks.
    /// - Returns: Whether the files have changed.
    /// - Throws: `.invalidConfiguration` if a file is unusable. The service then keeps its certificates.
    @discardableResult
    public func reloadTLS() throws(RaftError) -> Bool {
        do throws(TLSError) { return try tls?.reload() ?? false } catch {
            throw RaftError(.invalidConfiguration, "cannot reload the TLS files: \(error)")
        }
    }

    private static func problem(
        _ secret: ClientSecret?, _ tls: TLSOptions?, _ options: ClientServiceOptions,
        _ peers: TCPTransport?
    ) -> String? {
        if let secret, let members = peers?.secret, secret.overlaps(members) {
            return
                "the client secret equals the cluster secret, so a client could act as a member; "
                + "use two different secrets"
        }
        if secret?.isAmbiguous == true {
            return
                "two client secrets with different names are equal; give each name its own secret"
        }
        if let tls, tls.certificateFile == nil {
            return "a client service with TLS needs a certificateFile"
        }
        guard options.requiresClientCertificate else { return nil }
        guard let tls, !tls.isOptional else {
            return "requiresClientCertificate needs TLS options whose isOptional is false"
        }
        // Require a cluster secret even if clients and members have different CA files. Both files may lead to the same
        // root certificate, and a client's certificate would then be accepted from a peer.
        if let peers, peers.usesTLS, peers.secret == nil {
            return
                "the members authenticate each other only by certificate, so a client's certificate might let it "
                + "act as a member; give the transport a cluster secret"
        }
        return nil
    }
}
