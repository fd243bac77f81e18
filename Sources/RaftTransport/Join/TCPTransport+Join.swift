// SPDX-License-Identifier: Apache-2.0

public import Raft
import SwiftRaftPlatform

extension TCPTransport {
    /// Adds this process to a running cluster, and returns the configuration for its node.
    ///
    /// ```swift
    /// let transport = try TCPTransport(listen: "10.0.0.4:7000", secret: secret)
    /// let configuration = try await transport.join(through: ["10.0.0.1:7000"], in: files)
    /// let node = try RaftNode<Counter>(configuration, transport: transport, fileSystem: files)
    /// ```
    /// The cluster assigns a member id, which is stored in the data directory. If the directory
    /// already belongs to a member, nothing is added and no other member has to be running. So the
    /// same code also restarts the member.
    ///
    /// If an unreachable member has this transport's address, the new member replaces it.
    /// - Parameters:
    ///   - contacts: The transport addresses of existing members. Any one that is running suffices.
    ///   - fileSystem: The new member's data directory.
    ///   - isLearner: Whether the member stays a learner. Otherwise it becomes a voter once it has
    ///     caught up.
    ///   - timeout: How long to keep retrying. A request that is in progress is finished first,
    ///     also when the task is cancelled.
    /// - Throws: `invalidConfiguration` if the transport has no cluster secret, an address is
    ///   invalid, the certificate is not valid for the advertised host, or all contacts refuse
    ///   permanently. `transport` after the timeout or cancellation, or if the address is in use.
    ///   `foreignCluster` if the directory belongs to another cluster than the contacts. Also the
    ///   errors of an unusable data directory.
    public func join(
        through contacts: [String], in fileSystem: any FileSystem, isLearner: Bool = false,
        timeout: Duration = .seconds(30)
    ) async throws(RaftError) -> NodeConfiguration {
        if let invalidArguments { throw invalidArguments }
        if let invalid = contacts.first(where: { !PeerTarget.isValid($0) }) {
            throw RaftError(
                .invalidConfiguration, "invalid address to join '\(invalid)': expected HOST:PORT")
        }
        let others = contacts.filter { $0 != joinAddress }
        let isMember = try await runBlocking { [self] () throws(RaftError) in
            try StoredMember.checkAccess(to: fileSystem)
            guard let stored = try StoredMember.read(from: fileSystem) else { return false }
            try stored.checkCluster(at: others, for: fileSystem) {
                inquire(at: $0, about: stored.member)?.responder.cluster
            }
            return true
        }
        let invitation =
            isMember ? nil : try await invitation(from: others, isLearner: isLearner, timeout)
        var configuration = try await runBlocking { () throws(RaftError) in
            try invitation?.accept(in: fileSystem)
            return try NodeConfiguration(restarting: fileSystem)
        }
        configuration.inquiryAddresses = contacts
        return configuration
    }

    /// Sets the handler for processes that call ``join(through:in:isLearner:timeout:)``.
    ///
    /// A transport without a cluster secret refuses all join requests.
    public func acceptJoinRequests(_ handler: JoinRequest.Handler?) {
        endpoint.joinHandler.withLock { $0 = handler }
    }

    private func invitation(
        from contacts: [String], isLearner: Bool, _ timeout: Duration
    ) async throws(RaftError) -> Invitation {
        func invalid(_ reason: String) -> RaftError {
            RaftError(.invalidConfiguration, "cannot join a cluster: \(reason)")
        }
        guard let secret = endpoint.secret else {
            throw invalid(
                "the transport has no cluster secret; give all members one, or use RaftNode.addMember "
                    + "and an invitation")
        }
        guard let joinAddress else {
            throw invalid("other members cannot dial \(address); pass advertise: to the transport")
        }
        guard !contacts.isEmpty else { throw invalid("no address of another member was given") }
        // Check the certificate's host now. The member that takes the join request does not check it, and the members
        // do so only when they dial the new member.
        do throws(TLSError) {
            try endpoint.tls?.context.checkCertificate(isValidFor: joinAddress)
        } catch {
            throw invalid("\(error)")
        }
        // Reserve the port first. Otherwise the cluster could gain a member that is unable to listen.
        let port: FileDescriptor
        do throws(SystemError) { port = try TCP.reserve(address) } catch {
            throw RaftError(.transport, "cannot listen for peers: \(error)")
        }
        defer { port.close() }
        let request = JoinRequest(address: joinAddress, isLearner: isLearner)
        let start = ContinuousClock.now
        while true {
            var errors: [RaftError] = []
            for contact in contacts {
                guard !Task.isCancelled else {
                    throw RaftError(.transport, "joining was cancelled")
                }
                let attempt = JoinAttempt(
                    request: request, contact: contact, secret: secret, tls: endpoint.tls?.context)
                do throws(RaftError) {
                    return try await runBlocking { () throws(RaftError) in try attempt.run() }
                } catch {
                    errors.append(error)
                }
            }
            let reasons = errors.map(\.message).joined(separator: ". ")
            if errors.allSatisfy({ $0.code == .invalidConfiguration }) {
                throw RaftError(.invalidConfiguration, reasons)
            }
            guard ContinuousClock.now - start < timeout else {
                throw RaftError(.transport, "timed out after \(timeout): \(reasons)")
            }
            try? await Task.sleep(for: .milliseconds(100))
        }
    }
}

extension TCPEndpoint {
    /// Passes an authenticated join request to the node, sends the result and closes the connection.
    func join(_ request: JoinRequest, from connection: InboundConnection) {
        guard let handler = joinHandler.withLock({ $0 }) else { return ended(connection) }
        guard PeerTarget.isValid(request.address) else {
            return connection.finishJoin(.failure(.unusableAddress))
        }
        let pending = PendingJoin(connection: connection)
        handler(request) { [loop] result in loop.perform { pending.connection?.finishJoin(result) }
        }
    }
}

/// Holds the connection of a process that asks to join, while the node handles the request. The connection is used only
/// on the event loop, and may close before the node replies.
private struct PendingJoin: @unchecked Sendable {
    weak var connection: InboundConnection?
}
