// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform

/// Members with real directories that talk over loopback TCP, set up through public API only.
struct LoopbackCluster: Sendable {
    let directory: TemporaryDirectory
    var secret: ClusterSecret?
    var tls: TLSOptions?
    var acceptsJoinRequests = true

    init() throws {
        directory = try TemporaryDirectory()
        secret = try ClusterSecret(Array("the secret of this cluster".utf8))
    }

    /// Returns a free address below the ephemeral ports, which outgoing connections could take.
    static func freeAddress() -> String {
        while true {
            let address = SocketAddress.loopback(port: UInt16.random(in: 20_000..<32_000))
            if isFree(address) { return address.description }
        }
    }

    private static func isFree(_ address: SocketAddress) -> Bool {
        (try? TCP.reserve(address))?.close() != nil
    }

    func path(_ name: String) -> String { "\(directory.path)/\(name)" }

    func files(_ name: String) -> POSIXFileSystem { POSIXFileSystem(directory: path(name)) }

    func transport(_ address: String) throws -> TCPTransport {
        try TCPTransport(listen: address, secret: secret, tls: tls)
    }

    func run(
        _ configuration: NodeConfiguration, _ transport: TCPTransport, in name: String
    ) throws -> RunningNode {
        var configuration = configuration
        configuration.segmentBytes = min(configuration.segmentBytes, 256 << 10)
        configuration.acceptsJoinRequests = acceptsJoinRequests
        let node = try RaftNode<Counter>(
            configuration, transport: transport, fileSystem: files(name))
        let life = Task { [directory] in
            defer { withExtendedLifetime(directory) {} }
            try await node.run()
        }
        return RunningNode(node: node, life: life)
    }

    /// Starts a cluster with one initial member in each of the named directories.
    func bootstrap(_ names: String...) async throws -> (nodes: [RunningNode], addresses: [String]) {
        var addresses: [String] = []
        while addresses.count < names.count {
            let address = Self.freeAddress()
            if !addresses.contains(address) { addresses.append(address) }
        }
        let nodes = try names.indices.map {
            try run(
                NodeConfiguration(member: $0 + 1, of: addresses), transport(addresses[$0]),
                in: names[$0])
        }
        for running in nodes { try await running.node.ready() }
        return (nodes, addresses)
    }

    /// Stops a member and waits until its address is free again.
    func stop(_ running: RunningNode, at address: String) async throws {
        try await running.stop()
        let parsed = try SocketAddress(parsing: address)
        try await waitUntil { Self.isFree(parsed) }
    }
}
