// SPDX-License-Identifier: Apache-2.0

import Certificates
import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.serialized, .timeLimit(.minutes(1))) struct BadConfigurationTests {
    private let cluster: LoopbackCluster
    private let address = LoopbackCluster.freeAddress()

    init() throws { cluster = try LoopbackCluster() }

    private func expectInvalid(
        _ text: String, sourceLocation: SourceLocation = #_sourceLocation,
        _ body: () async throws -> some Any
    ) async {
        let error = await #expect(throws: RaftError.self, sourceLocation: sourceLocation) {
            _ = try await body()
        }
        #expect(
            error?.code == .invalidConfiguration && error?.message.contains(text) == true,
            "\(String(describing: error))", sourceLocation: sourceLocation)
    }

    private func node(_ configuration: NodeConfiguration) throws -> RaftNode<Counter> {
        try RaftNode(
            configuration, transport: InMemoryNetwork().makeTransport(),
            fileSystem: cluster.files("1"))
    }

    @Test(arguments: [Int.min, 0, 3, 70_000])
    func `a member number outside the list is an error`(number: Int) async {
        await expectInvalid("member number \(number)") {
            try node(NodeConfiguration(member: number, of: ["a", "b"]))
        }
    }

    @Test func `an empty list or an overlong address is an error`() async {
        await expectInvalid("empty") { try node(NodeConfiguration(member: 1, of: [])) }
        await expectInvalid("3000 bytes") {
            try node(NodeConfiguration(member: 1, of: [String(repeating: "a", count: 3000)]))
        }
    }

    @Test func `an option out of range is named in the error`() async {
        let changes: [(String, (inout NodeConfiguration) -> Void)] = [
            ("segmentBytes", { $0.segmentBytes = 0 }),
            ("windowBytes", { $0.options.windowBytes = -1 }),
            ("commandBytes", { $0.options.commandBytes = .max }),
            ("snapshotPartBytes", { $0.options.snapshotPartBytes = .max }),
            ("unwrittenBytes", { $0.options.core.unwrittenBytes = 0 }),
            ("bootstrapInterval", { $0.bootstrapInterval = .seconds(0) }),
            ("election timeout", { $0.options.core.heartbeatInterval = .seconds(.max) }),
            ("election timeout", { $0.options.core.setElectionTimeout(.seconds(.max)) }),
        ]
        for (name, change) in changes {
            var configuration = NodeConfiguration(member: 1, of: ["a"])
            change(&configuration)
            await expectInvalid(name) { try node(configuration) }
        }
    }

    @Test(arguments: [false, true])
    func `a cluster works with the most extreme options that are accepted`(isLargest: Bool)
        async throws
    {
        let addresses = [address, LoopbackCluster.freeAddress()]
        let nodes = try (1...2).map { number in
            var configuration = NodeConfiguration(member: number, of: addresses)
            let (fromZero, fromOne) = isLargest ? (Int.max, Int.max) : (0, 1)
            configuration.segmentBytes = isLargest ? .max : 1024
            configuration.applySliceBytes = fromOne
            var options = configuration.options
            (options.windowBytes, options.outboxBytes, options.snapshotLogBytes) = (
                fromZero, fromZero, fromZero
            )
            (options.entryBytes, options.forwardBytes, options.unappliedBytes) = (
                fromOne, fromOne, fromOne
            )
            (options.logJobsUnderWay, options.core.appendBytes, options.core.waitingReads) = (
                fromOne, fromOne, fromOne
            )
            (
                options.core.inflightBytes, options.core.inflightMessages,
                options.core.unwrittenBytes
            ) = (fromOne, fromOne, fromOne)
            let interval = Interval.seconds(isLargest ? .max : 0)
            (options.stateCheckInterval, options.tickInterval, options.clockAlarmOffset) = (
                interval, interval, interval
            )
            configuration.markDelay = interval
            if isLargest {
                (options.proposalTimeout, options.readTimeout, options.clockJumpLimit) = (
                    interval, interval, interval
                )
            }
            configuration.options = options
            return try cluster.run(
                configuration, cluster.transport(addresses[number - 1]), in: "\(number)")
        }
        for running in nodes { for _ in 0..<10 { _ = try await running.node.propose(1) } }
        for running in nodes { #expect(try await running.node.read { $0.total } == 20) }
        try await nodes[0].node.backup(to: cluster.path("saved"))
        for running in nodes { try await running.stop() }
    }

    @Test func `bad arguments of a transport are errors`() async throws {
        let contact = String(repeating: "c", count: 1025)
        await expectInvalid("1025 bytes") { try TCPTransport(listen: address, contact: contact) }
        await expectInvalid("'nowhere'") { try TCPTransport(listen: address, advertise: "nowhere") }
        await expectInvalid("1025 bytes") {
            let transport = try TCPTransport(
                loop: EventLoop(name: "test"), listen: SocketAddress(parsing: address),
                contact: contact)
            try transport.start(
                as: Introduction(cluster: nil, member: #require(MemberID(1))), peers: []
            ) { _ in }
        }
        await expectInvalid("pass advertise:") {
            try await cluster.transport("127.0.0.1:0").join(
                through: [address], in: cluster.files("1"))
        }
        await expectInvalid("no address") {
            try await cluster.transport(address).join(through: [address], in: cluster.files("1"))
        }
    }

    @Test(.needsOpenSSL) func `TLS files are checked when they are loaded and reloaded`()
        async throws
    {
        let certificates = try Certificates(in: cluster.directory.path)
        var tls = TLSOptions(authorityFile: cluster.path("ca.crt"))
        await expectInvalid("needs a certificate") { try TCPTransport(listen: address, tls: tls) }
        (tls.certificateFile, tls.keyFile) = (
            cluster.path("server.crt"), cluster.path("client.key")
        )
        await expectInvalid("not the private key") { try TCPTransport(listen: address, tls: tls) }
        tls.keyFile = cluster.path("server.key")
        let transport = try TCPTransport(listen: address, tls: tls)
        #expect(try !transport.reloadTLS())
        try certificates.run("cp client.crt server.crt")
        await expectInvalid("not the private key") { try transport.reloadTLS() }
        try certificates.run("cp client.key server.key")
        #expect(try transport.reloadTLS())
    }

    @Test func `a secret file is read without its line break, and must exist and be long enough`()
        async throws
    {
        let path = cluster.path("secret")
        await expectInvalid(path) { try ClusterSecret(file: path) }
        let file = try Files.open(path, [.write, .create])
        defer { file.close() }
        try Files.pwrite(file, Array("short\n".utf8), at: 0)
        await expectInvalid("at least 16 bytes") { try ClusterSecret(file: path) }
        try Files.pwrite(file, Array("the secret of this cluster\n".utf8), at: 0)
        #expect(try ClusterSecret(file: path) == cluster.secret)
    }

    @Test func `a restart needs a member's directory`() {
        let error = #expect(throws: RaftError.self) {
            try NodeConfiguration(restarting: cluster.files("new"))
        }
        #expect(error?.code == .directoryUnusable)
    }

    @Test func `a token can be validated without a trap`() {
        #expect(
            CommandToken(validating: []) == nil
                && CommandToken(validating: [1], window: .zero) == nil)
        #expect(CommandToken(validating: [1]) == CommandToken([1]))
    }
}
