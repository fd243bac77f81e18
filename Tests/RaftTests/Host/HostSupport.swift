// SPDX-License-Identifier: Apache-2.0

import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import Raft

/// Counts the bytes of its commands, and shows each command to its environment first.
struct ByteCounter: StateMachine {
    typealias Hook = @Sendable (String) -> Void

    let hook: Hook
    var total: Int64 = 0

    init(_ hook: @escaping Hook) { self.hook = hook }

    init(restoring reader: inout ByteReader, _ hook: @escaping Hook) throws(DecodingFailure) {
        self.hook = hook
        total = try reader.read()
    }

    mutating func apply(_ command: String, _: ApplyContext) -> Int64 {
        hook(command)
        total += Int64(command.utf8.count)
        return total
    }

    static func write(_ capture: ByteCounter, to writer: inout ByteWriter) {
        writer.write(capture.total)
    }
}

/// Records the frames that it sends, and passes them on if it has a base transport.
final class RecordingTransport: Transport {
    private let base: (any Transport)?
    private let sent = Locked<[Frame]>([])
    let refusals = Locked<[String]>([])

    init(_ base: (any Transport)? = nil) { self.base = base }

    /// Returns the frames sent since the last call.
    func takeSent() -> [Frame] {
        sent.withLock { sent in
            defer { sent = [] }
            return sent
        }
    }

    /// Waits for `count` more heartbeats of hosted groups.
    /// - Returns: The groups of the heartbeats in each frame that had any.
    func heartbeats(_ count: Int, of group: GroupID? = nil) async throws -> [[GroupID]] {
        var frames: [[GroupID]] = []
        _ = takeSent()
        try await waitUntil {
            for frame in takeSent() {
                guard case .records(let records) = try HostEnvelope(frame) else { continue }
                let groups = records.filter {
                    $0.frame?.head[1] == WireMessage.Kind.heartbeat.rawValue
                        && $0.group == group ?? $0.group
                }.map(\.group)
                if !groups.isEmpty { frames.append(groups) }
            }
            return frames.joined().count >= count
        }
        return frames
    }

    func start(
        as introduction: Introduction, peers: [Peer],
        deliver: @escaping @Sendable ([TransportEvent]) -> Void
    ) throws(RaftError) {
        try base?.start(as: introduction, peers: peers, deliver: deliver)
    }

    func connect(to peers: [Peer]) { base?.connect(to: peers) }

    func introduce(as introduction: Introduction) { base?.introduce(as: introduction) }

    func send(_ frames: [Frame]) {
        sent.withLock { $0 += frames }
        base?.send(frames)
    }

    func refuse(_ frame: Frame, because reason: String) { refusals.withLock { $0.append(reason) } }

    func stop() { base?.stop() }
}

/// Returns peers with the ids 1, 2, … and the given addresses.
func numbered(_ addresses: [String]) -> [Peer] {
    NodeConfiguration(member: 1, of: addresses).initialMembers
}

/// Hosts with the ids 1, 2, … in one process, each with two loop threads.
final class TestHosts {
    typealias Node = RaftNode<ByteCounter>

    let network = InMemoryNetwork()
    let directory: TemporaryDirectory
    let peers: [Peer]
    private(set) var transports: [RecordingTransport] = []
    private(set) var hosts: [RaftHost] = []
    private var running: [(node: Node, task: Task<Void, any Error>)] = []

    /// Starts the hosts on an in-memory network, or on loopback TCP.
    init(_ count: Int, tcp: Bool = false) throws {
        directory = try TemporaryDirectory()
        var addresses: [String] = []
        for own in numbered((0..<count).map { _ in "127.0.0.1:0" }) {
            let socket = tcp ? try TCPTransport(listen: own.address) : nil
            let transport = RecordingTransport(socket ?? network.makeTransport())
            let host = try RaftHost(transport: transport, threads: 2)
            try host.start(as: own.id, peers: [own])
            addresses.append(socket?.boundAddress?.description ?? "")
            transports.append(transport)
            hosts.append(host)
        }
        peers = numbered(addresses)
        for host in hosts { host.connect(to: peers) }
    }

    func files(_ name: String) -> POSIXFileSystem {
        POSIXFileSystem(directory: "\(directory.path)/\(name)")
    }

    /// Runs a node on the host at a position in `hosts`.
    @discardableResult
    func run(
        _ group: UInt64, on host: Int, _ configuration: NodeConfiguration,
        in fileSystem: any FileSystem, hook: @escaping ByteCounter.Hook = { _ in }
    ) throws -> Node {
        var configuration = configuration
        configuration.options.core.setElectionTimeout(.milliseconds(150))
        let node: Node = try hosts[host].makeNode(
            group: GroupID(group), configuration, environment: hook, fileSystem: fileSystem)
        running.append((node, Task { try await node.run() }))
        return node
    }

    /// Bootstraps a group with a member on every host. Member ids differ from host ids.
    /// - Returns: The nodes in the order of their hosts.
    func bootstrap(_ group: UInt64, hook: @escaping ByteCounter.Hook = { _ in }) throws -> [Node] {
        let addresses = peers.reversed().map { "\($0.id)" }
        return try hosts.indices.map { host in
            try run(
                group, on: host, NodeConfiguration(member: hosts.count - host, of: addresses),
                in: files("\(group)-\(host)"), hook: hook)
        }
    }

    /// Stops a node and waits until its `run()` has returned.
    func stop(_ node: Node) async {
        node.stop()
        _ = await running.first { $0.node === node }?.task.result
    }

    /// Stops all nodes, and then the hosts.
    func stop() async {
        for (node, _) in running { node.stop() }
        for (_, task) in running { _ = await task.result }
        for host in hosts { host.stop() }
    }
}

extension RaftNode<ByteCounter> {
    /// Proposes a command once the node is ready, and returns the new total.
    @discardableResult
    func add(_ command: String) async throws -> Int64 {
        try await ready()
        return try await propose(command).output
    }

    /// Makes this member the leader.
    func lead() async throws {
        try await ready()
        try await waitUntil {
            _ = try? await transferLeadership(to: member)
            return await status().role == .leader
        }
    }

    /// Repeats `body` until it completes while this member leads. A busy machine can cause elections.
    func lead(during body: @escaping @Sendable () async throws -> Void) async throws {
        try await waitUntil {
            try await lead()
            return try await withThrowingTaskGroup(of: Bool.self) { group in
                group.addTask {
                    try await body()
                    return true
                }
                group.addTask {
                    for await state in self.roles where state.role != .leader { break }
                    return false
                }
                defer { group.cancelAll() }
                return try await group.next() == true
            }
        }
    }
}
