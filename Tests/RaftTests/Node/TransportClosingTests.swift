// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.timeLimit(.minutes(1))) struct `A node whose transport is on the caller's event loop` {
    private func makeNode(_ transport: TCPTransport) throws -> RaftNode<Counter> {
        try RaftNode(
            NodeConfiguration(member: 1, of: ["127.0.0.1:0"]), transport: transport,
            fileSystem: InMemoryFileSystem())
    }

    @Test func `returns from run only when the busy loop has closed the port`() async throws {
        let (loop, busy, hasStopped) = (try RaftEventLoop(name: "shared"), Gate(), Gate())
        loop.start()
        defer {
            busy.open()
            loop.stop()
        }
        let transport = try TCPTransport(listen: "127.0.0.1:0", loop: loop)
        let node = try makeNode(transport)
        let canListenAgain = Task {
            try await node.run { _ in hasStopped.open() }
            let address = try #require(transport.boundAddress).description
            let next = try TCPTransport(listen: address, loop: loop)
            defer { next.stop() }
            try next.start(as: Introduction(cluster: nil, member: node.member), peers: []) { _ in }
        }
        try await node.ready()
        await withCheckedContinuation { (isBusy: CheckedContinuation<Void, Never>) in
            loop.perform {
                isBusy.resume()
                busy.wait()
            }
        }
        node.stop()
        try await waitUntil { hasStopped.isOpen }

        // The loop stays busy for the whole life of another node, which is enough for an early return to show.
        for other in try await TestGroup(members: 1).startAll() { try await other.stop() }
        busy.open()
        try await canListenAgain.value
    }

    @Test(arguments: [false, true])
    func `returns from run if the loop has ended or never ran`(hasRun: Bool) async throws {
        let loop = try RaftEventLoop(name: "shared")
        if hasRun { loop.start() }
        let node = try makeNode(try TCPTransport(listen: "127.0.0.1:0", loop: loop))
        let hasReturned = Gate()
        let running = Task {
            defer { hasReturned.open() }
            try await node.run()
        }
        try await node.ready()
        loop.stop()
        node.stop()
        try await waitUntil { hasReturned.isOpen }
        try await running.value
    }
}
