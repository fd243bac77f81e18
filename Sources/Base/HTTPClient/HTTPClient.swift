// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftPlatform

/// A blocking HTTP/1.1 client with one keep-alive connection to one server.
///
/// It never follows a redirect or repeats a request, and uses only the proxy that you pass. It is not thread-safe.
package final class HTTPClient {
    /// Timeouts in milliseconds. Name resolution uses the timeouts of the system.
    package struct Timeouts: Sendable {
        /// For connecting to one address, and for each step of the TLS handshake.
        package var connect: Int = 5000
        /// For a read or write that makes no progress.
        package var stall: Int = 30_000
        /// For one call of `send`, `start` or `readBody`.
        package var call: Int = 600_000
        /// A connection that has been idle for this long is replaced.
        package var keepAlive: Int = 15_000

        package init() {}
    }

    package let endpoint: HTTPEndpoint
    private let proxy: HTTPProxy?
    private let timeouts: Timeouts
    private let credentials: TLSCredentials?
    private var connection: BlockingConnection?
    private var parser: ResponseParser = ResponseParser()

    /// Creates a client without connecting. Without a CA file, it trusts the system's CAs.
    package init(
        endpoint: HTTPEndpoint, tls: TLSFiles = TLSFiles(), timeouts: Timeouts = Timeouts(),
        proxy: HTTPProxy? = nil
    ) throws(HTTPClientError) {
        self.endpoint = endpoint
        self.proxy = proxy
        self.timeouts = timeouts
        do { credentials = endpoint.usesTLS ? try TLSCredentials(tls) : nil } catch {
            throw .tls(error.description)
        }
    }

    /// Sends a request and reads the whole response, whatever its status.
    package func send(_ request: HTTPClientRequest, bodyLimit: Int = 16 << 20)
        throws(HTTPClientError) -> HTTPClientResponse
    {
        let deadline: Int = newDeadline()
        var response: HTTPClientResponse = try start(request)
        do throws(HTTPClientError) {
            while case .body(let bytes) = try nextEvent(deadline: deadline) {
                guard response.body.count + bytes.count <= bodyLimit else {
                    throw .responseTooLarge(limit: bodyLimit)
                }
                response.body += bytes
            }
        } catch {
            close()
            throw error
        }
        return response
    }

    /// Sends a request and reads the status and headers. Read the body with ``readBody()``.
    ///
    /// The unread part of an earlier response is discarded with its connection.
    package func start(_ request: HTTPClientRequest) throws(HTTPClientError) -> HTTPClientResponse {
        let head: [UInt8] = try request.head(for: endpoint, proxy: proxy)
        let deadline: Int = newDeadline()
        let connection: BlockingConnection = try connect(deadline: deadline)
        parser = ResponseParser(isHeadRequest: request.method == "HEAD")
        do throws(HTTPClientError) {
            do throws(HTTPClientError) {
                try connection.write(head, deadline: deadline)
                try connection.write(request.body, deadline: deadline)
            } catch {
                // A server can refuse a request and close the connection without reading the body.
                guard error != .timeout,
                    case .head(let response)? = try? nextEvent(deadline: deadline),
                    response.status >= 300
                else { throw error }
                return response
            }
            guard case .head(let response) = try nextEvent(deadline: deadline) else {
                throw .invalidResponse("it has no headers")
            }
            return response
        } catch {
            close()
            throw error
        }
    }

    /// Returns the next bytes of the body as soon as they arrive, or nil at its end.
    ///
    /// After ``HTTPClientError/timeout``, you can call it again to keep waiting.
    package func readBody() throws(HTTPClientError) -> [UInt8]? {
        do {
            guard case .body(let bytes) = try nextEvent(deadline: newDeadline()) else { return nil }
            return bytes
        } catch {
            if error != .timeout { close() }
            throw error
        }
    }

    /// Closes the connection. The next request opens a new one.
    package func close() { connection = nil }

    private func newDeadline() -> Int {
        BlockingConnection.now + min(timeouts.call, Int(Int32.max))
    }

    private func connect(deadline: Int) throws(HTTPClientError) -> BlockingConnection {
        if let connection, parser.allowsReuse, connection.isReusable { return connection }
        close()
        // If the files are invalid during a rotation, the previous ones stay in use.
        _ = try? credentials?.reload()
        let new: BlockingConnection = try open(deadline: deadline)
        connection = new
        return new
    }

    private func open(deadline: Int) throws(HTTPClientError) -> BlockingConnection {
        guard let proxy else {
            return try BlockingConnection(
                to: endpoint, tls: credentials?.context, timeouts: timeouts, deadline: deadline)
        }
        let new: BlockingConnection
        do throws(HTTPClientError) {
            new = try BlockingConnection(
                to: proxy.endpoint, tls: nil, timeouts: timeouts, deadline: deadline)
        } catch { throw .connection("cannot connect to the proxy \(proxy): \(error)") }
        guard let context = credentials?.context else { return new }
        try new.write(proxy.tunnelRequest(to: endpoint), deadline: deadline)
        var reply: ResponseParser = ResponseParser(isHeadRequest: true)
        while let bytes = try new.read(deadline: deadline) {
            reply.append(bytes)
            guard case .head(let response)? = try reply.next() else { continue }
            guard 200..<300 ~= response.status else {
                throw .connection(
                    "the proxy \(proxy) refused the tunnel with HTTP \(response.status)")
            }
            try new.startTLS(context, to: endpoint, deadline: deadline)
            return new
        }
        throw .connection("the proxy \(proxy) closed the connection")
    }

    private func nextEvent(deadline: Int) throws(HTTPClientError) -> ResponseParser.Event {
        guard let connection else { throw .connection("the connection is closed") }
        while true {
            if let event = try parser.next() { return event }
            if let bytes = try connection.read(deadline: deadline) {
                parser.append(bytes)
            } else {
                try parser.endInput()
            }
        }
    }
}
