// SPDX-License-Identifier: Apache-2.0

import Certificates
import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.needsOpenSSL, .serialized, .timeLimit(.minutes(1))) struct `The TCP transport with TLS` {
    /// Two members who try to connect to each other.
    private func pair(
        _ body: @escaping @Sendable (Certificates) throws -> (TLSCredentials?, TLSCredentials?)
    ) async throws -> (TestMember, TestMember) {
        let credentials = try await onThread {
            let directory = "/tmp/transport-tls-\(Process.processID)-\(SystemRandom.uint64())"
            try Files.makeDirectory(directory)
            let certificates = try Certificates(in: directory)
            defer { try? certificates.run("rm -r \(directory)") }
            return try body(certificates)
        }
        let ports = try freePorts(2)
        let secret = try ClusterSecret(Array("a secret of enough bytes".utf8))
        let one = try TestMember(1, port: ports[0], secret: secret, tls: credentials.0)
        let two = try TestMember(2, port: ports[1], secret: secret, tls: credentials.1)
        try one.start(peers: [1: ports[0], 2: ports[1]])
        try two.start(peers: [1: ports[0], 2: ports[1]])
        return (one, two)
    }

    private func exchange(_ one: TestMember, _ two: TestMember) async {
        await one.probe.wait { $0.isConnected(to: 2) }
        await two.probe.wait { $0.isConnected(to: 1) }
        let sent = (0..<500).map { Array(repeating: UInt8(truncatingIfNeeded: $0), count: 3000) }
        one.transport.send(sent.map { bulkFrame(to: 2, $0) })
        two.transport.send(sent.map { bulkFrame(to: 1, $0) })
        #expect(await two.probe.wait { $0.frames.count == sent.count }.payloads == sent)
        #expect(await one.probe.wait { $0.frames.count == sent.count }.payloads == sent)
        await one.stop()
        await two.stop()
    }

    @Test func `members with certificates of one authority exchange frames`() async throws {
        let (one, two) = try await pair {
            (try TLSCredentials($0.files("server")), try TLSCredentials($0.files("server")))
        }
        await exchange(one, two)
    }

    @Test func `a certificate of another authority makes nobody a member, and both are told`()
        async throws
    {
        let (one, two) = try await pair {
            (try TLSCredentials($0.files("server")), try TLSCredentials($0.files("foreign")))
        }
        let toOne = await one.probe.wait { !$0.refused.isEmpty }
        let toTwo = await two.probe.wait { !$0.refused.isEmpty }
        for told in [toOne, toTwo] {
            #expect(told.connected.isEmpty)
            #expect(told.refused.allSatisfy { $0.reason.contains("certificate") })
        }
        await one.stop()
        await two.stop()
    }

    @Test func `a member that may do without TLS takes part with those who have none`() async throws
    {
        let (one, two) = try await pair {
            (try TLSCredentials($0.files("server"), isOptional: true), nil)
        }
        await exchange(one, two)
    }

    @Test func `and with those who take nothing else`() async throws {
        let (one, two) = try await pair {
            (
                try TLSCredentials($0.files("server"), isOptional: true),
                try TLSCredentials($0.files("server"))
            )
        }
        await exchange(one, two)
    }
}
