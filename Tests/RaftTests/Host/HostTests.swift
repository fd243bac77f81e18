// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.timeLimit(.minutes(1))) struct `A host` {
    @Test(arguments: [false, true])
    func `replicates each group separately, also long entries`(tcp: Bool) async throws {
        let hosts = try TestHosts(3, tcp: tcp)
        let groups = try (1...3).map { try hosts.bootstrap($0) }
        let sizes = [1, 20, 300_000]
        for (nodes, size) in zip(groups, sizes) {
            try await nodes[0].add(String(repeating: "x", count: size))
        }
        for (nodes, size) in zip(groups, sizes) {
            for node in nodes { #expect(try await node.read { $0.total } == Int64(size)) }
        }
        await hosts.stop()
    }

    @Test func `applies and syncs 32 groups on a fixed number of threads`() async throws {
        let hosts = try TestHosts(1)
        let (applying, syncing) = (ThreadSet(), ThreadSet())
        let nodes = try (1...32).map { group in
            let files = GatedFileSystem(
                directory: "\(hosts.directory.path)/\(group)", onSync: { syncing.addCurrent() })
            files.locking.open()
            files.unlocking.open()
            return try hosts.run(
                UInt64(group), on: 0, NodeConfiguration(member: 1, of: ["1"]), in: files
            ) { _ in applying.addCurrent() }
        }
        for node in nodes { #expect(try await node.add("ab") == 2) }
        await hosts.stop()
        #expect((1...2).contains(applying.count))
        #expect((1...12).contains(syncing.count))
    }

    @Test func `sends the heartbeats of many groups in one frame`() async throws {
        let hosts = try TestHosts(2)
        let groups = try (1...12).map { try hosts.bootstrap($0) }
        // How many heartbeats meet in a frame depends on the load of the machine, so one sample can
        // have more frames. Without combining, every sample has 120.
        let (sender, fewestFrames) = (hosts.transports[0], Locked(Int.max))
        for _ in 0..<50 where fewestFrames.withLock({ $0 > 40 }) {
            for nodes in groups { try await nodes[0].lead() }
            try await groups[0][0].lead {
                let count = try await sender.heartbeats(120).count
                fewestFrames.withLock { $0 = min($0, count) }
            }
        }
        #expect(fewestFrames.withLock { $0 } <= 40)
        await hosts.stop()
    }

    @Test func `keeps a group's heartbeats and writes going while another group's apply blocks`()
        async throws
    {
        let hosts = try TestHosts(3)
        let (gate, blockedCount) = (Gate(), Locked(0))
        let blocked = try hosts.bootstrap(1) { _ in
            blockedCount.withLock { $0 += 1 }
            gate.wait()
        }
        let other = try hosts.bootstrap(2)
        try await blocked[0].lead()
        try await other[0].lead()
        let write = Task { try await blocked[0].add("block") }
        try await waitUntil { blockedCount.withLock { $0 > 0 } }

        // Twelve rounds of heartbeats outlast the longest election timeout.
        let sender = hosts.transports[0]
        try await other[0].lead { _ = try await sender.heartbeats(24, of: GroupID(2)) }
        #expect(try await other[0].add("abc") == 3)

        gate.open()
        _ = await write.result
        await hosts.stop()
    }

    @Test func `keeps writing a group's log while more groups load than it has threads`()
        async throws
    {
        let hosts = try TestHosts(1)
        let alone = NodeConfiguration(member: 1, of: ["1"])
        let node = try hosts.run(1, on: 0, alone, in: hosts.files("1"))
        try await node.ready()
        let slow = (2...17).map { GatedFileSystem(directory: "\(hosts.directory.path)/\($0)") }
        for (group, files) in zip(UInt64(2)..., slow) {
            files.unlocking.open()
            // The status arrives after the node has begun to load.
            _ = await (try hosts.run(group, on: 0, alone, in: files)).status()
        }
        #expect(try await node.add("a") == 1)
        for files in slow { files.locking.open() }
        await hosts.stop()
    }

    @Test func `elects a leader after an idle group loses a follower and then its leader`()
        async throws
    {
        let hosts = try TestHosts(3)
        let nodes = try hosts.bootstrap(1)
        let sender = hosts.transports[0]
        try await nodes[0].lead { _ = try await sender.heartbeats(10) }
        hosts.network.isolate(hosts.peers[2].id)
        try await nodes[0].add("a")
        hosts.network.isolate(hosts.peers[0].id)
        hosts.network.heal(hosts.peers[2].id)

        // No request reaches the followers, so only their own timers can start the election.
        for await state in nodes[1].roles where state.role == .leader { break }
        #expect(try await nodes[2].add("b") == 2)
        await hosts.stop()
    }

    @Test func `starts a group with two of three invited members, and reuses its id`() async throws
    {
        let hosts = try TestHosts(3)
        let members = numbered(["2", "3", "1"])
        func join(_ invitation: Invitation, on host: Int) throws -> TestHosts.Node {
            let files = hosts.files("\(invitation.member)")
            return try hosts.run(
                9, on: host, try NodeConfiguration(accepting: invitation, in: files), in: files)
        }
        let invitations = try members.map {
            try Invitation(
                initialMember: $0.id, of: members, group: GroupID(9),
                cluster: ClusterID(high: 1, low: 2))
        }
        let first = try join(invitations[0], on: 1)
        _ = try join(invitations[1], on: 2)
        #expect(try await first.add("ab") == 2)

        let late = try join(invitations[2], on: 0)
        #expect(try await late.read { $0.total } == 2)

        await hosts.stop(late)
        _ = try await first.changeMembers(.remove(late.member))
        try await waitUntil { await first.status().configuration?.members.count == 2 }
        let replacement = try join(try await first.addMember(at: "1"), on: 0)
        #expect(replacement.member.rawValue == 4)
        #expect(try await replacement.add("c") == 3)
        await hosts.stop()
    }

    @Test func `shares its transport with a primary whose other member has no host`() async throws {
        let (network, directory) = (InMemoryNetwork(), try TemporaryDirectory())
        let hosts = try (0..<2).map { _ in
            try RaftHost(transport: network.makeTransport(), threads: 1)
        }
        let refusals = Locked<[String]>([])
        func configuration(_ member: Int, of addresses: [String]) -> NodeConfiguration {
            var configuration = NodeConfiguration(member: member, of: addresses)
            configuration.options.core.setElectionTimeout(.milliseconds(150))
            return configuration
        }
        let transports = hosts.map(\.primaryTransport) + [network.makeTransport()]
        let primaries = try transports.enumerated().map { index, transport in
            try RaftNode<Counter>(
                configuration(index + 1, of: ["a", "b", "c"]), transport: transport,
                fileSystem: POSIXFileSystem(directory: "\(directory.path)/primary-\(index)")
            ) { if case .refused(_, let text) = $0 { refusals.withLock { $0.append(text) } } }
        }
        // The hosted group has the same id as the primary group.
        let hosted: [RaftNode<Counter>] = try hosts.enumerated().map { index, host in
            try host.makeNode(
                group: .first, configuration(index + 1, of: ["1", "2"]),
                fileSystem: POSIXFileSystem(directory: "\(directory.path)/hosted-\(index)"))
        }
        let nodes = (hosted + primaries).map { node in
            RunningNode(node: node, life: Task { try await node.run() })
        }
        #expect(try await hosted[0].propose(5).output == 5)
        #expect(try await primaries[0].propose(7).output == 7)
        #expect(try await hosted[1].read { $0.total } == 5)
        #expect(try await primaries[2].read { $0.total } == 7)
        #expect(refusals.withLock { $0 }.isEmpty)
        for node in nodes { try await node.stop() }
        withExtendedLifetime(directory) {}
    }

    @Test(arguments: [false, true])
    func `delivers packets up to the maximum size`(tcp: Bool) async throws {
        let hosts = try TestHosts(2, tcp: tcp)
        let received = Locked<(MemberID, [UInt8])?>(nil)
        hosts.hosts[1].setPacketHandler { host, packet in received.withLock { $0 = (host, packet) }
        }
        // A packet is lost until the connection exists, which a write to a group proves.
        let nodes = try hosts.bootstrap(1)
        try await nodes[0].add("a")

        let packet = [UInt8](repeating: 6, count: RaftHost.maximumPacketBytes)
        #expect(!hosts.hosts[0].send(packet: packet + [0], to: hosts.peers[1].id))
        #expect(hosts.hosts[0].send(packet: packet, to: hosts.peers[1].id))
        try await waitUntil { received.withLock { $0 != nil } }
        #expect(received.withLock { $0?.0 == hosts.peers[0].id && $0?.1 == packet })
        await hosts.stop()
    }

    @Test func `keeps a client service from accepting its transport's secret`() throws {
        let directory = try TemporaryDirectory()
        let bytes = Array("a secret that is long enough for a cluster".utf8)
        let transport = try TCPTransport(listen: "127.0.0.1:0", secret: try ClusterSecret(bytes))
        let host = try RaftHost(transport: transport, threads: 2)
        defer { host.stop() }
        let alone = NodeConfiguration(member: 1, of: ["1"])
        let files = POSIXFileSystem(directory: directory.path)
        let nodes: [RaftNode<Counter>] = [
            try host.makeNode(group: .first, alone, fileSystem: files),
            try RaftNode(alone, transport: host.primaryTransport, fileSystem: files),
        ]
        let secret = try ClientSecret(bytes)
        for node in nodes {
            #expect(throws: RaftError.self) {
                try ClientService(node, listen: "127.0.0.1:0", secret: secret)
            }
        }
    }

    @Test func `rejects invalid arguments with a message that names them`() async throws {
        let hosts = try TestHosts(1)
        let host = hosts.hosts[0]
        func makeNode(_ addresses: [String]) throws -> RaftNode<Counter> {
            try host.makeNode(
                group: GroupID(5), NodeConfiguration(member: 1, of: addresses),
                fileSystem: hosts.files("5"))
        }
        func expectError(_ text: String, _ body: () throws -> Any) {
            let error = #expect(throws: RaftError.self) { try body() }
            #expect(error?.code == .invalidConfiguration)
            #expect(error?.message.hasPrefix(text) == true, "\(error?.message ?? "")")
        }
        expectError("invalid thread count 0") {
            try RaftHost(transport: RecordingTransport(), threads: 0)
        }
        expectError("host 1 is not among") { try host.start(as: hosts.peers[0].id, peers: []) }
        for address in ["a:7379", "0", "01", "65536"] {
            expectError("invalid address '\(address)' of member 2") {
                try makeNode(["1", address])
            }
        }
        expectError("the list of initial members is empty") {
            try Invitation(
                initialMember: hosts.peers[0].id, of: [], group: .first,
                cluster: ClusterID(high: 1, low: 2))
        }
        do {
            let node = try makeNode(["1"])
            expectError("this host already has a node of group 5") { try makeNode(["1"]) }
            withExtendedLifetime(node) {}
        }
        // The first node never ran and is gone, so its group id is free.
        _ = try makeNode(["1"])
        await hosts.stop()
        expectError("the host has stopped") { try makeNode(["1"]) }
    }
}
