// SPDX-License-Identifier: Apache-2.0

// Products only: this file stops compiling if a shared loop needs an internal module.
import Raft
import RaftTransport
import Testing

@Suite(.timeLimit(.minutes(1))) struct `A node on a shared event loop` {
    @Test func `commits an unvalidated batch and serves an inline read before returning`()
        async throws
    {
        let directory = try TemporaryDirectory()
        let loop = try RaftEventLoop(name: "shared")
        loop.start()
        defer { loop.stop() }
        let transport = try TCPTransport(listen: "127.0.0.1:0", loop: loop)
        let node = try RaftNode<Counter>(
            NodeConfiguration(member: 1, of: ["127.0.0.1:0"]), environment: (),
            transport: transport,
            fileSystem: POSIXFileSystem(directory: directory.path), loop: loop)
        let running = Task { try await node.run() }
        try await node.ready()
        let bound: TCPTransport.Address? = transport.boundAddress
        #expect(bound?.host == "127.0.0.1")
        let isConnected: Bool = await withCheckedContinuation { done in
            loop.perform { done.resume(returning: transport.hasConnection(from: node.member)) }
        }
        #expect(!isConnected)

        var batch = ProposalBatch()
        for amount in [3, 4] as [Int64] { batch.append(amount) }
        let outputs: [Int64?] = await withCheckedContinuation { done in
            node.submit(unvalidated: batch) { results in
                done.resume(returning: results.map { try? $0.result.get().output })
            }
        }
        #expect(outputs == [3, 7])

        let (steps, step) = AsyncStream<String>.makeStream()
        loop.perform {
            node.readInline(.stale) { counter, _ in
                step.yield("read \(counter.total)")
                return true
            } failure: {
                step.yield("\($0)")
            }
            step.yield("returned")
            step.finish()
        }
        #expect(await steps.reduce(into: [String]()) { $0.append($1) } == ["read 7", "returned"])

        node.stop()
        try await running.value
        withExtendedLifetime(directory) {}
    }
}

@Suite struct `A node's event` {
    @Test func `has a fixed message, and its values as named fields`() {
        let event = NodeEvent.snapshotTaken(through: LogIndex(7), 12)
        #expect(event.message == "saved a snapshot")
        #expect(event.fields.map { "\($0.name)=\($0.value)" } == ["index=7", "bytes=12"])
        #expect(event.fields.map(\.isNumber) == [true, true])
        #expect(NodeEvent.diskTrouble("5").fields.map(\.isNumber) == [false])
    }
}
