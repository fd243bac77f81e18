// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.largeStack, .timeLimit(.minutes(1))) struct EncodingFailureTests {
    struct Nest: Codable {
        var inner: [Nest]
        init(_ inner: [Nest]) { self.inner = inner }
        init(from decoder: any Decoder) throws { inner = try [Nest](from: decoder) }
        func encode(to encoder: any Encoder) throws { try inner.encode(to: encoder) }
    }

    struct Wrapper: StateMachine, Codable {
        var count = 0
        init(_: Void) {}
        mutating func apply(_ command: Nest, _: ApplyContext) -> Nest {
            count += 1
            return Nest([command])
        }
    }

    /// The view of a client that encodes nested arrays by itself.
    struct RawWrapper: StateMachine, Codable {
        init(_: Void) {}
        func apply(_ depth: Int, _: ApplyContext) -> Nest { Nest([]) }
        static func write(command depth: Int, to writer: inout ByteWriter) {
            writer.write(raw: [UInt8](repeating: 0x81, count: depth - 1) + [0x80])
        }
    }

    enum Fragile: Int, Codable {
        case sound, unwritable, unreadable

        func encode(to encoder: any Encoder) throws {
            if self == .unwritable { throw CancellationError() }
            try (self == .sound ? 0 : 99).encode(to: encoder)
        }
    }

    struct Holder: StateMachine, Codable {
        var value = Fragile.sound
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Fragile {
            value = Fragile(rawValue: command) ?? .sound
            return value
        }
    }

    @Test func `a service refuses a command that is too deep, and only that one`() async throws {
        let group = try await ServiceGroup<Wrapper>(members: 1)
        let service = try ClientService(group.nodes[0], listen: "127.0.0.1:0", secret: nil)
        async let served: Void = service.run()
        var options = RaftClientOptions()
        (options.timeout, options.responseTimeout) = (.seconds(100), .seconds(100))
        let client = try RaftClient<RawWrapper>([service.address], options: options)
        let results = await client.propose(batch: [256, 257, 512, 20_000])
        _ = try results[0].get()
        for result in results.dropFirst() {
            let error = #expect(throws: RaftClientError.self) { try result.get() }
            #expect(error?.outcome == .notExecuted && error?.message.contains("nested") == true)
        }
        #expect(try await group.nodes[0].read { $0.count } == 1)
        try await group.stopAll()
        try await served
    }

    @Test func `a log with a command whose output is too deep opens and applies`() async throws {
        let group = try await ServiceGroup<Wrapper>(members: 1)
        var batch = ProposalBatch()
        batch.append(as: CommandToken([1])) { RawWrapper.write(command: 512, to: &$0) }
        await withCheckedContinuation { done in group.nodes[0].submit(batch) { _ in done.resume() }
        }
        try await group.stopAll()
        try await group.startAll()
        #expect(try await group.nodes[0].read { $0.count } == 1)
        try await group.stopAll()
    }

    @Test(arguments: [Fragile.unwritable, .unreadable])
    func `every caller learns that a command with a lost output was executed`(value: Fragile)
        async throws
    {
        let group = try await ServiceGroup<Holder>(members: 1)
        let node = group.nodes[0]
        let commands = try await node.appliedCommands()
        let applied = try await node.propose(value.rawValue, as: CommandToken([1]))
        #expect(applied.output == value)
        await #expect(throws: ProposalError.executed(at: applied.index)) {
            try await node.propose(value.rawValue, as: CommandToken([1]))
        }
        #expect(await commands.failure?.availableAfter.index == applied.index)

        let query = RaftQuery("value") { (holder: Holder) in holder.value }
        let service = try ClientService(node, listen: "127.0.0.1:0", secret: nil, queries: [query])
        async let served: Void = service.run()
        let client = try RaftClient<Holder>([service.address])
        let error = await #expect(throws: RaftClientError.self) {
            try await client.propose(value.rawValue)
        }
        #expect(
            error?.code == .outputLost && error?.outcome != .notExecuted
                && error?.outcome != .unknown)
        await #expect(throws: RaftClientError.self) { try await client.query(query) }
        #expect(try await client.propose(0).output == .sound)
        try await group.stopAll()
        try await served
    }

    @Test(arguments: [Fragile.unwritable, .unreadable])
    func `a state that does not round-trip fails its snapshot and says why`(value: Fragile)
        async throws
    {
        let events = Locked<[String]>([])
        let group = try await ServiceGroup<Holder>(
            members: 1, observe: { event in events.withLock { $0.append(event.description) } })
        _ = try await group.nodes[0].propose(value.rawValue)
        await #expect(throws: BackupError.snapshotFailed) { try await group.nodes[0].snapshot() }
        let event = events.withLock { $0.first { $0.contains("the state cannot be encoded") } }
        #expect(event?.contains("disk") == false)
        try await group.stopAll()
        try await group.startAll()
        #expect(try await group.nodes[0].read { $0.value } == value)
        _ = try await group.nodes[0].propose(0)
        try await group.nodes[0].snapshot()
        try await group.stopAll()
    }
}
