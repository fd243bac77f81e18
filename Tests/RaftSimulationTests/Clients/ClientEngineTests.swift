// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import Testing

@Suite struct `The logic of remote clients and their service` {
    private let applied = Result<Applied<Int>, ProposalError>.success(
        Applied(output: 1, index: LogIndex(9)))

    @Test func `concurrent calls reach the node as one batch`() {
        var pair = EnginePair()
        for _ in 0..<99 {
            pair.client.submit(
                RemoteCall([1], of: RemoteCounter.self, deadline: .zero + .seconds(1)))
        }
        _ = pair.propose([1])
        #expect(pair.work.map(\.batch.count) == [100])
    }

    @Test func `a batch larger than the session's window is sent in parts`() {
        var pair = EnginePair()
        let call = pair.propose(Array(repeating: 1, count: 1100))
        pair.answer(applied)
        pair.answer(applied)
        #expect(pair.work.map(\.batch.count) == [1024, 76])
        #expect(pair.client.takeFinished().map { $0 === call } == [true])
    }

    @Test func `a retry after a lost connection has the stamp of the first attempt`() {
        var pair = EnginePair()
        _ = pair.propose([1])
        pair.client.disconnected("reset", at: pair.now)
        pair.exchange()
        #expect(pair.work.count == 2)
        #expect(pair.work.first?.batch.commands == pair.work.last?.batch.commands)
    }

    @Test func `a call that ends early says whether its command was sent`() {
        var pair = EnginePair()
        let sent = pair.propose([1])
        let unsent = RemoteCall([1], of: RemoteCounter.self, deadline: pair.now + .seconds(1))
        pair.client.submit(unsent)
        pair.client.cancel(unsent)
        pair.now = pair.now + .seconds(1)
        pair.exchange()
        #expect(sent.error?.code == .timedOut && sent.error?.outcome == .unknown)
        #expect(unsent.error?.code == .cancelled && unsent.error?.outcome == .notExecuted)
        #expect(pair.work.map(\.batch.count) == [1])
    }

    @Test func `a command moves to a new session only if it cannot have been executed`() {
        var pair = EnginePair()
        let call = pair.propose([1])
        let first = call.items[0].stamp?.session
        pair.answer(.failure(.sessionEnded))
        #expect(call.error == nil && pair.work.count == 2 && call.items[0].stamp?.session != first)
        pair.answer(.failure(.outcomeUnknown))
        pair.answer(.failure(.sessionEnded))
        #expect(call.error?.code == .sessionEnded && call.error?.outcome == .unknown)
    }

    @Test func `the client follows a leader that was added later, and tries it only once`() throws {
        var pair = EnginePair()
        _ = pair.propose([1])
        pair.answer(applied)
        let added = Peer(id: try #require(MemberID(4)), address: "added")
        pair.status.configuration = Configuration(initialMembers: [added])
        (pair.status.term, pair.status.leader) = (Term(2), added.id)
        for _ in 0..<3 {
            _ = pair.propose([1])
            pair.answer(applied)
        }
        #expect(pair.dialed == ["seed", "added"])
    }

    @Test func `the client does not use its session in another cluster`() {
        var pair = EnginePair()
        let call = pair.propose([1])
        pair.status = EnginePair.status(cluster: 2)
        pair.client.disconnected("reset", at: pair.now)
        pair.exchange()
        #expect(call.error?.code == .incompatible && call.error?.outcome == .unknown)
        #expect(pair.work.count == 1)
    }

    @Test func `the client refuses calls beyond its limit`() {
        var options = RaftClientOptions()
        options.maximumPendingRequests = 2
        var pair = EnginePair(client: options)
        #expect(pair.propose([1, 1]).error == nil)
        #expect(pair.propose([1]).error?.code == .overloaded)
    }

    @Test(arguments: [[99], [3, 1], [UInt8](repeating: 2, count: 17 * 4000)] as [[UInt8]])
    func `a malformed or oversized frame closes only its connection`(records: [UInt8]) {
        var options = ClientServiceOptions()
        options.maximumFrameBytes = 64 << 10
        var pair = EnginePair(service: options)
        let call = pair.propose([1])
        var stream = pair.authenticate(50)
        stream.records.write(raw: records)
        pair.service.received(stream.takeOutput(), on: 50, at: pair.now)
        pair.answer(applied)
        #expect(pair.closed == [50])
        #expect(pair.client.takeFinished().count == 1 && call.error == nil)
    }

    @Test func `a frame cannot be replayed`() {
        var pair = EnginePair()
        var stream = pair.authenticate(50)
        write([1], to: &stream)
        let frame = stream.takeOutput()
        pair.service.received(frame + frame, on: 50, at: pair.now)
        pair.exchange()
        #expect(pair.closed == [50] && pair.work.map(\.batch.count) == [1])
    }

    @Test func `undecodable commands and those beyond the limit stay out of the batch`() {
        var pair = EnginePair()
        var stream = pair.authenticate(50)
        write([0xFF], to: &stream)
        for _ in 0...ClientWire.requestsInFlight { write([1], to: &stream) }
        pair.service.received(stream.takeOutput(), on: 50, at: pair.now)
        pair.exchange()
        #expect(pair.closed == [] && pair.work.map(\.batch.count) == [ClientWire.requestsInFlight])
    }

    @Test func `incomplete handshakes give way to new connections, and time out`() {
        var options = ClientServiceOptions()
        options.maximumConnections = 2
        var pair = EnginePair(service: options)
        _ = pair.authenticate(50)
        pair.service.connected(51, at: pair.now)
        pair.service.connected(52, at: pair.now)
        pair.now = pair.now + .seconds(5)
        pair.exchange()
        _ = pair.authenticate(53)
        pair.service.connected(54, at: pair.now)
        pair.exchange()
        #expect(pair.closed == [51, 52, 54])
    }

    @Test func `a member's client address has the same port offset as this member's`() throws {
        let own = Peer(id: try #require(MemberID(1)), address: "a:7501")
        let other = Peer(id: try #require(MemberID(2)), address: "[::1]:7502")
        #expect(ClientServiceOptions().address(of: other, own: own, port: 7601) == "[::1]:7602")
        #expect(ClientServiceOptions().address(of: other, own: own, port: 65_535) == nil)
    }

    private func write(_ command: [UInt8], to stream: inout SealedStream) {
        stream.records.write(ClientWire.Request.command.rawValue)
        stream.records.write(UInt64(1))
        SessionStamp(session: SessionID(1), sequence: 1, acknowledgedThrough: 0).write(
            to: &stream.records)
        stream.records.write(counted: command)
    }
}
