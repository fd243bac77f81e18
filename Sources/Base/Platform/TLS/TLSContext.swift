// SPDX-License-Identifier: Apache-2.0

/// Where the certificates are by which the two sides of a connection know each other, all of them PEM.
public struct TLSFiles: Hashable, Sendable {
    /// This side's, and behind it those that lead to an authority.
    public var certificate: String?
    /// The key to it, without a passphrase.
    public var key: String?
    /// The authorities that are trusted; nil for those that the system trusts.
    public var authorities: String?
    /// What the authorities have revoked, a list of each; nil if that is no matter.
    public var revocations: String?

    /// Names the files.
    public init(
        certificate: String? = nil, key: String? = nil, authorities: String? = nil,
        revocations: String? = nil
    ) {
        self.certificate = certificate
        self.key = key
        self.authorities = authorities
        self.revocations = revocations
    }

    /// Changes when the contents of a file do. Blocks.
    func fingerprint() throws(TLSError) -> Int {
        var hasher = Hasher()
        for path in [certificate, key, authorities, revocations] {
            guard let path else { continue }
            do throws(SystemError) {
                hasher.combine(try Files.readAll(path, limit: 16 << 20))
            } catch {
                throw TLSError("\(error)")
            }
        }
        return hasher.finalize()
    }
}

/// What a side of connections proves who it is with, and whom it trusts: the contents of ``TLSFiles`` at one time.
///
/// TLS 1.2 and 1.3. A session is never resumed: so each new connection is checked against what is valid now.
public final class TLSContext: @unchecked Sendable {
    let openSSL: OpenSSL
    let pointer: OpaquePointer
    let fingerprint: Int
    private let certificateFile: String?
    /// When the certificate or one of its issuers first expires, in seconds since the Unix epoch; nil without one.
    package private(set) var expiry: Int?

    private static let pem: Int32 = 1

    /// Reads the files. Blocks.
    /// - Throws: If the machine has no OpenSSL 3, or a file does not hold what it should: which, and why.
    public init(_ files: TLSFiles) throws(TLSError) {
        openSSL = try OpenSSL.system.get()
        fingerprint = try files.fingerprint()
        certificateFile = files.certificate
        openSSL.clearErrors()
        guard let pointer = openSSL.newContext(openSSL.method()) else { throw openSSL.reason() }
        self.pointer = pointer
        setUp()
        if let certificate = files.certificate {
            try loadCertificates(certificate) { openSSL.useChain(pointer, $0) }
            let key = files.key ?? certificate
            let file = try PEMFile(path: key)
            try file.require("PRIVATE KEY", "private key", tool: "pkey")
            let mismatch = "\(key) is not the private key of \(certificate)"
            try check(file.withStandardPath { openSSL.useKey(pointer, $0, Self.pem) }, mismatch)
            // A key of another kind would be taken as well.
            try check(openSSL.checkKey(pointer), mismatch)
        } else if let key = files.key {
            throw TLSError("the private key \(key) was given without a certificate")
        }
        if let authorities = files.authorities {
            try loadCertificates(authorities) { openSSL.trustFile(pointer, $0, nil) }
        } else {
            try check(openSSL.trustSystem(pointer), "cannot load the system's CA certificates")
        }
        if let revocations = files.revocations {
            let store = openSSL.store(pointer)
            let lookup = openSSL.addLookup(store, openSSL.fileLookup())
            let file = try PEMFile(path: revocations)
            try file.require("CRL", "revocation list", tool: "crl")
            try check(
                file.withStandardPath { openSSL.loadRevocations(lookup, $0, Self.pem) },
                "invalid revocation list in \(revocations)")
            // X509_V_FLAG_CRL_CHECK and …_ALL: of every authority on the way.
            _ = openSSL.setStoreFlags(store, 0x4 | 0x8)
        }
        expiry = try CertificateChain(of: self, for: .server).links.map(\.notAfter).min()
    }

    deinit { openSSL.freeContext(pointer) }

    /// Checks that this side's certificate is valid for the host in an address, as a peer that
    /// dials the address does. It does not verify the certificate's chain or dates.
    /// - Parameter address: The `HOST:PORT` that this side advertises.
    /// - Throws: If there is no certificate, or its subject alternative names do not match the host.
    public func checkCertificate(isValidFor address: String) throws(TLSError) {
        let host = SocketAddress.host(of: address)
        guard let certificateFile, let certificate = openSSL.ownCertificate(pointer) else {
            throw TLSError("there is no certificate for the advertised host \(host)")
        }
        let addressMatch = openSSL.matchAddress(certificate, host, OpenSSL.hostFlags)
        // OpenSSL returns -2 if the text is not an IP address.
        let isName = addressMatch == -2
        let match =
            isName ? openSSL.matchHost(certificate, host, 0, OpenSSL.hostFlags, nil) : addressMatch
        guard match != 1 else { return }
        let entry = isName ? "DNS:\(host)" : "IP:\(host)"
        throw TLSError(
            "the certificate \(certificateFile) is not valid for the advertised host \(host); add "
                + "\(entry) to its subjectAltName, or advertise a host that it lists")
    }

