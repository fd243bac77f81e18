// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import Raft

/// One member's transport on a host of its own, with the test as the network.
private final class Endpoint {
    /// Member 1 is on host 3, and member 2 on host 1.
    static let members = numbered(["3", "1"])

    let base = RecordingTransport()
    let transport: GroupTransport
    private let router = HostRouter()
    private let pool = ThreadPool(name: "test", threads: 1)
    private let events = Locked<[String]>([])

    init(member: UInt64, group: UInt64 = 1, cluster: UInt64 = 1) throws {
        transport = GroupTransport(
            group: GroupID(group), outbox: HostOutbox(base: base, loops: pool))
        try router.add(transport, runningOn: pool)
        let own = Introduction(cluster: ClusterID(high: 0, low: cluster), member: try id(member))
        transport.start(as: own, peers: Self.members) { [events] batch in
            events.withLock { $0 += batch.map(describe) }
        }
    }

    deinit { pool.stop() }

    /// Sends a message to a member, and returns the envelope.
    func envelope(_ bytes: [UInt8] = [7], to member: UInt64) throws -> [UInt8] {
        transport.send([Frame(peer: try id(member), channel: .bulk, bytes: bytes)])
        return try #require(base.takeSent().first).bytes
    }

    /// Returns what the member is told about an event of the host's transport.
    func take(_ event: TransportEvent) -> [String] {
        _ = router.route([event], from: base)
        return events.withLock { events in
            defer { events = [] }
            return events
        }
    }

    func receive(_ envelope: [UInt8], fromHost host: UInt64) throws -> [String] {
        take(.received(Frame(peer: try id(host), channel: .bulk, bytes: envelope)))
    }
}

private func id(_ number: UInt64) throws -> MemberID { try #require(MemberID(number)) }

private func describe(_ event: TransportEvent) -> String {
    switch event {
    case .received(let frame): "\(frame.byteCount) bytes from \(frame.peer)"
    case .connected(let member, let channel): "\(member) connected \(channel)"
    case .disconnected(let member): "\(member) disconnected"
    case .refused(let member, _): "\(member?.rawValue ?? 0) refused"
    }
}

@Suite struct `The transport of a hosted group` {
    private let firstMessage = ["1 connected control", "1 connected bulk", "1 bytes from 1"]

    @Test func `writes envelope format 1`() throws {
        let expected: [[UInt8]] = [
            [0xE1, 0x80], [9, 0, 0, 0, 0, 0, 0, 0], [1, 0], [2, 0], [1], [0, 0, 0, 0, 0, 0, 0, 0],
            [5, 0, 0, 0, 0, 0, 0, 0], [1, 0, 0, 0], [7],
        ]
        let envelope = try Endpoint(member: 1, group: 9, cluster: 5).envelope(to: 2)
        #expect(envelope == Array(expected.joined()))
    }

    @Test func `reports a member as connected at its first message and after it restarts`() throws {
        let (one, two) = (try Endpoint(member: 1), try Endpoint(member: 2))
        let message = try one.envelope(to: 2)
        #expect(try two.receive(message, fromHost: 3) == firstMessage)
        #expect(try two.receive(message, fromHost: 3) == ["1 bytes from 1"])

        one.transport.stop()
        let farewell = try #require(one.base.takeSent().first)
        #expect(farewell.peer.rawValue == 1)
        #expect(try two.receive(farewell.bytes, fromHost: 3) == ["1 disconnected"])
        #expect(try two.receive(message, fromHost: 3) == firstMessage)
    }

    @Test func `reports a host's connection events for the members on that host`() throws {
        let two = try Endpoint(member: 2)
        #expect(two.take(.connected(try id(3), .bulk)) == ["1 connected bulk"])
        #expect(two.take(.disconnected(try id(3))) == ["1 disconnected"])
        #expect(two.take(.disconnected(try id(2))).isEmpty)
    }

    @Test func `drops messages for another group, member or cluster, or from the wrong host`()
        throws
    {
        let message = try Endpoint(member: 1).envelope(to: 2)
        #expect(try Endpoint(member: 2, group: 2).receive(message, fromHost: 3).isEmpty)
        #expect(try Endpoint(member: 4).receive(message, fromHost: 3).isEmpty)
        #expect(try Endpoint(member: 2, cluster: 2).receive(message, fromHost: 3) == ["1 refused"])
        let two = try Endpoint(member: 2)
        #expect(try two.receive(message, fromHost: 2) == ["1 refused"])
        #expect(try two.receive(message, fromHost: 2).isEmpty)
    }

    @Test func `combines control frames into one envelope for each host`() throws {
        let third = try Endpoint(member: 3)
        third.transport.send(
            try [1, 2, 1].map { Frame(peer: try id($0), channel: .control, bytes: [7]) })
        let sent = third.base.takeSent()
        try #require(sent.map(\.peer.rawValue) == [3, 1])
        #expect(sent[0].byteCount > sent[1].byteCount)
    }

    @Test func `answers a member that its configuration does not list yet`() throws {
        let two = try Endpoint(member: 2)
        _ = try two.receive(try Endpoint(member: 5).envelope(to: 2), fromHost: 8)
        two.transport.send([Frame(peer: try id(5), channel: .bulk, bytes: [1])])
        #expect(two.base.takeSent().map(\.peer.rawValue) == [8])
    }

    @Test func `refuses a malformed envelope without delivering any of it`() throws {
        let (one, two) = (try Endpoint(member: 1), try Endpoint(member: 2))
        let message = try one.envelope(to: 2)
        let malformed =
            (3..<message.count).map { message + message[2..<$0] } + [[0xE1], [0xE1, 0]]
        for bytes in malformed { #expect(try two.receive(bytes, fromHost: 3).isEmpty) }
        #expect(two.base.refusals.withLock { $0.count } == malformed.count)
    }

    @Test func `drops messages while 64 MiB wait for its node`() throws {
        let (one, two) = (try Endpoint(member: 1), try Endpoint(member: 2))
        let message = try one.envelope([UInt8](repeating: 0, count: 1 << 20), to: 2)
        for _ in 0..<64 { #expect(try !two.receive(message, fromHost: 3).isEmpty) }
        #expect(try two.receive(message, fromHost: 3).isEmpty)
        _ = two.transport.turn(now: 0)
        #expect(try two.receive(message, fromHost: 3) == ["1048576 bytes from 1"])
    }
}
