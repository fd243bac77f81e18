// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Runs the nodes of many Raft groups over one transport and a fixed number of threads.
///
/// ```swift
/// let host = try RaftHost(transport: TCPTransport(listen: "a:7379"), threads: 4)
/// try host.start(as: hosts[0].id, peers: hosts)
/// let node: RaftNode<Counter> = try host.makeNode(
///     group: GroupID(7), NodeConfiguration(member: 1, of: ["1", "2", "3"]),
///     fileSystem: POSIXFileSystem(directory: "data/7"))
/// try await node.run()
/// ```
///
/// Hosts are identified by the member ids of their transport. Within a hosted group, a member's
/// address is the id of its host in decimal, and its member id is unrelated to that id.
///
/// This class is thread-safe. See <doc:HostingManyGroups>.
public final class RaftHost: Sendable {
    /// A closure that receives an application packet from another host, with the id of that host.
    public typealias PacketHandler = @Sendable (MemberID, [UInt8]) -> Void

    /// The maximum size of an application packet between hosts, in bytes.
    public static let maximumPacketBytes = 256 << 10

    /// The transport for the host's primary node, if it has one.
    ///
    /// The primary is an ordinary ``RaftNode`` whose group has one member on every host. It starts
    /// the host's transport, its membership defines the hosts, and it stops the transport when it
    /// stops. Its frames are the same as without a host. Without a primary, call
    /// ``start(as:peers:cluster:)`` instead.
    public let primaryTransport: any Transport

    private enum State {
        /// No node has been created, so there are no threads.
        case empty
        case running(HostThreads, HostOutbox)
        case stopped
    }

    private let base: any Transport
    private let router = HostRouter()
    private let loopThreads: Int
    private let state = Locked(State.empty)

    /// Creates a host. It starts no thread until you create its first node.
    /// - Parameters:
    ///   - transport: A transport that has not been started, for this host's exclusive use.
    ///   - threads: The number of threads that run the groups' event loops, from 1 to 256. The host
    ///     uses at least two, so that one blocked group does not stall the others.
    /// - Throws: `.invalidConfiguration` if `threads` is out of range.
    public init(transport: any Transport, threads: Int) throws(RaftError) {
        guard (1...256).contains(threads) else {
            throw RaftError(
                .invalidConfiguration, "invalid thread count \(threads): expected 1 to 256")
        }
        base = transport
        loopThreads = max(2, threads)
        primaryTransport = PrimaryTransport(base: transport, router: router)
    }

    /// Starts the transport of a host that has no primary node.
    /// - Parameters:
    ///   - host: This host's id.
    ///   - peers: All hosts with their transport addresses, including this one.
    ///   - cluster: An id that all hosts share. Hosts with different ids refuse to connect.
    /// - Throws: `.invalidConfiguration` if `peers` lacks this host or lists an id twice, or
    ///   `.transport` if the transport cannot be started.
    public func start(as host: MemberID, peers: [Peer], cluster: ClusterID? = nil) throws(RaftError)
    {
        guard peers.contains(where: { $0.id == host }) else {
            throw RaftError(
                .invalidConfiguration, "host \(host) is not among the peers; list all hosts")
        }
        guard Set(peers.map(\.id)).count == peers.count else {
            throw RaftError(.invalidConfiguration, "a host is listed twice among the peers")
        }
        try primaryTransport.start(as: Introduction(cluster: cluster, member: host), peers: peers) {
            _ in
        }
    }

    /// Changes the set of hosts to connect to. Use it only if no primary node defines the hosts through its membership.
    /// - Parameter peers: All hosts with their transport addresses, including this one.
    public func connect(to peers: [Peer]) { base.connect(to: peers) }

    /// Stops the transport. The threads end as soon as all nodes have stopped.
    ///
    /// Stop the nodes first, so that they can finish their requests.
    public func stop() {
        state.withLock { $0 = .stopped }
        router.setPacketHandler(nil)
        base.stop()
    }

