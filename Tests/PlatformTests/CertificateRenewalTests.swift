// SPDX-License-Identifier: Apache-2.0

import Certificates
import Fuzzing
import SwiftRaftPlatform
import Testing

@Suite(.needsOpenSSL, .timeLimit(.minutes(2))) struct CertificateRenewalTests {
    /// `issue NAME ISSUER [EXTENSION]` and `authority NAME ISSUER`. Variables override the dates, names and curve.
    private static let functions = """
        printf '%s\\n' '[ca]' default_ca=c '[c]' database=issued new_certs_dir=. rand_serial=yes \
            default_md=sha256 policy=p unique_subject=no '[p]' commonName=supplied > ca.conf
        touch issued
        issue() {
            printf '%s\\n' "subjectAltName=${names:-DNS:localhost,IP:127.0.0.1}" "$3" > extensions
            openssl req -newkey ec -pkeyopt ec_paramgen_curve:${curve:-P-256} -nodes -subj /CN=$1 \
                -keyout $1.key -out request &&
            openssl ca -batch -notext -config ca.conf -cert $2.crt -keyfile $2.key -in request \
                -startdate ${from:-2020}0101000000Z -enddate ${to:-2120}0101000000Z \
                -extfile extensions -out $1.crt
        }
        authority() { issue $1 $2 basicConstraints=CA:TRUE; }
        use() { cp $1.crt server.crt && cp $1.key server.key; }

        """

    /// Loads the files of `server` after the script `before`, and calls `body` after the script `change`.
    private func renew(
        from before: String = "true", by change: String, asMember: Bool = true,
        revocations: Bool = false, _ body: @escaping @Sendable (TLSCredentials) throws -> Void
    ) async throws {
        try await onThread {
            try withTemporaryDirectory { directory in
                let certificates = try Certificates(in: directory)
                try certificates.run(Self.functions + before)
                let credentials = try TLSCredentials(
                    certificates.files("server", revocations: revocations))
                if asMember { credentials.requireClientUsage() }
                for address in ["127.0.0.1:1", "localhost:1", "unlisted:1"] {
                    credentials.requireName(of: address)
                }
                try certificates.run(Self.functions + change)
                try body(credentials)
            }
        }
    }

    private static func expectRefusal(_ credentials: TLSCredentials, _ reason: String) {
        let old = credentials.context
        let error = #expect(throws: TLSError.self) { try credentials.reload() }
        #expect(error?.description.contains(reason) == true, "\(String(describing: error))")
        #expect(credentials.context === old)
    }

    @Test(
        .slow,
        arguments: [
            ("to=2021 issue server ca", "has expired: it was valid until 2021-01-01T00:00:00Z"),
            ("from=2119 issue server ca", "not yet valid: it is valid from 2119-01-01T00:00:00Z"),
            ("cp client.key server.key", "is not the private key"),
            ("use foreign", "unable to get local issuer"),
            ("cp other.crt ca.crt", "unable to get local issuer"),
            ("authority middle ca && issue server middle", "unable to get local issuer"),
            ("issue server client && cat client.crt >> server.crt", "the issuer /CN=client"),
            (
                "(to=2021 authority middle ca) && issue server middle && cat middle.crt >> server.crt",
                "the issuer /CN=middle"
            ),
            ("openssl x509 -in ca.crt -key ca.key -days -1 -out x && mv x ca.crt", "issuer /CN=ca"),
            ("issue server ca extendedKeyUsage=serverAuth", "must include clientAuth"),
            ("issue server ca extendedKeyUsage=clientAuth", "must include serverAuth"),
            ("issue server ca keyUsage=keyAgreement", "must include digitalSignature"),
            ("names=DNS:localhost issue server ca", "add IP:127.0.0.1"),
            ("names=IP:127.0.0.1 issue server ca", "add DNS:localhost"),
            ("curve=secp256k1 issue server ca", "test handshake"),
        ])
    func `unusable files are refused with the reason, and the old ones stay`(
        change: String, reason: String
    ) async throws {
        try await renew(by: change) { Self.expectRefusal($0, reason) }
    }

    @Test(
        .slow,
        arguments: [
            ("true", "issue server ca extendedKeyUsage=serverAuth,clientAuth"),
            ("true", "authority middle ca && issue server middle && cat middle.crt >> server.crt"),
            ("true", "use foreign && cat other.crt >> ca.crt"),
            ("use expired", "use client"),
            ("use foreign", "issue server other"),
            (
                "issue server ca extendedKeyUsage=serverAuth",
                "issue server ca extendedKeyUsage=serverAuth"
            ),
        ])
    func `files that work wherever the old ones did are adopted`(
        before: String, change: String
    ) async throws {
        try await renew(from: before, by: change) { credentials throws in
            #expect(try credentials.reload())
        }
    }

    @Test(.slow, arguments: ["to=2021", "from=2119", ""])
    func `wrong dates of the first files are reported`(dates: String) async throws {
        try await renew(from: "\(dates) issue server ca", by: "true") {
            #expect(($0.dateProblem == nil) == dates.isEmpty)
        }
    }

    @Test(.slow, arguments: [("true", true), ("cat other.crt >> ca.crt", false)])
    func `a certificate that the previous CA file does not cover is reported`(
        before: String, isReported: Bool
    ) async throws {
        try await renew(from: before, by: "use foreign && cp other.crt ca.crt") {
            credentials throws in
            let previous = credentials.context
            #expect(try credentials.reload())
            #expect((credentials.rejection(by: previous) != nil) == isReported)
        }
    }

    @Test func `a service that dials nobody needs no clientAuth`() async throws {
        try await renew(by: "issue server ca extendedKeyUsage=serverAuth", asMember: false) {
            credentials throws in #expect(try credentials.reload())
        }
    }

    @Test func `dates are checked even if the CA file does not cover the certificate`() async throws
    {
        try await renew(from: "use foreign", by: "to=2021 issue server other") {
            Self.expectRefusal($0, "has expired")
        }
    }

    @Test(.slow) func `a revoked certificate is refused, but a new revocation takes effect`()
        async throws
    {
        try await renew(by: "use revoked", revocations: true) {
            Self.expectRefusal($0, "certificate revoked")
        }
        let ca = "openssl ca -cert ca.crt -keyfile ca.key -md sha256"
        try await renew(
            by: "\(ca) -revoke server.crt && \(ca) -gencrl -crldays 30 -out revoked.pem",
            revocations: true
        ) { credentials throws in #expect(try credentials.reload()) }
    }

    @Test func `the expiry is the earliest in the chain`() async throws {
        try await renew(by: "issue server ca") { credentials throws in
            func days() -> Int {
                let now = Int(SystemClock.wallMilliseconds() / 1000)
                return ((credentials.context.expiry ?? 0) - now + 43_200) / 86_400
            }
            #expect(days() == 365)
            #expect(try credentials.reload())
            #expect(days() == 3650)
        }
    }
}
