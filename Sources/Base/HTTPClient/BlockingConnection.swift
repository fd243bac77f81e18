// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// A socket with blocking reads and writes that time out. Releasing it closes the socket.
final class BlockingConnection {
    private var socket: Socket
    private let timeouts: HTTPClient.Timeouts
    /// The monotonic time of the last read, in milliseconds.
    private var lastRead: Int = BlockingConnection.now

    /// Monotonic time in milliseconds, which is the unit of deadlines.
    static var now: Int { Int(SystemClock.monotonicNanoseconds() / 1_000_000) }

    /// Resolves the host and tries its addresses in order, until the deadline.
    init(to endpoint: HTTPEndpoint, tls: TLSContext?, timeouts: HTTPClient.Timeouts, deadline: Int)
        throws(HTTPClientError)
    {
        self.timeouts = timeouts
        let addresses: [SocketAddress]
        do { addresses = try SocketAddress.all(parsing: endpoint.address) } catch {
            throw .connection("\(error)")
        }
        var failure: HTTPClientError = .timeout
        for address in addresses where Self.now < deadline {
            do {
                socket = try Socket.connected(
                    to: address, at: endpoint.address, tls, timeoutMilliseconds: timeouts.connect)
                return
            } catch let error as TLSError where error.cause != .lost {
                throw .tls(error.description)
            } catch {
                failure = .connection("\(error)")
            }
        }
        throw failure
    }

    deinit { socket.close() }

    /// Continues with TLS, after a proxy has opened a tunnel.
    func startTLS(_ context: TLSContext, to endpoint: HTTPEndpoint, deadline: Int)
        throws(HTTPClientError)
    {
        do {
            socket = try Socket(socket.descriptor, to: endpoint.address, context)
            while let interest = try socket.shakeHands() {
                try wait(for: interest, deadline: deadline)
            }
        } catch let error as TLSError where error.cause != .lost {
            throw .tls(error.description)
        } catch {
            throw .connection("\(error)")
        }
    }

    /// False if the server closed the idle connection, or a firewall may have dropped it.
    var isReusable: Bool {
        Self.now - lastRead < timeouts.keepAlive
            && (try? socket.descriptor.wait(for: .read, timeoutMilliseconds: 0))?.isEmpty == true
    }

    func write(_ bytes: [UInt8], deadline: Int) throws(HTTPClientError) {
        var offset: Int = 0
        while offset < bytes.count {
            let result: WriteResult
            do {
                result = try unsafe bytes[offset...].withUnsafeBytes { try unsafe socket.write($0) }
            } catch { throw failure(error) }
            switch result {
            case .bytes(let count): offset += count
            case .wouldBlock: try wait(for: .write, deadline: deadline)
            }
        }
    }

    /// Returns at least one byte, or nil at the end of the stream.
    func read(deadline: Int) throws(HTTPClientError) -> [UInt8]? {
        var bytes: [UInt8] = []
        while bytes.isEmpty {
            try wait(for: .read, deadline: deadline)
            do {
                if try socket.read(appendingTo: &bytes) == .endOfFile { return nil }
            } catch { throw failure(error) }
        }
        lastRead = Self.now
        return bytes
    }

    private func wait(for interest: Interest, deadline: Int) throws(HTTPClientError) {
        let milliseconds: Int = min(timeouts.stall, deadline - Self.now)
        guard milliseconds > 0 else { throw .timeout }
        let events: ReadyEvents
        do {
            events = try socket.descriptor.wait(for: interest, timeoutMilliseconds: milliseconds)
        } catch { throw failure(error) }
        if events.isEmpty { throw .timeout }
    }

    private func failure(_ error: any Error) -> HTTPClientError {
        // With TLS 1.3, a client learns only after the handshake that its certificate was refused.
        if let failure = socket.failure, failure.cause == .refusal { return .tls("\(failure)") }
        return .connection("\(error)")
    }
}
