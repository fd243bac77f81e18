// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// A connected socket, with TLS on it or without: who reads and writes need not know.
///
/// A value as ``FileDescriptor`` is: whoever owns it calls `close()` exactly once.
public struct Socket {
    /// What the event loop watches.
    public let descriptor: FileDescriptor
    private let session: TLSSession?

    /// A socket without TLS.
    public init(_ descriptor: FileDescriptor) {
        self.descriptor = descriptor
        session = nil
    }

    /// A socket that this side has connected, or is about to; call ``shakeHands()`` when it is.
    /// - Parameters:
    ///   - place: Where it is connected to, as `HOST:PORT`: the other's certificate has to be for that host.
    ///   - context: nil for no TLS. A Unix socket never has TLS.
    public init(
        _ descriptor: FileDescriptor, to place: String, _ context: TLSContext?
    ) throws(TLSError) {
        self.descriptor = descriptor
        session =
            if let context, SocketAddress.path(ofEndpoint: place) == nil {
                try TLSSession(descriptor, context, host: SocketAddress.host(of: place))
            } else { nil }
    }

    init(_ descriptor: FileDescriptor, _ session: TLSSession) {
        self.descriptor = descriptor
        self.session = session
    }

    /// Goes on with what both sides have to agree on.
    /// - Returns: What to wait for before the next call; nil when it is done.
    public func shakeHands() throws(TLSError) -> Interest? { try session?.shakeHands() }

    /// The common name in the other side's verified certificate, or `nil` unless there is exactly one.
    public var peerCommonName: String? { session?.peerCommonName }

    /// Why TLS can't go on, after reading or writing has failed.
    public var failure: TLSError? { session?.failure }

    /// The least room that a buffer to read into has to have.
    var leastRoom: Int { session == nil ? 1 : TLSSession.leastRoom }

    /// Reads once into the buffer, which has room for 17 KiB.
    public func read(into buffer: UnsafeMutableRawBufferPointer) throws(SystemError) -> ReadResult {
        guard let session else { return try descriptor.read(into: buffer) }
        return try session.read(into: buffer)
    }

    /// Reads once and appends to the array, at most `maximum` bytes, or with TLS 17 KiB if that is more.
    public func read(
        appendingTo bytes: inout [UInt8], maximum: Int = 65536
    ) throws(SystemError) -> ReadResult {
        try bytes.append(upTo: max(maximum, leastRoom)) { buffer throws(SystemError) in
            try read(into: buffer)
        }
    }

    /// Writes once from the buffer.
    ///
    /// What was not taken has to be offered again, be it with more behind it, before anything else.
    public func write(_ buffer: UnsafeRawBufferPointer) throws(SystemError) -> WriteResult {
        guard let session else { return try descriptor.write(buffer) }
        return try session.write(buffer)
    }

    /// Writes two buffers one after the other; without TLS, in one system call.
    package func write(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer)
        throws(SystemError) -> WriteResult
    {
        if first.isEmpty { return try write(second) }
        guard let session else { return try descriptor.sendBoth(first, second) }
        let result: WriteResult = try session.write(first)
        guard result == .bytes(first.count), case .bytes(let more) = try session.write(second)
        else { return result }
        return .bytes(first.count + more)
    }

    /// Writes once from the array.
    public func write(_ bytes: [UInt8]) throws(SystemError) -> WriteResult {
        let result = bytes.withUnsafeBytes { buffer in
            Result { () throws(SystemError) in try write(buffer) }
        }
        return try result.get()
    }

    /// Ends the sending side; the peer reads what was sent and then the end of the stream.
    public func shutdownWrite() throws(SystemError) {
        session?.end()
        try TCP.shutdownWrite(descriptor)
    }

    /// Ends the connection, and gives the descriptor back.
    public func close() {
        session?.end()
        descriptor.close()
    }
}

extension Socket {
    /// Connects, and agrees on TLS if there is a context. Blocks: for programs without an event loop.
    /// - Parameters:
    ///   - place: The same as it was given, `HOST:PORT`: the certificate there has to be for that host.
    ///   - milliseconds: How long each step may take.
    /// - Throws: ``SystemError``, ``TLSError``.
    public static func connected(
        to address: SocketAddress, at place: String, _ context: TLSContext?,
        timeoutMilliseconds milliseconds: Int
    ) throws -> Socket {
        let socket = try Socket(TCP.connect(to: address), to: place, context)
        do {
            var interest: Interest? = .write
            while let wanted = interest {
                guard
                    try !socket.descriptor.wait(
                        for: wanted, timeoutMilliseconds: milliseconds
                    ).isEmpty
                else {
                    throw SystemError(
                        call: "connect", errno: ETIMEDOUT, subject: address.description)
                }
                try TCP.finishConnect(socket.descriptor)
                interest = try socket.shakeHands()
            }
            return socket
        } catch {
            socket.close()
            throw error
        }
    }
}
