// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// The socket beneath a session, as OpenSSL's side knows it.
struct TLSLink {
    let descriptor: Int32
    /// Whether the handshake is done: from then on what comes is read in pieces as large as they are.
    var isOpen = false
    /// Whether the socket may be read once more, for an open session: then nothing is left in the session that the
    /// event loop doesn't know of.
    var mayReceive = true
    var hasEnded = false
    /// What the last system call that failed left in `errno`.
    var errno: Int32 = 0

    init(_ descriptor: FileDescriptor) { self.descriptor = descriptor.rawValue }

    private static let readFlags: Int32 = 0x09
    private static let writeFlags: Int32 = 0x0a
    private static let allFlags: Int32 = 0x0f

    private static func of(
        _ transport: OpaquePointer?
    ) -> (OpenSSL, UnsafeMutablePointer<TLSLink>)? {
        guard case .success(let openSSL) = OpenSSL.system, let data = openSSL.data(transport) else {
            return nil
        }
        openSSL.clearFlags(transport, allFlags)
        return (openSSL, data.assumingMemoryBound(to: TLSLink.self))
    }

    static let receive: OpenSSL.Transfer = { transport, buffer, count in
        guard let (openSSL, link) = of(transport) else { return -1 }
        guard link.pointee.mayReceive else {
            openSSL.setFlags(transport, readFlags)
            return -1
        }
        if link.pointee.isOpen { link.pointee.mayReceive = false }
        while true {
            let received = recv(link.pointee.descriptor, buffer, Int(count), 0)
            if received > 0 { return Int32(received) }
            if received == 0 {
                link.pointee.hasEnded = true
                return 0
            }
            let code = lastErrno
            if code == EINTR { continue }
            if code == EAGAIN {
                openSSL.setFlags(transport, readFlags)
            } else {
                link.pointee.errno = code
            }
            return -1
        }
    }

    static let send: OpenSSL.Transfer = { transport, buffer, count in
        guard let (openSSL, link) = of(transport) else { return -1 }
        while true {
            let sent = CSwiftRaftPOSIX.send(
                link.pointee.descriptor, buffer, Int(count), Int32(MSG_NOSIGNAL))
            if sent >= 0 { return Int32(sent) }
            let code = lastErrno
            if code == EINTR { continue }
            if code == EAGAIN {
                openSSL.setFlags(transport, writeFlags)
            } else {
                link.pointee.errno = code
            }
            return -1
        }
    }

    static let control: OpenSSL.Control = { transport, command, _, _ in
        switch command {
        // BIO_CTRL_EOF
        case 2: of(transport)?.1.pointee.hasEnded == true ? 1 : 0
        // BIO_CTRL_FLUSH
        case 11: 1
        default: 0
        }
    }
}
