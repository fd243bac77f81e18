// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// Whether a side that is connected to wants to see the other's certificate.
public enum CertificateDemand: Sendable {
    /// It does not ask for one.
    case none
    /// One that is shown has to be good.
    case optional
    /// Who shows none is refused.
    case required
}

/// TLS on a connected socket that does not block.
///
/// Its caller has the event loop look at the socket, as without TLS: no call leaves anything to read in here that
/// could have been handed out. Belongs to one thread at a time.
final class TLSSession {
    /// A buffer to read into has at least this many bytes of room: what one read from the socket may bring.
    static let leastRoom = 17 << 10
    private static let recordBytes = 16 << 10

    private let openSSL: OpenSSL
    private let session: OpaquePointer
    private let link: UnsafeMutablePointer<TLSLink>
    /// How many bytes were offered to a socket that had no room: they are offered again.
    private var blockedBytes = 0
    /// Why it can't go on.
    private(set) var failure: TLSError?

    /// The side that was connected to.
    convenience init(
        _ descriptor: FileDescriptor, _ context: TLSContext, demand: CertificateDemand
    ) throws(TLSError) {
        try self.init(descriptor, context)
        openSSL.setAcceptor(session)
        let verification: Int32 =
            switch demand {
            case .none: 0
            case .optional: 1
            case .required: 1 | 2
            }
        openSSL.setVerification(session, verification, nil)
    }

    /// The side that has connected.
    /// - Parameter host: Whom the other's certificate has to be for: a name or an address.
    convenience init(
        _ descriptor: FileDescriptor, _ context: TLSContext, host: String
    ) throws(TLSError) {
        try self.init(descriptor, context, verifiesChain: true)
        let parameters = openSSL.parameters(session)
        openSSL.setHostFlags(parameters, OpenSSL.hostFlags)
        if openSSL.expectAddress(parameters, host) == 1 { return }
        guard openSSL.expectHost(parameters, host, 0) == 1 else {
            throw TLSError("\"\(host)\" is not a valid host name for a certificate")
        }
        // SSL_CTRL_SET_TLSEXT_HOSTNAME
        _ = host.withCString {
            openSSL.control(session, 55, 0, UnsafeMutableRawPointer(mutating: $0))
        }
    }

    /// A dialing side that checks no host name. Only ``RenewalCheck`` uses it as it is.
    convenience init(
        _ descriptor: FileDescriptor, _ context: TLSContext, verifiesChain: Bool
    ) throws(TLSError) {
        try self.init(descriptor, context)
        openSSL.setDialer(session)
        openSSL.setVerification(session, verifiesChain ? 1 : 0, nil)
    }

    private init(_ descriptor: FileDescriptor, _ context: TLSContext) throws(TLSError) {
        openSSL = context.openSSL
        openSSL.clearErrors()
        guard let session = openSSL.newSession(context.pointer),
            let transport = openSSL.newTransport(openSSL.transportMethod)
        else { throw openSSL.reason() }
        self.session = session
        link = .allocate(capacity: 1)
        link.initialize(to: TLSLink(descriptor))
        openSSL.setData(transport, link)
        openSSL.setReady(transport, 1)
        openSSL.setTransport(session, transport, transport)
    }

    deinit {
        openSSL.freeSession(session)
        link.deallocate()
    }

    /// See ``Socket/peerCommonName``.
    var peerCommonName: String? {
        guard let certificate = openSSL.peerCertificate(session),
            openSSL.verificationResult(session) == 0
        else { return nil }
        let subject: OpaquePointer? = openSSL.subject(certificate)
        // NID_commonName
        let position: Int32 = openSSL.findNameEntry(subject, 13, -1)
        guard position >= 0, openSSL.findNameEntry(subject, 13, position) < 0 else { return nil }
        var text: UnsafeMutablePointer<UInt8>?
        let count: Int32 = openSSL.copyUTF8(
            &text, openSSL.nameEntryValue(openSSL.nameEntry(subject, position)))
        guard count >= 0 else { return nil }
        defer { openSSL.freeMemory(text, nil, 0) }
        return String(
            validating: UnsafeBufferPointer(start: text, count: Int(count)), as: UTF8.self)
    }

