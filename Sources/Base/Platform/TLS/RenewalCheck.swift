// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// Decides whether peers and clients could connect with new TLS files, before those replace the current ones.
///
/// An issuer, key usage or name is required only if the current certificate has it. For example, a service's CA file may
/// cover only its clients, and a cluster of one member never presents its certificate as a client.
struct RenewalCheck {
    /// What a certificate is used for, in addition to accepting connections.
    struct Uses {
        /// True if it is also presented on outgoing connections.
        var dialsPeers: Bool = false
        /// The `HOST:PORT` addresses that others dial.
        var addresses: [String] = []
    }

    let current: TLSContext
    let new: TLSContext
    let uses: Uses
    /// The certificate's path, for messages.
    let path: String

    /// A handshake needs three rounds unless its messages exceed the socket's buffer.
    private static let handshakeRounds: Int = 256

    /// Throws the first reason to keep the current files.
    func run() throws(TLSError) {
        let isValidServer: Bool = try checkChain(for: .server)
        let isValidClient: Bool = uses.dialsPeers ? try checkChain(for: .client) : false
        if allowsSignatures(current), !allowsSignatures(new) {
            throw TLSError("the keyUsage of the certificate \(path) must include digitalSignature")
        }
        for address in uses.addresses
        where (try? current.checkCertificate(isValidFor: address)) != nil {
            try new.checkCertificate(isValidFor: address)
        }
        do {
            try shakeHands(verifyingServer: isValidServer, verifyingClient: isValidClient)
        } catch {
            throw TLSError("a test handshake with the certificate \(path) failed: \(error)")
        }
    }

    /// - Returns: False if the chain has faults that are no reason to refuse it.
    func checkChain(for purpose: CertificateChain.Purpose) throws(TLSError) -> Bool {
        let chain: CertificateChain = try CertificateChain(of: new, for: purpose)
        try checkDates(of: chain)
        let known: [Int32] = try CertificateChain(of: current, for: purpose).faults.map(\.code)
        let fault: CertificateChain.Fault? = chain.faults.first {
            // A revocation list must take effect even if it lists the certificate in use.
            $0.isRevocation ? !isSameCertificate : $0.isWrongDate || !known.contains($0.code)
        }
        guard let fault else { return chain.faults.isEmpty }
        let name: String = name(at: fault.depth, of: chain)
        guard fault.isWrongPurpose else { throw TLSError("cannot verify \(name): \(fault.text)") }
        throw TLSError(
            "\(name) lacks a key usage: extendedKeyUsage must include \(purpose)Auth, and keyUsage"
                + " must include \(fault.depth == 0 ? "digitalSignature" : "keyCertSign")")
    }

    private func checkDates(of chain: CertificateChain) throws(TLSError) {
        let now: Int = Int(SystemClock.wallMilliseconds() / 1000)
        for (depth, link) in chain.links.enumerated() {
            let name: String = name(at: depth, of: chain)
            guard now < link.notAfter else {
                throw TLSError("\(name) has expired: it was valid until \(date(link.notAfter))")
            }
            guard now >= link.notBefore else {
                throw TLSError("\(name) is not yet valid: it is valid from \(date(link.notBefore))")
            }
        }
    }

    /// Finds what the chain does not show, such as a type of key that TLS cannot use.
    private func shakeHands(verifyingServer: Bool, verifyingClient: Bool) throws {
        let (near, far): (FileDescriptor, FileDescriptor) = try TCP.socketPair()
        defer {
            near.close()
            far.close()
        }
        let client: TLSSession = try TLSSession(near, new, verifiesChain: verifyingServer)
        let server: TLSSession = try TLSSession(
            far, new, demand: verifyingClient ? .required : .none)
        for _ in 0..<Self.handshakeRounds {
            if try (client.shakeHands(), server.shakeHands()) == (nil, nil) { return }
        }
        throw TLSError("the handshake did not finish")
    }

    private var isSameCertificate: Bool {
        let openSSL: OpenSSL = new.openSSL
        return openSSL.compareCertificates(
            openSSL.ownCertificate(current.pointer), openSSL.ownCertificate(new.pointer)) == 0
    }

    /// OpenSSL does not insist on this key usage, but TLS 1.3 requires it.
    private func allowsSignatures(_ context: TLSContext) -> Bool {
        let digitalSignature: UInt32 = 0x80
        let certificate: OpaquePointer? = context.openSSL.ownCertificate(context.pointer)
        return context.openSSL.keyUsage(certificate) & digitalSignature != 0
    }

    private func name(at depth: Int, of chain: CertificateChain) -> String {
        guard depth > 0, depth < chain.links.count else { return "the certificate \(path)" }
        return "the issuer \(chain.links[depth].subject) of the certificate \(path)"
    }

    private func date(_ seconds: Int) -> String {
        var (seconds, fields): (time_t, tm) = (seconds, tm())
        gmtime_r(&seconds, &fields)
        var text: [UInt8] = Array(repeating: 0, count: 32)
        let count: Int = strftime(&text, 32, "%Y-%m-%dT%H:%M:%SZ", &fields)
        return String(decoding: text.prefix(count), as: UTF8.self)
    }
}
