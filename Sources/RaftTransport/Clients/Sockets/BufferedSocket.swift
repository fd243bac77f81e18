// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The reason why a client connection ended or could not be established.
struct SocketFailure: Error {
    let reason: String
    /// True if TLS failed in a way that a retry will not change.
    var isRefusal = false
    /// True if the other side rejected this side's certificate, or the lack of one.
    var isAboutCertificate = false

    init(_ reason: String) { self.reason = reason }

    init(_ error: SystemError) { reason = SystemError.text(of: error.errno) }

    init(_ error: TLSError) {
        reason = "TLS failed: \(error)"
        isRefusal = error.cause != .lost
        isAboutCertificate = error.cause == .refusal
    }
}

/// An established client connection, at either end, with the bytes that wait to be written. Confined to its loop.
final class BufferedSocket: IOHandler {
    private let socket: Socket
    private let loop: EventLoop
    /// Reading pauses while more bytes than this wait to be written.
    private let readPauseBytes: Int
    private let handle: (Result<[UInt8], SocketFailure>) -> Void
    private var registration: Registration?
    private var input: [UInt8] = []
    private var output: [UInt8] = []
    /// The number of bytes at the start of `output` that have been written.
    private var written = 0
    private var hasWriteFailed = false

    /// Takes over a socket, and closes it if that fails.
    /// - Parameter handle: Receives the bytes that arrive, or the failure after which the socket is closed.
    init(
        _ socket: Socket, on loop: EventLoop, readPauseBytes: Int = .max,
        handle: @escaping (Result<[UInt8], SocketFailure>) -> Void
    ) throws(SystemError) {
        self.socket = socket
        self.loop = loop
        self.readPauseBytes = readPauseBytes
        self.handle = handle
        do throws(SystemError) {
            try TCP.setKeepAlive(
                socket.descriptor, idleSeconds: 15, intervalSeconds: 5, probeCount: 3)
            registration = try loop.register(socket.descriptor, interest: .read, handler: self)
        } catch {
            socket.close()
            throw error
        }
    }

    var unsentBytes: Int { output.count - written }

    /// Writes bytes, and queues those that the socket does not accept. A write failure is reported by the next read.
    func send(_ bytes: [UInt8]) {
        guard !hasWriteFailed else { return }
        if output.isEmpty { output = bytes } else { output.append(contentsOf: bytes) }
        write()
    }

    func close() {
        guard let registration = registration.take() else { return }
        loop.unregister(registration)
        socket.close()
    }

    func ready(_ events: ReadyEvents) {
        if events.contains(.writable) { write() }
        guard !events.isDisjoint(with: [.readable, .hangup, .error]) else { return }
        input.removeAll(keepingCapacity: true)
        do throws(SystemError) {
            switch try socket.read(appendingTo: &input) {
            case .bytes: handle(.success(input))
            case .endOfFile: fail(SocketFailure("the other side closed the connection"))
            case .wouldBlock, .bufferFull: break
            }
        } catch {
            fail(socket.failure.map { SocketFailure($0) } ?? SocketFailure(error))
        }
    }

    private func fail(_ failure: SocketFailure) {
        close()
        handle(.failure(failure))
    }

    private func write() {
        guard let registration, unsentBytes > 0 else { return }
        let result: WriteResult? = unsafe output.withUnsafeBytes { bytes in
            try? unsafe socket.write(UnsafeRawBufferPointer(rebasing: bytes[written...]))
        }
        switch result {
        case .bytes(let count): written += count
        case .wouldBlock: break
        case nil: (hasWriteFailed, written) = (true, output.count)
        }
        if written * 2 >= output.count { (output, written) = (Array(output[written...]), 0) }
        let interest: Interest =
            unsentBytes == 0 ? .read : unsentBytes > readPauseBytes ? .write : [.read, .write]
        loop.modify(registration, interest: interest)
    }
}
