// SPDX-License-Identifier: Apache-2.0

import RaftTransport
import Testing

@testable import Raft

@Suite(.timeLimit(.minutes(2))) struct CommandPacingTests {
    /// Returns as many bytes as the command says.
    private struct Filler: StateMachine, Codable {
        init(_: Void) {}
        mutating func apply(_ count: Int, _: ApplyContext) -> [UInt8] {
            Array(repeating: 1, count: count)
        }
    }

    @Test func `commands wait while their client does not read`() {
        var pair = EnginePair()
        _ = pair.propose([1])
        pair.service.unsent(2 << 20, on: 1, at: pair.now)
        _ = pair.propose([2, 3])
        #expect(pair.work.count == 1 && pair.service.deadline == nil)
        pair.service.unsent(0, on: 1, at: pair.now)
        #expect(pair.service.deadline == pair.now)
        pair.exchange()
        #expect(pair.work.map(\.batch.count) == [1, 2])
    }

    @Test func `few commands run at once after a large output, and more after small ones`() {
        var pair = EnginePair()
        _ = pair.propose([1])
        let large = Applied(output: [UInt8](repeating: 1, count: 1 << 20), index: LogIndex(1))
        pair.service.finish(
            pair.work[0].tickets, [ProposalResult(ordinal: 0, result: .success(large))],
            of: Filler.self)
        _ = pair.propose(Array(1...100))
        pair.answer(.success(Applied(output: 1, index: LogIndex(2))))
        #expect(pair.work.map(\.batch.count) == [1, 16, 84])
    }

    @Test
    func `a large backlog delays no other client, and closes its connection only if that stalls`()
        throws
    {
        var pair = EnginePair()
        _ = pair.authenticate(50)
        for megabytes in [200, 199] {
            pair.service.unsent(megabytes << 20, on: 50, at: pair.now)
            pair.now = try #require(pair.service.deadline)
        }
        _ = pair.propose([1])
        #expect(pair.closed == [] && pair.work.count == 1)
        pair.service.unsent(199 << 20, on: 50, at: pair.now)
        pair.exchange()
        #expect(pair.closed == [50])
    }
}
