// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

/// Members that don't know each other yet, or no more.
@Suite(.serialized, .timeLimit(.minutes(1))) struct `A transport whose members change` {
    @Test func `takes in who is of the same cluster, and answers`() async throws {
        let ports = try freePorts(2)
        let (one, two) = (try TestMember(1, port: ports[0]), try TestMember(2, port: ports[1]))
        try one.start(peers: [1: ports[0]])
        try two.start(peers: [1: ports[0], 2: ports[1]])
        await one.probe.wait { $0.isConnected(to: 2) }
        one.transport.send([controlFrame(to: 2, [1])])
        await two.probe.wait { $0.payloads == [[1]] }
        await two.stop()
        await one.probe.wait { $0.disconnected.contains(member(2)) }
        await one.stop()
    }

    @Test func `refuses a member at another address until its move is logged`() async throws {
        let ports = try freePorts(3)
        let (one, two) = (try TestMember(1, port: ports[0]), try TestMember(2, port: ports[1]))
        try one.start(peers: [1: ports[0], 2: ports[2]])
        try two.start(peers: [1: ports[0], 2: ports[1]])
        await one.probe.wait { $0.refused.contains { $0.reason.contains("wrong address") } }
        #expect(!one.probe.delivered.isConnected(to: 2))
        one.transport.connect(to: [
            Peer(id: member(1), address: "127.0.0.1:\(ports[0])"),
            Peer(id: member(2), address: "127.0.0.1:\(ports[1])"),
        ])
        await two.probe.wait { $0.isConnected(to: 1) }
        for member in [one, two] { await member.stop() }
    }

    @Test func `accepts a member that it reaches, although that has missed its own move`()
        async throws
    {
        let ports = try freePorts(3)
        let (one, two) = (try TestMember(1, port: ports[0]), try TestMember(2, port: ports[1]))
        try one.start(peers: [1: ports[0], 2: ports[1]])
        try two.start(peers: [1: ports[0], 2: ports[2]])
        await two.probe.wait { $0.isConnected(to: 1) }
        for member in [one, two] { await member.stop() }
    }

    @Test func `reaches who is added, and still hears who was taken away`() async throws {
        let ports = try freePorts(3)
        let members = try (1...3).map { try TestMember($0, port: ports[Int($0) - 1]) }
        try members[0].start(peers: [1: ports[0], 2: ports[1]])
        for member in members.dropFirst() {
            try member.start(peers: [1: ports[0], 2: ports[1], 3: ports[2]])
        }
        await members[0].probe.wait { $0.isConnected(to: 2) }
        await members[1].probe.wait { $0.isConnected(to: 1) }
        members[0].transport.connect(
            to: [1, 3].map {
                Peer(id: member($0), address: "127.0.0.1:\(ports[Int($0) - 1])")
            })
        await members[0].probe.wait { $0.isConnected(to: 3) }
        members[1].transport.send([controlFrame(to: 1, [2])])
        await members[0].probe.wait { $0.payloads == [[2]] }
        members[0].transport.send([controlFrame(to: 2, [3])])
        await members[1].probe.wait { $0.payloads == [[3]] }
        for member in members { await member.stop() }
    }

    @Test(arguments: [nil, "a secret of enough bytes"])
    func `tells a stranger who is there what others are to know`(secret: String?) async throws {
        let secret = try secret.map { try ClusterSecret(Array($0.utf8)) }
        let port = try freePorts(1)[0]
        let loop = try EventLoop(name: "member")
        let transport = TCPTransport(
            loop: loop, listen: .loopback(port: port), secret: secret, contact: "client=here:1")
        loop.start()
        let probe = Probe()
        try transport.start(as: introduction(1), peers: []) { probe.deliver($0) }
        func inquire(about subject: MemberID? = nil, secret: ClusterSecret?) async throws
            -> (member: Introduction, contact: String)
        {
            try await onThread {
                try TCPInquiry.member(
                    at: "127.0.0.1:\(port)", about: subject, secret: secret,
                    timeoutMilliseconds: 30_000)
            }
        }
        let told = try await inquire(secret: secret)
        #expect(told.member == introduction(1))
        #expect(told.contact == "client=here:1")
        let unheard = try await inquire(about: member(2), secret: secret).contact
        #expect(unheard.isEmpty)
        let other = try ClusterSecret(Array("another one, long enough".utf8))
        await #expect(throws: RaftError.self) { try await inquire(secret: other).contact }
        transport.stop()
        loop.stop()
    }
}