    private func setUp() {
        let ignoresUnexpectedEnd: UInt64 = 1 << 7
        let (noTicket, noRenegotiation): (UInt64, UInt64) = (1 << 14, 1 << 30)
        _ = openSSL.setOptions(pointer, ignoresUnexpectedEnd | noTicket | noRenegotiation)
        _ = openSSL.setTicketCount(pointer, 0)
        // SSL_CTRL_SET_SESS_CACHE_MODE: off.
        _ = openSSL.controlContext(pointer, 44, 0, nil)
        // SSL_CTRL_SET_MIN_PROTO_VERSION: TLS 1.2.
        _ = openSSL.controlContext(pointer, 123, 0x0303, nil)
        // SSL_CTRL_MODE: partial writes, from a buffer that may have moved; no buffers while nothing is under way.
        _ = openSSL.controlContext(pointer, 33, 0x1 | 0x2 | 0x10, nil)
        // Nobody is there to be asked for a passphrase.
        openSSL.setPassphraseCallback(pointer) { _, _, _, _ in -1 }
    }

    private func loadCertificates(_ path: String, with load: (String) -> Int32) throws(TLSError) {
        let file = try PEMFile(path: path)
        try file.require("CERTIFICATE", "certificate", tool: "x509")
        try check(file.withStandardPath(load), "invalid certificate in \(path)")
    }

    private func check(_ result: Int32, _ problem: String) throws(TLSError) {
        guard result <= 0 else { return }
        throw TLSError("\(problem): \(openSSL.reason())")
    }
}

/// A ``TLSContext`` that follows its files. Thread-safe.
public final class TLSCredentials: Sendable {
    /// Whether connections without TLS are taken, too, and made where there is none: while a network of programs is
    /// changed over.
    public let isOptional: Bool
    private let files: TLSFiles
    private let state: Locked<TLSContext>
    private let uses: Locked<RenewalCheck.Uses> = Locked(RenewalCheck.Uses())

    /// Reads the files. Blocks.
    public init(_ files: TLSFiles, isOptional: Bool = false) throws(TLSError) {
        self.files = files
        self.isOptional = isOptional
        state = Locked(try TLSContext(files))
    }

    /// What new connections are made with.
    public var context: TLSContext { state.withLock { $0 } }

    /// Makes ``reload()`` refuse a certificate that can no longer be presented on outgoing connections.
    package func requireClientUsage() { uses.withLock { $0.dialsPeers = true } }

    /// Makes ``reload()`` refuse a certificate that is no longer valid for the host of a `HOST:PORT` address.
    package func requireName(of address: String) {
        uses.withLock { if !$0.addresses.contains(address) { $0.addresses.append(address) } }
    }

    /// Says which certificate or revocation list in use has expired or is not yet valid; nil if none.
    package var dateProblem: TLSError? {
        guard let path = files.certificate else { return nil }
        let current: TLSContext = context
        // Compared with themselves, files can fail only for their dates.
        let check: RenewalCheck = RenewalCheck(
            current: current, new: current, uses: .init(), path: path)
        do throws(TLSError) { _ = try check.checkChain(for: .server) } catch { return error }
        return nil
    }

    /// Says why a peer that still has an earlier CA file would reject the certificate; nil if it has no new reason to.
    package func rejection(by previous: TLSContext) -> String? {
        let known: [Int32] =
            (try? CertificateChain(of: previous, for: .server))?.faults.map(\.code) ?? []
        let chain: CertificateChain? = try? CertificateChain(
            of: context, for: .server, seenBy: previous)
        return chain?.faults.first { !known.contains($0.code) }?.text
    }

    /// Takes the files as they are now. Blocks.
    /// - Returns: Whether they have changed.
    /// - Throws: If a file is invalid, or peers or clients could not use the certificate. The current files then stay.
    public func reload() throws(TLSError) -> Bool {
        guard try files.fingerprint() != context.fingerprint else { return false }
        let new = try TLSContext(files)
        if let path = files.certificate {
            try RenewalCheck(current: context, new: new, uses: uses.withLock { $0 }, path: path)
                .run()
        }
        state.withLock { $0 = new }
        return true
    }
}
