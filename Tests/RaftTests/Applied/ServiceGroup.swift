// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport

/// Members of any state machine in one process, which a test stops and restarts one by one.
final class ServiceGroup<Machine: StateMachine> where Machine.Environment == Void {
    let network = InMemoryNetwork()
    private(set) var nodes: [RaftNode<Machine>] = []
    /// Adjusts the configuration of the members that start from now on.
    var configure: (inout NodeConfiguration) -> Void
    private let directory: TemporaryDirectory
    private let peers: [Peer]
    private let service: @Sendable (RaftNode<Machine>) async -> Void
    private let observe: @Sendable (NodeEvent) -> Void
    private var tasks: [Task<Void, any Error>] = []

    /// Starts the members. `service` runs beside each of them and must end when the member stops.
    init(
        members: UInt64, configure: @escaping (inout NodeConfiguration) -> Void = { _ in },
        service: @escaping @Sendable (RaftNode<Machine>) async -> Void = { _ in },
        observe: @escaping @Sendable (NodeEvent) -> Void = { _ in }
    ) async throws {
        self.configure = configure
        self.observe = observe
        self.service = service
        directory = try TemporaryDirectory()
        peers = (1...members).compactMap(MemberID.init).map { Peer(id: $0, address: "m\($0)") }
        try await startAll()
    }

    func startAll() async throws {
        let started = try peers.map(launch)
        (nodes, tasks) = (started.map(\.node), started.map(\.task))
        for node in nodes { try await node.ready() }
    }

    func start(_ number: Int) async throws {
        (nodes[number], tasks[number]) = try launch(peers[number])
        try await nodes[number].ready()
    }

    /// Stops a member and waits for it and its service.
    func stop(_ number: Int) async throws {
        nodes[number].stop()
        try await tasks[number].value
    }

    func stopAll() async throws {
        for node in nodes { node.stop() }
        for task in tasks { try await task.value }
    }

    private func launch(
        _ peer: Peer
    ) throws -> (node: RaftNode<Machine>, task: Task<Void, any Error>) {
        var configuration = NodeConfiguration(member: peer.id, initialMembers: peers)
        configuration.segmentBytes = 256 << 10
        configuration.options.core.setElectionTimeout(.milliseconds(150))
        configure(&configuration)
        let node = try RaftNode<Machine>(
            configuration, transport: network.makeTransport(),
            fileSystem: POSIXFileSystem(directory: "\(directory.path)/\(peer.id)"), observe: observe
        )
        let task = Task { [directory, service] in
            defer { withExtendedLifetime(directory) {} }
            async let served: Void = service(node)
            try await node.run()
            await served
        }
        return (node, task)
    }
}

extension RaftNode {
    /// Proposes a command with a token until it succeeds, so that it is executed exactly once.
    @discardableResult
    func proposeOnce(
        _ command: Machine.Command, token: UInt8
    ) async throws -> Applied<Machine.Output> {
        while true {
            try Task.checkCancellation()
            if let applied = try? await propose(command, as: CommandToken([token])) {
                return applied
            }
        }
    }
}

extension AppliedCommands {
    /// The first `count` commands, or fewer if the sequence finishes.
    func first(_ count: Int) async throws(AppliedCommandsError) -> [Element] {
        var (iterator, elements) = (makeAsyncIterator(), [Element]())
        while elements.count < count, let next = try await iterator.next() { elements.append(next) }
        return elements
    }

    /// The error with which the sequence starts, if any.
    var failure: AppliedCommandsError? {
        get async {
            do { _ = try await first(1) } catch { return error }
            return nil
        }
    }
}
