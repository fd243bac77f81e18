// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

/// What a program may do to a node by mistake, or at the worst moment.
@Suite(.serialized, .timeLimit(.minutes(1))) struct NodeMisuseTests {
    @Test func `what the machine can't read back is rejected, and stops nobody`() async throws {
        let nodes = try await TestGroup(members: 3).startAll()
        for (count, running) in zip(Int64(1)..., nodes) {
            var batch = ProposalBatch()
            batch.append(Int64(100))
            batch.append { $0.write(UInt8(1)) }
            let results = await withCheckedContinuation { done in
                running.node.submit(batch) { done.resume(returning: $0) }
            }
            #expect(results.count == 2)
            for result in results {
                #expect(throws: ProposalError.rejected(.malformed)) { try result.result.get() }
            }
            await #expect(throws: ProposalError.rejected(.malformed)) {
                try await running.node.propose(0, as: CommandToken([1]))
            }
            #expect(try await running.node.propose(1).output == count)
        }
        for running in nodes { try await running.stop() }
    }

    @Test func `a listener may leave while it is told something`() async {
        let news = NodeNews()
        let leaving = news.stream { _ -> Int? in nil }
        let task = Task { for await _ in leaving {} }
        let staying = news.stream { _ in
            task.cancel()
            return news.end == nil
        }
        news.tell(.ready)
        #expect(await staying.first { _ in true } == true)
        await task.value
    }

    @Test func `what is cancelled before there is a leader leaves room for others`() {
        var early = EarlyRequests<Int>()
        let calls = (0..<3).map { _ in PendingCall() }
        func keep(_ number: Int) -> Bool {
            early.keep(number, of: calls[number], until: nil, byteCount: 5, limit: 10)
        }
        #expect(keep(0) && keep(1) && !keep(2))
        early.withdraw(calls[0])
        #expect(keep(2))
        #expect(early.takeAll() == [1, 2])
    }

    @Test func `a bound that lets nothing through is refused`() throws {
        var configuration = NodeConfiguration(member: try #require(MemberID(1)), initialMembers: [])
        configuration.options.entryBytes = 0
        #expect(configuration.problem == "entryBytes must be at least 1, not 0")
    }
}
