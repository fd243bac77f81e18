// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import Testing

@Suite(.timeLimit(.minutes(1))) struct ClientUpgradeTests {
    struct Old: StateMachine, Codable {
        enum Command: Codable { case add }
        init(_: Void) {}
        func apply(_: Command, _: ApplyContext) -> Int { 0 }
    }

    struct New: StateMachine, Codable {
        enum Command: Codable { case add, reset }
        static let machineVersions: ClosedRange<MachineVersion> = 1...2
        static func requiredVersion(of command: Command) -> MachineVersion {
            command == .reset ? 2 : 1
        }
        init(_: Void) {}
        func apply(_: Command, _: ApplyContext) -> Int { 0 }
    }

    @Test func `a new command is refused alone, with the reason, until all members are upgraded`()
        async throws
    {
        let (network, directory) = (InMemoryNetwork(), try TemporaryDirectory())
        /// Runs a member, and returns a client that knows no other.
        func start<Machine: StateMachine>(_ number: Int, _: Machine.Type) throws
            -> (client: RaftClient<New>, task: Task<Void, any Error>)
        where Machine.Environment == Void {
            var configuration = NodeConfiguration(member: number, of: ["a", "b"])
            configuration.segmentBytes = 256 << 10
            let node = try RaftNode<Machine>(
                configuration, transport: network.makeTransport(),
                fileSystem: POSIXFileSystem(directory: "\(directory.path)/\(number)"))
            let service = try ClientService(node, listen: "127.0.0.1:0", secret: nil)
            let task = Task {
                defer { withExtendedLifetime(directory) {} }
                async let served: Void = service.run()
                try await node.run()
                try await served
            }
            var options = RaftClientOptions()
            (options.timeout, options.responseTimeout) = (.seconds(60), .seconds(60))
            return (try RaftClient([service.address], options: options), task)
        }
        let (old, new) = (try start(1, Old.self), try start(2, New.self))
        for (client, refusal) in [
            (old.client, ClientRefusal.unsupportedRequest), (new.client, .versionNotActive),
        ] {
            let results = await client.propose(batch: [.add, .reset, .add])
            _ = try (results[0].get(), results[2].get())
            let error = #expect(throws: RaftClientError.self) { try results[1].get() }
            #expect(error?.refusal == refusal && error?.outcome == .notExecuted)
        }
        old.task.cancel()
        try await old.task.value
        let upgraded = try start(1, New.self)
        try await waitUntil { try await new.client.status().machineVersion == 2 }
        try await new.client.propose(.reset)
        for task in [new.task, upgraded.task] { task.cancel() }
        for task in [new.task, upgraded.task] { try await task.value }
    }
}
