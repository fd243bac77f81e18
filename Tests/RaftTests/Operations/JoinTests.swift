// SPDX-License-Identifier: Apache-2.0

import Certificates
import Fuzzing
import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.serialized, .timeLimit(.minutes(1))) struct JoinTests {
    private let address = LoopbackCluster.freeAddress()

    @Test(.slow, arguments: Certificates.areAvailable ? [false, true] : [false])
    func `a process joins through a follower, votes, and restarts with the same call`(
        usesTLS: Bool
    ) async throws {
        var cluster = try LoopbackCluster()
        if usesTLS {
            _ = try Certificates(in: cluster.directory.path)
            cluster.tls = TLSOptions(
                certificateFile: cluster.path("server.crt"), keyFile: cluster.path("server.key"),
                authorityFile: cluster.path("ca.crt"))
        }
        let (nodes, addresses) = try await cluster.bootstrap("1", "2", "3")
        _ = try await nodes[0].node.propose(7)
        let follower = addresses[(await leader(of: nodes) + 1) % 3]
        for _ in 0..<2 {
            let transport = try cluster.transport(address)
            let configuration = try await transport.join(
                through: [follower], in: cluster.files("4"))
            #expect(configuration.member == MemberID(4))
            let fourth = try cluster.run(configuration, transport, in: "4")
            #expect(try await fourth.node.read { $0.total } == 7)
            try await waitUntil { await fourth.node.status().voters.count == 4 }
            try await cluster.stop(fourth, at: address)
        }
        #expect(try NodeConfiguration(restarting: cluster.files("4")).member == MemberID(4))
        for running in nodes { try await running.stop() }
    }

    @Test(.slow) func `a member that lost its disk is replaced by joining at its address`()
        async throws
    {
        let cluster = try LoopbackCluster()
        let (nodes, addresses) = try await cluster.bootstrap("1", "2", "3")
        try await cluster.stop(nodes[2], at: addresses[2])
        let transport = try cluster.transport(addresses[2])
        let configuration = try await transport.join(through: addresses, in: cluster.files("new"))
        let new = try cluster.run(configuration, transport, in: "new")
        try await waitUntil {
            await new.node.status().configuration?.members.map(\.id) == [
                nodes[0].node.member, nodes[1].node.member, configuration.member,
            ]
        }
        for running in [nodes[0], nodes[1], new] { try await running.stop() }
    }

    @Test func `a process can join as a learner`() async throws {
        let cluster = try LoopbackCluster()
        let (nodes, addresses) = try await cluster.bootstrap("1")
        let configuration = try await cluster.transport(address)
            .join(through: addresses, in: cluster.files("2"), isLearner: true)
        // This would fail for a member that is to become a voter.
        try await nodes[0].node.changeMembers(.promote(configuration.member))
        try await nodes[0].stop()
    }

    @Test(arguments: [
        "different cluster secret", "no cluster secret", "or none", "does not accept join requests",
    ])
    func `a refused process gets the reason and is not added`(reason: String) async throws {
        var cluster = try LoopbackCluster()
        var secret = cluster.secret
        switch reason {
        case "different cluster secret":
            secret = try ClusterSecret(Array("a mistyped cluster secret".utf8))
        case "no cluster secret": secret = nil
        case "or none": cluster.secret = nil
        default: cluster.acceptsJoinRequests = false
        }
        let (nodes, addresses) = try await cluster.bootstrap("1")
        let error = await #expect(throws: RaftError.self) {
            try await TCPTransport(listen: address, secret: secret)
                .join(through: addresses, in: cluster.files("2"))
        }
        #expect(error?.code == .invalidConfiguration)
        #expect(error?.message.contains(reason) == true, "\(String(describing: error))")
        #expect(await nodes[0].node.status().configuration?.members.count == 1)
        #expect(try StoredMember.read(from: cluster.files("2")) == nil)
        try await nodes[0].stop()
    }

    @Test func `joining times out if no member is running`() async throws {
        let cluster = try LoopbackCluster()
        let contact = LoopbackCluster.freeAddress()
        let error = await #expect(throws: RaftError.self) {
            try await cluster.transport(address)
                .join(through: [contact], in: cluster.files("2"), timeout: .zero)
        }
        #expect(error?.code == .transport && error?.message.contains(contact) == true)
    }

    @Test func `a directory of another cluster cannot join`() async throws {
        let cluster = try LoopbackCluster()
        try await cluster.bootstrap("other").nodes[0].stop()
        let (nodes, addresses) = try await cluster.bootstrap("1")
        // A contact that answers too slowly counts as absent, and the member may then restart.
        let error = await #expect(throws: RaftError.self) {
            for _ in 0..<50 {
                _ = try await cluster.transport(address).join(
                    through: addresses, in: cluster.files("other"))
            }
        }
        #expect(error?.code == .foreignCluster)
        try await nodes[0].stop()
    }

    @Test func `an invitation travels as text, and accepting it again keeps the data`() async throws
    {
        var cluster = try LoopbackCluster()
        cluster.secret = nil
        let (nodes, _) = try await cluster.bootstrap("1")
        _ = try await nodes[0].node.propose(7)
        let sent = try await nodes[0].node.addMember(at: address)
        let invitation = try #require(Invitation("\(sent)\n"))
        #expect(invitation == sent)
        #expect(Invitation("ff" + sent.description.dropFirst(2) + "00") == nil)
        var writer = ByteWriter()
        InvitationEcho.write(command: InvitationEcho.Command(invitation: sent), to: &writer)
        var reader = ByteReader(writer.bytes)
        #expect(try InvitationEcho.readCommand(from: &reader).invitation == sent)
        for _ in 0..<2 {
            let configuration = try NodeConfiguration(accepting: invitation, in: cluster.files("2"))
            let second = try cluster.run(configuration, cluster.transport(address), in: "2")
            #expect(try await second.node.read { $0.total } == 7)
            try await cluster.stop(second, at: address)
        }
        try await nodes[0].stop()
    }
}

/// A state machine whose commands make the library encode an invitation with `Codable`.
private struct InvitationEcho: StateMachine, Codable {
    struct Command: Codable { let invitation: Invitation }
    init(_: Void) {}
    mutating func apply(_ command: Command, _: ApplyContext) -> Int { 0 }
}
