// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// A context's own certificate and its issuers, as a peer with the same CA file would verify them now.
struct CertificateChain {
    /// The side of a connection that presents the certificate. Raw values are OpenSSL's `X509_PURPOSE_…`.
    enum Purpose: Int32 {
        case client = 1
        case server = 2
    }

    /// One certificate. Times are in seconds since the Unix epoch.
    struct Link {
        let subject: String
        let notBefore: Int
        let notAfter: Int
    }

    /// One reason for which verification fails.
    struct Fault {
        /// OpenSSL's `X509_V_ERR_…`.
        let code: Int32
        /// The index in `links` of the certificate at fault.
        let depth: Int
        let text: String

        var isRevocation: Bool { code == 23 }
        var isWrongPurpose: Bool { code == 26 }
        /// True if a certificate or revocation list is outside its validity period.
        var isWrongDate: Bool { (9...12).contains(code) }
    }

    private final class FaultList {
        var faults: [Fault] = []
    }

    /// The context's certificate, followed by as many issuers as were found.
    let links: [Link]
    let faults: [Fault]

    /// Verifies the chain, and continues after each fault. Without a certificate, the chain is empty.
    /// - Parameter peer: The context whose CA file is used instead.
    init(of context: TLSContext, for purpose: Purpose, seenBy peer: TLSContext? = nil)
        throws(TLSError)
    {
        let openSSL: OpenSSL = context.openSSL
        guard let certificate = openSSL.ownCertificate(context.pointer) else {
            (links, faults) = ([], [])
            return
        }
        openSSL.clearErrors()
        var intermediates: OpaquePointer?
        // SSL_CTRL_GET_CHAIN_CERTS
        _ = openSSL.controlContext(context.pointer, 115, 0, &intermediates)
        guard let verifier = openSSL.newVerifier() else { throw openSSL.reason() }
        defer { openSSL.freeVerifier(verifier) }
        let found: FaultList = FaultList()
        let store: OpaquePointer? = openSSL.store((peer ?? context).pointer)
        guard openSSL.prepareVerifier(verifier, store, certificate, intermediates) == 1,
            openSSL.setPurpose(verifier, purpose.rawValue) == 1,
            openSSL.setVerifierData(verifier, 0, Unmanaged.passUnretained(found).toOpaque()) == 1
        else { throw openSSL.reason() }
        openSSL.setVerifierCallback(verifier, Self.recordFault)
        guard openSSL.verify(verifier) == 1 || !found.faults.isEmpty else { throw openSSL.reason() }
        faults = found.faults
        let chain: OpaquePointer? = openSSL.verifiedChain(verifier)
        links = (0..<max(0, openSSL.stackCount(chain))).map {
            Self.link(openSSL.stackElement(chain, $0), openSSL)
        }
    }

    private static let recordFault: OpenSSL.VerifierCallback = { isValid, verifier in
        guard isValid == 0, case .success(let openSSL) = OpenSSL.system,
            let data = openSSL.verifierData(verifier, 0)
        else { return isValid }
        let code: Int32 = openSSL.verifierError(verifier)
        let text: String? = openSSL.verificationText(Int(code)).map { String(cString: $0) }
        let depth: Int = Int(openSSL.verifierDepth(verifier))
        Unmanaged<FaultList>.fromOpaque(data).takeUnretainedValue().faults.append(
            Fault(code: code, depth: depth, text: text ?? "error \(code)"))
        return 1
    }

    private static func link(_ certificate: OpaquePointer?, _ openSSL: OpenSSL) -> Link {
        func seconds(_ time: OpaquePointer?) -> Int {
            var fields: tm = tm()
            return openSSL.splitTime(time, &fields) == 1 ? timegm(&fields) : 0
        }
        var name: [UInt8] = Array(repeating: 0, count: 256)
        _ = openSSL.nameText(openSSL.subject(certificate), &name, 256)
        return Link(
            subject: String(decoding: name.prefix { $0 != 0 }, as: UTF8.self),
            notBefore: seconds(openSSL.notBefore(certificate)),
            notAfter: seconds(openSSL.notAfter(certificate)))
    }
}
