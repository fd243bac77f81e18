// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVServer
@testable import Raft

@Suite struct `A few writes that come while many are under way` {
    private let harness = GatewayHarness()

    init() { harness.isPatient = true }

    /// A turn in which so many clients send one command each.
    @discardableResult
    private func turn(with count: Int, _ line: String = "INCR n") -> [GatewayHarness.Client] {
        let clients = (0..<count).map { _ in harness.connect() }
        for client in clients { client.ask(line) }
        harness.turn()
        return clients
    }

    private var batches: [Int] { harness.writes.map(\.batch.count) }

    @Test func `wait until they are as many`() {
        turn(with: 10)
        turn(with: 4)
        turn(with: 5)
        #expect(batches == [10])
        turn(with: 1)
        #expect(batches == [10, 10])
        #expect(harness.gateway.nextDeadline == nil)
    }

    @Test func `go when the others are done`() {
        turn(with: 10)
        let late = turn(with: 1)[0]
        harness.commit()
        harness.turn()
        #expect(batches == [1])
        harness.run()
        #expect(late.answer == ":11")
    }

    @Test func `go when the others have failed`() {
        turn(with: 10)
        turn(with: 1)
        harness.gateway.finishWrites(
            harness.writes.removeFirst().number,
            (0..<10).map { ProposalResult(ordinal: $0, result: .failure(.outcomeUnknown)) })
        harness.turn()
        #expect(batches == [1])
    }

    @Test func `wait for two milliseconds at most, from the first of them on`() {
        turn(with: 10)
        turn(with: 1)
        harness.advance(milliseconds: 1)
        turn(with: 1)
        #expect(batches == [10])
        #expect(harness.gateway.nextDeadline == MonotonicTime(nanoseconds: 2_000_000))
        harness.advance(milliseconds: 1)
        harness.turn()
        #expect(batches == [10, 2])
    }

    @Test func `do not wait where eight clients are all that there are`() {
        turn(with: 7)
        turn(with: 1)
        #expect(batches == [7, 1])
    }

    @Test func `do not wait once they are worth an entry, by number or by length`() {
        turn(with: 100)
        turn(with: 32)
        turn(with: 1, "SET long " + String(repeating: "x", count: 16 << 10))
        #expect(batches == [100, 32, 1])
    }

    @Test func `are not overtaken by a read of their connection`() {
        turn(with: 10)
        let client = turn(with: 1, "SET mine new")[0]
        client.ask("GET mine")
        harness.turn()
        #expect(harness.reads.isEmpty)
        harness.run()
        #expect(client.answer == "+OK|$3|new")
    }
}
