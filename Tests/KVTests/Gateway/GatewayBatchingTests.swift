// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVControl
@testable import KVGateway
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
        harness.fail(ProposalError.outcomeUnknown)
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

@Suite struct `Clients that write again as soon as they are answered` {
    private let harness = GatewayHarness()

    init() { harness.isPatient = true }

    /// So many clients that have done so often enough to be expected, and were just answered.
    private func writers(_ count: Int) -> [GatewayHarness.Client] {
        let clients = (0..<count).map { _ in harness.connect() }
        for _ in 0..<4 {
            write(clients)
            harness.run()
        }
        return clients
    }

    private func write(_ clients: some Sequence<GatewayHarness.Client>) {
        for client in clients { client.ask("INCR n") }
        harness.turn()
    }

    private var batches: [Int] { harness.writes.map(\.batch.count) }

    @Test func `share one entry, though they come back one after the other`() {
        let clients = writers(20)
        for client in clients.dropLast() { write([client]) }
        #expect(batches == [])
        write(clients.suffix(1))
        #expect(batches == [20])
    }

    @Test func `that have drifted apart come together again`() {
        let clients = writers(20)
        harness.isPatient = false
        write(clients.prefix(10))
        write(clients.suffix(10))
        harness.isPatient = true
        harness.commit()
        write(clients.prefix(10))
        harness.commit()
        harness.turn()
        #expect(batches == [])
        write(clients.suffix(10))
        #expect(batches == [20])
    }

    @Test func `wait a tenth of a millisecond for one that is slower, and only once`() {
        let clients = writers(20)
        write(clients.dropLast())
        #expect(harness.gateway.nextDeadline == MonotonicTime(nanoseconds: 100_000))
        harness.advance(milliseconds: 1)
        harness.turn()
        #expect(batches == [19])
        harness.commit()
        write(clients.dropLast())
        #expect(batches == [19])
    }

    @Test func `do not wait for fewer than they are that are under way`() {
        let clients = writers(20)
        harness.isPatient = false
        write(clients.prefix(9))
        harness.isPatient = true
        write(clients.suffix(11))
        #expect(batches == [9, 11])
    }

    @Test func `do not keep somebody else waiting`() {
        write(writers(20).prefix(3) + [harness.connect()])
        #expect(batches == [4])
    }

    @Test func `do not wait for each other if they are eight`() {
        write(writers(8).prefix(1))
        #expect(batches == [1])
    }

    @Test func `do not wait once they are sixty-four`() {
        let clients = writers(100)
        write(clients.prefix(63))
        #expect(batches == [])
        write([clients[63]])
        #expect(batches == [64])
    }

    @Test func `do not wait after a pause`() {
        let clients = writers(20)
        harness.advance(milliseconds: 2)
        write(clients.prefix(1))
        #expect(batches == [1])
    }

    @Test func `do not wait after a read`() {
        let client = writers(20)[0]
        _ = client.call("GET n")
        write([client])
        #expect(batches == [1])
    }
}
