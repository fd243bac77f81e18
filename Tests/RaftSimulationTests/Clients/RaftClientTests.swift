// SPDX-License-Identifier: Apache-2.0

import Certificates
import Raft
import RaftTransport
import Testing

@Suite(.serialized, .timeLimit(.minutes(1))) struct `A remote client over TCP` {
    private typealias Client = RaftClient<RemoteCounter>

    /// Returns the error of a call that must fail.
    private func failure<Value>(_ call: () async throws -> Value) async -> RaftClientError? {
        await #expect(throws: RaftClientError.self) { _ = try await call() }
    }

    @Test func `every command takes effect once although the leader stops`() async throws {
        try await ServedCluster(members: 3).run { cluster in
            // One address is enough: the client learns the others.
            let client = try Client([cluster.addresses[0]], secret: try clientSecret())
            var outputs = [try await client.propose(1).output]
            let leader = try #require(client.connectedMember)
            try await withThrowingTaskGroup(of: [Int].self) { tasks in
                for number in 0..<8 {
                    tasks.addTask {
                        var outputs: [Int] = []
                        for round in 0..<10 {
                            if number == 0, round == 3 {
                                cluster.nodes[Int(leader.rawValue) - 1].stop()
                            }
                            outputs += try await client.propose(batch: [1, 1, 1]).map {
                                try $0.get().output
                            }
                        }
                        return outputs
                    }
                }
                for try await part in tasks { outputs += part }
            }
            #expect(outputs.sorted() == Array(1...241))
            #expect(try await client.query(RemoteCounter.current) == 241)
            #expect(try await client.query(RemoteCounter.times, 2) == 482)
        }
    }

    @Test func `a client needs a secret that the service accepts`() async throws {
        try await ServedCluster(members: 1).run { cluster in
            for secret in [nil, try clientSecret("others")] {
                let error = await failure {
                    try await Client(cluster.addresses, secret: secret).propose(1)
                }
                #expect(error?.code == .authenticationFailed && error?.outcome == .notExecuted)
            }
            let client = try Client(cluster.addresses, secret: try clientSecret("old clients"))
            #expect(try await client.propose(1).output == 1)
        }
    }

    @Test func `a bad request fails alone`() async throws {
        try await ServedCluster(members: 1).run { cluster in
            let client = try Client(cluster.addresses, secret: try clientSecret())
            let unknown = RaftQuery("unknown") { (_: RemoteCounter) in 0 }
            let mistyped = RaftQuery("times") { (_: RemoteCounter, _: String) in 0 }
            #expect(await failure { try await client.query(unknown) }?.code == .invalidRequest)
            #expect(
                await failure { try await client.query(mistyped, "two") }?.code == .invalidRequest)
            let long = String(repeating: "x", count: 1 << 20)
            #expect(await failure { try await client.query(mistyped, long) }?.code == .tooLarge)
            #expect(await client.propose(batch: []).isEmpty)
            #expect(try await client.propose(1).output == 1)
        }
    }

    @Test func `cancelled, expired and closed calls are not executed`() async throws {
        try await ServedCluster(members: 1).run { cluster in
            let client = try Client(cluster.addresses, secret: try clientSecret())
            let cancelled = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                return try await client.propose(1)
            }
            #expect(await failure { try await cancelled.value }?.code == .cancelled)
            #expect(
                await failure { try await client.propose(1, timeout: .zero) }?.code == .timedOut)
            #expect(try await client.query(RemoteCounter.current) == 0)
            client.close()
            #expect(await failure { try await client.propose(1) }?.code == .closed)
        }
    }

    @Test(.needsOpenSSL) func `both ends verify certificates`() async throws {
        @Sendable func files(
            _ name: String?, in directory: String, trusting authority: String = "ca"
        ) -> TLSOptions {
            TLSOptions(
                certificateFile: name.map { "\(directory)/\($0).crt" },
                keyFile: name.map { "\(directory)/\($0).key" },
                authorityFile: "\(directory)/\(authority).crt")
        }
        var options = ClientServiceOptions()
        options.requiresClientCertificate = true
        let cluster = try await onThread { [options] in
            try ServedCluster(members: 1, options: options) { directory in
                _ = try Certificates(in: directory)
                return files("server", in: directory)
            } authorize: { client, _ in
                client.certificateName == "client"
            }
        }
        try await cluster.run { cluster in
            let directory = cluster.directory
            func propose(_ tls: TLSOptions?) async throws -> Int {
                try await Client(cluster.addresses, secret: try clientSecret(), tls: tls).propose(1)
                    .output
            }
            for tls in [
                files(nil, in: directory), files("foreign", in: directory),
                files("client", in: directory, trusting: "other"),
            ] {
                #expect(await failure { try await propose(tls) }?.code == .authenticationFailed)
            }
            #expect(await failure { try await propose(nil) }?.code == .incompatible)
            #expect(try await propose(files("client", in: directory)) == 1)

            let server = files("server", in: directory)
            #expect(await failure { try await propose(server) }?.refusal == .unauthorized)
            #expect(cluster.services[0].metrics.refusals[.authenticationFailed] != nil)
            let peers = try TCPTransport(listen: "127.0.0.1:0", tls: server)
            let error = #expect(throws: RaftError.self) {
                try ClientService(
                    try node(peers, directory), listen: "127.0.0.1:0", secret: nil, tls: server,
                    options: options)
            }
            #expect(error?.message.contains("give the transport a cluster secret") == true)
        }
    }

    @Test func `a service refuses a client secret that members would accept`() async throws {
        try await ServedCluster(members: 1).run { cluster in
            let members = try ClusterSecret(Array("the secret of the members".utf8))
                .accepting(try ClusterSecret(Array("the secret of the old members".utf8)))
            let node = try node(
                try TCPTransport(listen: "127.0.0.1:0", secret: members), cluster.directory)
            for secret in [
                try clientSecret("members"),
                try clientSecret().accepting(try clientSecret("old members")),
            ] {
                let error = #expect(throws: RaftError.self) {
                    try ClientService(node, listen: "127.0.0.1:0", secret: secret)
                }
                #expect(error?.message.contains("equals the cluster secret") == true)
            }
            _ = try ClientService(node, listen: "127.0.0.1:0", secret: try clientSecret())
        }
    }

    /// Returns a node that is never run.
    private func node(_ transport: TCPTransport, _ directory: String) throws -> RaftNode<
        RemoteCounter
    > {
        try RaftNode<RemoteCounter>(
            NodeConfiguration(member: 1, of: ["127.0.0.1:1"]), transport: transport,
            fileSystem: POSIXFileSystem(directory: "\(directory)/unused"))
    }
}
