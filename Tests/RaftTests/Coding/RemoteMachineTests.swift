// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import Testing

/// Describes ``Counter``, whose `Int64` commands and outputs use the `WireCodable` encoding.
private enum CounterAPI: RemoteMachine {
    typealias Command = Int64
    typealias Output = Int64
    static let total = query("total", answer: Int64.self)
    static let exceeds = query("exceeds", argument: Int64.self, answer: Bool.self)
}

@Suite(.timeLimit(.minutes(1))) struct `A client that knows only a description of the state machine`
{
    @Test func `proposes commands and runs the declared queries`() async throws {
        let group = try TestGroup(members: 1)
        let running = try await group.start(group.peers[0])
        let total = RaftQuery(implementing: CounterAPI.total) { (counter: Counter) in counter.total
        }
        let exceeds = RaftQuery(implementing: CounterAPI.exceeds) {
            (counter: Counter, limit: Int64) in
            counter.total > limit
        }
        let service = try ClientService(
            running.node, listen: "127.0.0.1:0", secret: nil, queries: [total, exceeds])
        async let served: Void = service.run()
        var options = RaftClientOptions()
        options.timeout = .seconds(60)
        let client = try RaftClient<CounterAPI>([service.address], options: options)
        #expect(try await client.propose(14).output == 14)
        #expect(try await client.query(CounterAPI.total) == 14)
        #expect(try await client.query(CounterAPI.exceeds, 13))
        try await running.stop()
        try await served
    }

    @Test func `encodes commands and outputs as a durable state machine does`() {
        typealias Server = Durable<FileRows>
        func encode<Machine: StateMachine>(
            _: Machine.Type, _ command: Machine.Command, _ output: Machine.Output
        ) -> [UInt8] {
            var writer = ByteWriter()
            Machine.write(command: command, to: &writer)
            Machine.write(output: output, to: &writer)
            return writer.bytes
        }
        let remote = RemoteDurableMachine<Server.Command, Server.Output>.self
        #expect(encode(remote, 7, 9) == encode(Server.self, 7, 9))
        // `Int64` is also `WireCodable`, which a durable state machine ignores.
        #expect(encode(RemoteDurableMachine<Int64, Int64>.self, 7, 9) == encode(Server.self, 7, 9))
    }
}
