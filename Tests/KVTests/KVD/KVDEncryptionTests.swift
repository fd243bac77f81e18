// SPDX-License-Identifier: Apache-2.0

import Certificates
import Fuzzing
import SwiftRaftPlatform
import Testing

/// Members and clients that encrypt, as their users start them.
@Suite(.needsOpenSSL, .serialized, .timeLimit(.minutes(1))) struct `kvd with TLS` {
    private func run(
        _ flags: [String] = [],
        _ body: @escaping @Sendable (LoneMember, Certificates) throws -> Void
    ) async throws -> ProgramRun {
        let directory = "/tmp/kvd-tls-\(Process.processID)-\(SystemRandom.uint64())"
        let certificates = Locked<Certificates?>(nil)
        _ = try await ProgramRun.of("kvd", ["--version"]) { _ in
            try Files.makeDirectory(directory)
            let made = try Certificates(in: directory)
            certificates.withLock { $0 = made }
        }
        let made = try #require(certificates.withLock { $0 })
        let files = [
            "--tls-cert-file", "\(directory)/server.crt", "--tls-key-file",
            "\(directory)/server.key", "--tls-ca-cert-file", "\(directory)/ca.crt",
        ]
        let run = try await LoneMember.run(files + flags) { member in
            defer { try? made.run("rm -r \(directory)") }
            try body(member, made)
        }
        #expect(run.status == .exited(0))
        return run
    }

    /// What kvcli says.
    private static func ask(
        _ member: LoneMember, _ certificates: Certificates, as client: String? = nil,
        _ words: String...
    ) throws -> ProgramRun {
        let directory = certificates.directory
        let shown = client.map {
            ["--cert", "\(directory)/\($0).crt", "--key", "\(directory)/\($0).key"]
        }
        return try ProgramRun(
            of: ProgramRun.start(
                "kvcli",
                ["--tls", "--cacert", "\(directory)/ca.crt"] + (shown ?? [])
                    + ["--endpoints", member.client.description] + words))
    }

    @Test(.slow) func `kvcli reads what it has written, and who does not encrypt is told to`()
        async throws
    {
        _ = try await run { member, certificates in
            #expect(try Self.ask(member, certificates, "set", "a", "1").output == "OK\n")
            #expect(try Self.ask(member, certificates, "get", "a").output == "1\n")
            let plain = try connected(to: member.client)
            try member.send("PING\r\n", over: plain)
            #expect(
                try text(from: plain) { _ in false }.hasPrefix("-ERR this port requires TLS"))
        }
    }

    @Test(.slow)
    func `a write of a client without a good certificate is not executed, and both are told`()
        async throws
    {
        let run = try await run(["--tls-auth-clients", "yes"]) { member, certificates in
            for client in [nil, "expired", "foreign"] {
                let refused = try Self.ask(member, certificates, as: client, "set", "a", "1")
                #expect(refused.status == .exited(2))
                #expect(refused.error.contains("the other side rejected our certificate"))
            }
            let read = try Self.ask(member, certificates, as: "client", "exists", "a")
            #expect(read.output == "0\n")
        }
        #expect(run.error.contains("TLS handshake with a client failed client=127.0.0.1"))
        #expect(run.error.contains("certificate has expired"))
    }

    @Test(.slow) func `SIGHUP adopts a new certificate only if members and clients can use it`()
        async throws
    {
        _ = try await run { member, certificates in
            try certificates.run(
                """
                issue() {
                    openssl req -CA ca.crt -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
                        -nodes -subj /CN=$1 -addext $2 -keyout $1.key -out $1.crt
                }
                issue elsewhere subjectAltName=DNS:elsewhere && issue web extendedKeyUsage=serverAuth
                """)
            for (name, result) in [
                ("expired", "has expired"), ("elsewhere", "add IP:127.0.0.1"),
                ("web", "clientAuth"), ("client", "reloaded TLS certificates"),
            ] {
                try certificates.run("cp \(name).crt server.crt && cp \(name).key server.key")
                try member.process.send(.hangup)
                _ = try text(from: member.log) { $0.contains(result) }
                #expect(try Self.ask(member, certificates, "set", "a", "1").output == "OK\n")
            }
            try certificates.run(
                "cp foreign.crt server.crt && cp foreign.key server.key && cp other.crt ca.crt")
            try member.process.send(.hangup)
            _ = try text(from: member.log) { $0.contains("previous CA file will reject") }
            #expect(try Self.ask(member, certificates, "get", "a").output == "1\n")
        }
    }
}
