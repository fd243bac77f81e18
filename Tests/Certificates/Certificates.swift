// SPDX-License-Identifier: Apache-2.0

public import SwiftRaftPlatform

/// Authorities and certificates in a directory, made by the commands that docs/operating/tls.md names.
public struct Certificates: Sendable {
    /// Where they are.
    public let directory: String

    /// Makes two authorities, `ca` and `other`; of the first `server`, `client`, `expired` and `revoked`, of the second
    /// `foreign`.
    public init(in directory: String) throws {
        self.directory = directory
        try run(
            """
            authority() {
                openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 \
                    -subj "/CN=$1" -addext keyUsage=critical,keyCertSign,cRLSign \
                    -keyout $1.key -out $1.crt
            }
            certificate() {
                openssl req -CA $1.crt -CAkey $1.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
                    -days $3 -subj /CN=$2 -addext subjectAltName=DNS:localhost,IP:127.0.0.1 \
                    -addext basicConstraints=CA:FALSE -keyout $2.key -out $2.crt
            }
            authority ca && authority other && certificate ca server 365 && certificate ca client 365 &&
            certificate ca revoked 365 && certificate other foreign 365 &&
            openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=expired \
                -keyout expired.key -out expired.csr && echo subjectAltName=IP:127.0.0.1 > expired.ext &&
            mkdir demoCA && touch demoCA/index.txt && echo 01 > demoCA/crlnumber &&
            openssl ca -cert ca.crt -keyfile ca.key -md sha256 -batch -notext -policy policy_anything \
                -rand_serial -outdir demoCA -startdate 20200101000000Z -enddate 20200102000000Z \
                -extfile expired.ext -in expired.csr -out expired.crt &&
            openssl ca -cert ca.crt -keyfile ca.key -md sha256 -revoke revoked.crt &&
            openssl ca -cert ca.crt -keyfile ca.key -md sha256 -gencrl -crldays 30 -out revoked.pem
            """)
    }

    /// The files of one side.
    public func files(
        _ name: String?, trusting authority: String = "ca", revocations: Bool = false
    ) -> TLSFiles {
        TLSFiles(
            certificate: name.map { "\(directory)/\($0).crt" },
            key: name.map { "\(directory)/\($0).key" },
            authorities: "\(directory)/\(authority).crt",
            revocations: revocations ? "\(directory)/revoked.pem" : nil)
    }

    /// Runs a script of the shell in the directory.
    public func run(_ script: String) throws {
        let child = try Process.spawn(
            "/bin/sh", arguments: ["-c", "cd \(directory) && { \(script); } > log 2>&1"],
            environment: Process.environment)
        guard try child.wait(timeoutMilliseconds: 60_000) == .exited(0) else {
            let log = try Files.readAll("\(directory)/log", limit: 1 << 20)
            throw Failure(description: String(decoding: log, as: UTF8.self))
        }
    }

    /// What a command has said before it failed.
    public struct Failure: Error, CustomStringConvertible {
        /// Its words.
        public let description: String
    }
}