    /// Creates this host's node of a group. The node does nothing until you call ``RaftNode/run()``.
    ///
    /// A host has at most one node of each group. You can create another after `run()` has returned.
    /// Log segments are limited to 8 MiB, so that many groups do not preallocate much disk space.
    /// - Parameters:
    ///   - group: The id of the group, which replaces ``ReplicaOptions/group``. It does not conflict
    ///     with the id of the primary node's group.
    ///   - configuration: The node's id, initial members and options. Addresses are host ids.
    ///   - environment: The value passed to the state machine's initializer.
    ///   - fileSystem: A data directory for this node alone.
    ///   - observe: Called on the node's event loop with events to log.
    /// - Throws: `.invalidConfiguration` if the configuration is invalid, the group already has a
    ///   node on this host, or the host has stopped.
    public func makeNode<Machine: StateMachine & ~Copyable>(
        group: GroupID, _ configuration: NodeConfiguration, environment: Machine.Environment,
        fileSystem: any FileSystem, observe: @escaping @Sendable (NodeEvent) -> Void = { _ in }
    ) throws(RaftError) -> RaftNode<Machine> {
        if let problem = Machine.problem(with: configuration) {
            throw RaftError(.invalidConfiguration, problem)
        }
        let configuration = try Self.adapt(configuration, to: group)
        let (threads, outbox) = try startThreads()
        let transport = GroupTransport(group: group, outbox: outbox)
        let slot = try HostSlot(transport, router: router, threads: threads)
        let loop = EventLoop(name: "raft-group-\(group.rawValue)", pool: threads.loops)
        loop.add(transport, phase: .collect)
        return RaftNode(
            valid: configuration, environment: environment, transport: transport,
            fileSystem: fileSystem, loop: loop, ownsLoop: true, slot: slot, observe: observe)
    }

    /// Creates this host's node of a group whose state machine needs no environment.
    ///
    /// See ``makeNode(group:_:environment:fileSystem:observe:)`` for details.
    /// - Parameters:
    ///   - group: The id of the group.
    ///   - configuration: The node's id, initial members and options. Addresses are host ids.
    ///   - fileSystem: A data directory for this node alone.
    ///   - observe: Called on the node's event loop with events to log.
    /// - Throws: `.invalidConfiguration`.
    public func makeNode<Machine: StateMachine & ~Copyable>(
        group: GroupID, _ configuration: NodeConfiguration, fileSystem: any FileSystem,
        observe: @escaping @Sendable (NodeEvent) -> Void = { _ in }
    ) throws(RaftError) -> RaftNode<Machine> where Machine.Environment == Void {
        try makeNode(
            group: group, configuration, environment: (), fileSystem: fileSystem, observe: observe)
    }

    /// Sends an application packet to another host, on the bulk channel.
    ///
    /// Delivery is best effort: a packet may be lost, duplicated or reordered. A packet to this host
    /// itself is lost.
    /// - Parameters:
    ///   - packet: At most ``maximumPacketBytes`` bytes.
    ///   - host: The id of the receiving host.
    /// - Returns: `false` if the packet is too large and was not sent.
    @discardableResult
    public func send(packet: [UInt8], to host: MemberID) -> Bool {
        Self.send(packet: packet, to: host, over: base)
    }

    package static func send(packet: [UInt8], to host: MemberID, over base: any Transport) -> Bool {
        guard packet.count <= Self.maximumPacketBytes else { return false }
        base.send([Frame(peer: host, channel: .bulk, bytes: HostEnvelope.encode(packet: packet))])
        return true
    }

    /// Sets the handler for application packets from other hosts. Without a handler, packets are dropped.
    /// - Parameter handler: Called on the transport's delivery thread. It must not block, because
    ///   that thread delivers the heartbeats of all groups.
    public func setPacketHandler(_ handler: PacketHandler?) { router.setPacketHandler(handler) }

    /// Validates a node's configuration, and adjusts it for a group that shares its host with many others.
    package static func adapt(
        _ configuration: NodeConfiguration, to group: GroupID
    ) throws(RaftError) -> NodeConfiguration {
        let invalid = configuration.initialMembers.first { GroupRoutes.host(at: $0.address) == nil }
        if let problem = configuration.problem ?? invalid.map(GroupRoutes.invalidAddress) {
            throw RaftError(.invalidConfiguration, problem)
        }
        var hosted = configuration
        hosted.options.group = group
        hosted.options.core.alignsHeartbeats = true
        hosted.firstSegmentBytes = 512 << 10
        hosted.segmentBytes = min(configuration.segmentBytes, 8 << 20)
        return hosted
    }

    /// Returns the threads and the send queue that the host's groups share, and creates them on the first call.
    private func startThreads() throws(RaftError) -> (HostThreads, HostOutbox) {
        try state.withLock { state throws(RaftError) in
            switch state {
            case .running(let threads, let outbox): return (threads, outbox)
            case .stopped:
                throw RaftError(.invalidConfiguration, "the host has stopped; create a new host")
            case .empty:
                let threads = HostThreads(loopThreads: loopThreads)
                let outbox = HostOutbox(base: base, loops: threads.loops)
                state = .running(threads, outbox)
                return (threads, outbox)
            }
        }
    }
}
