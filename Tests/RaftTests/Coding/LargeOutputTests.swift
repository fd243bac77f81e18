// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftTransport
import Testing

@Suite(.timeLimit(.minutes(2))) struct LargeOutputTests {
    private struct Filler: StateMachine, Codable {
        init(_: Void) {}
        mutating func apply(_ count: Int, _: ApplyContext) -> [UInt8] {
            Array(repeating: 1, count: count)
        }
    }

    @Test(.slow) func `a remote client gets the large outputs of all its concurrent commands`()
        async throws
    {
        let group = try await ServiceGroup<Filler>(members: 1)
        let service = try ClientService(group.nodes[0], listen: "127.0.0.1:0", secret: nil)
        async let served: Void = service.run()
        var options = RaftClientOptions()
        (options.timeout, options.responseTimeout) = (.seconds(100), .seconds(100))
        let client = try RaftClient<Filler>([service.address], options: options)
        try await withThrowingDiscardingTaskGroup { tasks in
            for _ in 0..<100 {
                tasks.addTask {
                    let count = try await client.propose(1 << 20).output.count
                    #expect(count == 1 << 20 && service.metrics.unsentBytes < 32 << 20)
                }
            }
        }
        try await group.stopAll()
        try await served
    }
}
