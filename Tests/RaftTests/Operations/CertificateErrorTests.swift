// SPDX-License-Identifier: Apache-2.0

import Certificates
import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.needsOpenSSL, .serialized, .timeLimit(.minutes(1))) struct CertificateErrorTests {
    private var cluster: LoopbackCluster
    private let certificates: Certificates

    init() throws {
        cluster = try LoopbackCluster()
        certificates = try Certificates(in: cluster.directory.path)
        cluster.tls = options("server")
    }

    private func options(_ name: String?) -> TLSOptions {
        TLSOptions(
            certificateFile: name.map { cluster.path("\($0).crt") },
            keyFile: name.map { cluster.path("\($0).key") }, authorityFile: cluster.path("ca.crt"))
    }

    @Test func `joining with an untrusted certificate fails without retries`() async throws {
        let (nodes, addresses) = try await cluster.bootstrap("1")
        let transport = try TCPTransport(
            listen: LoopbackCluster.freeAddress(), secret: cluster.secret, tls: options("foreign"))
        let error = await #expect(throws: RaftError.self) {
            try await transport.join(through: addresses, in: cluster.files("2"))
        }
        #expect(error?.code == .invalidConfiguration)
        let message = error?.message ?? ""
        #expect(message.contains(": TLS failed: the other side rejected our certificate"))
        #expect(message.hasSuffix("); use a valid certificate from the cluster's CA"))
        try await nodes[0].stop()
    }

    @Test(arguments: [("127.0.0.1", "IP"), ("localhost", "DNS")])
    func `a process joins only with a certificate for its advertised host`(
        host: String, kind: String
    ) async throws {
        // The common name does not count, as in a handshake.
        try certificates.run(
            """
            openssl req -CA ca.crt -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
                -subj /CN=\(host) -addext subjectAltName=IP:192.0.2.1 \
                -addext basicConstraints=CA:FALSE -keyout elsewhere.key -out elsewhere.crt
            """)
        let (nodes, addresses) = try await cluster.bootstrap("1")
        let address = LoopbackCluster.freeAddress()
        let advertised = "\(host):\(try SocketAddress(parsing: address).port)"
        func join(with certificate: String) async throws -> NodeConfiguration {
            try await TCPTransport(
                listen: address, advertise: advertised, secret: cluster.secret,
                tls: options(certificate)
            ).join(through: addresses, in: cluster.files("2"))
        }
        let error = await #expect(throws: RaftError.self) { try await join(with: "elsewhere") }
        #expect(error?.code == .invalidConfiguration)
        let reason =
            "elsewhere.crt is not valid for the advertised host \(host); add \(kind):\(host)"
        #expect(error?.message.contains(reason) == true, "\(String(describing: error))")
        #expect(await nodes[0].node.status().configuration?.members.count == 1)
        #expect(try StoredMember.read(from: cluster.files("2")) == nil)

        #expect(try await join(with: "server").member == MemberID(2))
        try await nodes[0].stop()
    }

    @Test(
        arguments: [
            (
                nil,
                "requires a certificate, and this client has none; check that this is the client port"
            ),
            ("foreign", "rejected our certificate"),
        ] as [(String?, String)])
    func `a client at a peer port learns whether its certificate is missing or untrusted`(
        certificate: String?, reason: String
    ) async throws {
        let (nodes, addresses) = try await cluster.bootstrap("1")
        let client = try RaftClient<Counter>(addresses, secret: nil, tls: options(certificate))
        let error = await #expect(throws: RaftClientError.self) { try await client.propose(1) }
        #expect(error?.code == .authenticationFailed)
        #expect(error?.message.contains(reason) == true, "\(String(describing: error))")
        try await nodes[0].stop()
    }
}
