// SPDX-License-Identifier: Apache-2.0

package import Raft
package import SwiftRaftPlatform

/// The PEM files with which a member or a client encrypts and authenticates its connections.
///
/// ```swift
/// let tls = TLSOptions(certificateFile: "member.crt", keyFile: "member.key", authorityFile: "ca.crt")
/// ```
/// A member needs a certificate that is valid for the host in its address. The files are read when
/// you create the transport or the client. TLS needs OpenSSL 3 on the machine.
public struct TLSOptions: Sendable, Hashable {
    /// The path of this side's certificate, followed by any intermediate certificates.
    public var certificateFile: String?
    /// The path of the certificate's private key, which must not have a passphrase.
    ///
    /// If it is `nil`, the key is read from ``certificateFile``.
    public var keyFile: String?
    /// The path of the CA certificates with which to verify the other side.
    public var authorityFile: String
    /// The path of the CAs' certificate revocation lists, or `nil` to skip revocation checks.
    public var revocationFile: String?
    /// Whether a member also makes and accepts connections without TLS.
    ///
    /// Set it only while you turn TLS on or off in a running cluster, one member at a time.
    public var isOptional = false

    /// Creates options from the paths of the files.
    /// - Parameters:
    ///   - certificateFile: This side's certificate. A member must have one.
    ///   - keyFile: The certificate's private key.
    ///   - authorityFile: The CA certificates with which to verify the other side.
    public init(certificateFile: String? = nil, keyFile: String? = nil, authorityFile: String) {
        self.certificateFile = certificateFile
        self.keyFile = keyFile
        self.authorityFile = authorityFile
    }

    /// Reads the TLS files into credentials that can be reloaded. Blocks.
    /// - Throws: `.invalidConfiguration` if a file is unusable or OpenSSL 3 is missing.
    package func credentials() throws(RaftError) -> TLSCredentials {
        let files = TLSFiles(
            certificate: certificateFile, key: keyFile, authorities: authorityFile,
            revocations: revocationFile)
        do throws(TLSError) { return try TLSCredentials(files, isOptional: isOptional) } catch {
            throw RaftError(.invalidConfiguration, "cannot enable TLS: \(error)")
        }
    }

    /// Reads the TLS files once, for outgoing connections. Blocks.
    /// - Throws: `.invalidConfiguration` if a file is unusable or OpenSSL 3 is missing.
    package func context() throws(RaftError) -> TLSContext { try credentials().context }
}
