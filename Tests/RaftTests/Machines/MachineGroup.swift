// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform

/// Real nodes of any state machine, with default timeouts.
final class MachineGroup<Machine: StateMachine>: @unchecked Sendable {
    let directory: TemporaryDirectory
    var configure: (inout NodeConfiguration) -> Void = { _ in }
    let events = Locked<[NodeEvent]>([])
    let network: InMemoryNetwork
    private let addresses: [String]
    private let environment: Machine.Environment
    private var lives: [Int: (node: RaftNode<Machine>, task: Task<Void, any Error>)] = [:]

    init(members: Int = 1, _ environment: Machine.Environment) throws {
        (directory, network) = (try TemporaryDirectory(), InMemoryNetwork())
        addresses = (1...members).map { "member-\($0)" }
        self.environment = environment
    }

    /// Creates a group that runs another program on the directories and the network of `other`.
    init<Other>(upgrading other: MachineGroup<Other>, _ environment: Machine.Environment) {
        (directory, addresses, network) = (other.directory, other.addresses, other.network)
        (configure, self.environment) = (other.configure, environment)
    }

    deinit { for life in lives.values { life.node.stop() } }

    func path(_ member: Int = 1) -> String { "\(directory.path)/\(member)" }

    func make(_ member: Int = 1, on files: (any FileSystem)? = nil) throws -> RaftNode<Machine> {
        var configuration = NodeConfiguration(member: member, of: addresses)
        configuration.segmentBytes = 64 << 10
        configure(&configuration)
        return try RaftNode(
            configuration, environment: environment, transport: network.makeTransport(),
            fileSystem: files ?? POSIXFileSystem(directory: path(member))
        ) { [events] event in
            events.withLock { $0.append(event) }
        }
    }

    @discardableResult
    func start(_ member: Int = 1, on files: (any FileSystem)? = nil) throws -> RaftNode<Machine> {
        let node = try make(member, on: files)
        lives[member] = (
            node,
            Task { [directory] in
                defer { withExtendedLifetime(directory) {} }
                try await node.run()
            }
        )
        return node
    }

    func startAll() async throws -> [RaftNode<Machine>] {
        let nodes = try addresses.indices.map { try start($0 + 1) }
        for node in nodes { try await node.ready() }
        return nodes
    }

    func stop(_ member: Int = 1) async throws {
        lives[member]?.node.stop()
        try await lives.removeValue(forKey: member)?.task.value
    }

    /// Runs a member until it serves a read or stops by itself, and returns the error that has stopped it, if any.
    func failureOfStart(_ member: Int = 1, on files: (any FileSystem)? = nil) async throws
        -> RaftError?
    {
        try? await start(member, on: files).read { _ in }
        return try await failureOfStop(member)
    }

    /// Waits until a member stops by itself, and returns its error.
    func awaitFailure(_ member: Int = 1) async throws -> RaftError? {
        guard let life = lives.removeValue(forKey: member) else { return nil }
        do {
            try await withTaskCancellationHandler {
                try await life.task.value
            } onCancel: {
                life.node.stop()
            }
        } catch let error as RaftError { return error }
        return nil
    }

    /// Stops a member, and returns the error with which it has ended, if any.
    func failureOfStop(_ member: Int = 1) async throws -> RaftError? {
        do { try await stop(member) } catch let error as RaftError { return error }
        return nil
    }
}

extension RaftNode {
    func awaitSnapshot() async throws {
        let index = await status().appliedIndex
        takeSnapshot()
        try await waitUntil { await status().snapshotIndex >= index }
    }
}
