// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

extension KVClient.Options {
    /// The PEM files for TLS. The client reads them when it is created, and needs OpenSSL 3 on the
    /// machine.
    ///
    /// A member's certificate must be valid for the host in its endpoint.
    public struct TLS: Sendable, Equatable {
        /// The path of the CA certificates to verify members with; nil for the system's trust store.
        public var authorities: String?
        /// The path of the client certificate, if the members require one.
        public var certificate: String?
        /// The path of the client certificate's private key.
        public var key: String?

        /// Creates settings from the paths of the files.
        public init(authorities: String? = nil, certificate: String? = nil, key: String? = nil) {
            self.authorities = authorities
            self.certificate = certificate
            self.key = key
        }

        func context() throws(TLSError) -> TLSContext {
            try TLSContext(
                TLSFiles(certificate: certificate, key: key, authorities: authorities))
        }
    }
}