    private enum Outcome {
        case blocked(Interest)
        case ended
        case failed(SystemError)
    }

    private func outcome(of result: Int32) -> Outcome {
        switch openSSL.outcome(session, result) {
        case 2: return .blocked(.read)
        case 3: return .blocked(.write)
        case 6: return .ended
        case 5 where link.pointee.errno == 0: return .ended
        case 5:
            failure = TLSError(SystemError.text(of: link.pointee.errno), .lost)
            return .failed(SystemError(call: "TLS", errno: link.pointee.errno))
        default:
            let refusal = openSSL.verificationResult(session)
            let text = refusal == 0 ? nil : openSSL.verificationText(refusal)
            let reason =
                text.map {
                    TLSError("cannot verify the other side's certificate: \(String(cString: $0))")
                }
                ?? openSSL.reason()
            failure = reason
            return .failed(SystemError(call: "TLS", errno: EPROTO, subject: reason.description))
        }
    }

    /// Goes on with the handshake.
    /// - Returns: What to wait for before the next call; nil when it is done.
    func shakeHands() throws(TLSError) -> Interest? {
        openSSL.clearErrors()
        let result = openSSL.shakeHands(session)
        guard result != 1 else {
            // Not before: what comes behind the handshake would be taken in with it.
            openSSL.setReadAhead(session, 1)
            link.pointee.isOpen = true
            return nil
        }
        switch outcome(of: result) {
        case .blocked(let interest): return interest
        case .ended:
            failure = TLSError(
                "the other side closed the connection during the TLS handshake", .lost)
        case .failed: break
        }
        throw failure ?? TLSError("TLS failed")
    }

    /// Reads what one look at the socket brings.
    func read(into buffer: UnsafeMutableRawBufferPointer) throws(SystemError) -> ReadResult {
        precondition(buffer.count >= Self.leastRoom, "\(buffer.count) bytes are no room for TLS")
        link.pointee.mayReceive = true
        var count = 0
        repeat {
            openSSL.clearErrors()
            let room = Int32(clamping: buffer.count - count)
            let result = openSSL.read(session, buffer.baseAddress.map { $0 + count }, room)
            if result > 0 {
                count += Int(result)
                continue
            }
            switch outcome(of: result) {
            case .blocked(.write) where count == 0:
                // It owes an answer of TLS' own, and reads no more before that is out: the loop would call for ever.
                throw SystemError(
                    call: "TLS", errno: EPROTO,
                    subject: "the other side is not reading from the connection")
            case .blocked: return count > 0 ? .bytes(count) : .wouldBlock
            case .ended:
                guard count > 0 else { return .endOfFile }
                // The loop tells again that the socket has something to say: its end.
                _ = CSwiftRaftPOSIX.shutdown(link.pointee.descriptor, Int32(SHUT_RD))
                return .bytes(count)
            case .failed(let error): throw error
            }
        } while count < buffer.count && openSSL.hasPending(session) == 1
        return .bytes(count)
    }

    /// Writes what the socket takes. What it had no room for has to be offered again before anything else.
    func write(_ bytes: UnsafeRawBufferPointer) throws(SystemError) -> WriteResult {
        var count = 0
        while count < bytes.count {
            openSSL.clearErrors()
            // A record that is under way can't change any more.
            let length =
                blockedBytes > 0 ? blockedBytes : min(bytes.count - count, Self.recordBytes)
            precondition(length <= bytes.count - count, "\(length) bytes were offered before")
            let result = openSSL.write(session, bytes.baseAddress.map { $0 + count }, Int32(length))
            if result > 0 {
                count += Int(result)
                blockedBytes = 0
                continue
            }
            switch outcome(of: result) {
            case .blocked:
                blockedBytes = length
                return count > 0 ? .bytes(count) : .wouldBlock
            case .ended: throw SystemError(call: "TLS", errno: EPIPE)
            case .failed(let error): throw error
            }
        }
        return .bytes(count)
    }

    /// Tells the other side that nothing more comes.
    func end() {
        guard failure == nil, blockedBytes == 0, link.pointee.isOpen else { return }
        openSSL.clearErrors()
        _ = openSSL.shutdown(session)
    }
}
