// SPDX-License-Identifier: Apache-2.0

package import RESP
package import SwiftRaftPlatform

/// A connection that blocks, and lets its user see the bytes: not all that Redis sends a replica is a reply.
package final class ServerLink {
    package struct Server: Sendable {
        package var place: String
        let tls: TLSContext?
        let user: String
        let password: [UInt8]?

        package init(place: String, tls: TLSContext?, user: String, password: [UInt8]?) {
            (self.place, self.tls, self.user, self.password) = (place, tls, user, password)
        }

        /// Another server that takes the same credentials.
        package func at(_ place: String) -> Server {
            Server(place: place, tls: tls, user: user, password: password)
        }
    }

    /// A failure that another connection may not have.
    package struct Broken: Error {
        package let reason: String
        /// True if the reason is the server's own error reply.
        let isRefusal: Bool

        package init(reason: String, isRefusal: Bool = false) {
            (self.reason, self.isRefusal) = (reason, isRefusal)
        }
    }

    package var received: [UInt8] = []
    /// Called before each attempt to receive.
    package var whileWaiting: () -> Void = {}
    private let socket: Socket
    private let timeout: Duration
    private var lastProgress = ContinuousClock.now

    /// - Parameter timeout: How long the server may be silent.
    package init(_ server: Server, timeout: Duration) throws {
        self.timeout = timeout
        socket = try Self.connect(server)
        guard let password = server.password else { return }
        let reply = try call(["AUTH".word, server.user.word, password]).unlessTemporaryError()
        guard case .error(let text) = reply else { return }
        throw Complaint("\(server.place) rejected the user or password: \(text)", .failure)
    }

    /// Connects for a request that can keep a working server silent for up to `silence`.
    /// A `PING` on another connection comes first, so that a server that hangs fails within `timeout`.
    package convenience init(_ server: Server, timeout: Duration, silence: Duration) throws {
        _ = try ServerLink(server, timeout: timeout).call(["PING".word])
        try self.init(server, timeout: max(timeout, silence))
    }

    deinit { socket.close() }

    /// Blocks the thread for the interval between two attempts.
    package static func pause() { Thread.pause(milliseconds: 100) }

    private static func connect(_ server: Server) throws -> Socket {
        var reason = "no such host"
        for address in (try? SocketAddress.all(ofEndpoint: server.place)) ?? [] {
            do {
                return try .connected(
                    to: address, at: server.place, server.tls, timeoutMilliseconds: 3000)
            } catch { reason = "\(error)" }
        }
        throw Broken(reason: reason)
    }

    package func call(_ command: [[UInt8]]) throws -> Value {
        try send(command.request)
        return try replies(1)[0]
    }

    package func replies(_ count: Int) throws -> [Value] {
        var (parser, replies) = (ReplyParser(), [Value]())
        lastProgress = .now
        while true {
            parser.append(received)
            received = []
            do { while let reply = try parser.next() { replies.append(reply) } } catch {
                throw Broken(reason: "the reply is not in the Redis protocol")
            }
            if replies.count >= count { return replies }
            try receive()
        }
    }

    package func send(_ bytes: [UInt8]) throws {
        var rest = bytes[...]
        while !rest.isEmpty {
            let result: WriteResult
            do { result = try rest.withUnsafeBytes { try socket.write($0) } } catch {
                throw Broken(reason: "\(error)")
            }
            guard case .bytes(let count) = result else {
                // The server may be waiting for its replies to be taken.
                try receive(or: .write)
                continue
            }
            rest = rest.dropFirst(count)
            if !rest.isEmpty { lastProgress = .now }
        }
    }

    /// Takes what has come, or else waits for a moment.
    package func receive(or other: Interest = [], waitingMilliseconds wait: Int = 100) throws {
        whileWaiting()
        do {
            switch try socket.read(appendingTo: &received) {
            case .bytes: lastProgress = .now
            case .endOfFile, .bufferFull: throw Broken(reason: "the server closed the connection")
            case .wouldBlock:
                guard .now - lastProgress < timeout else {
                    throw Broken(reason: "timed out waiting for a reply")
                }
                _ = try socket.descriptor.wait(for: other.union(.read), timeoutMilliseconds: wait)
            }
        } catch let error as SystemError {
            throw Broken(reason: socket.failure?.description ?? "\(error)")
        }
    }

    /// The next line that is not empty: with empty ones Redis shows that it is at work.
    package func line() throws -> String {
        while true {
            received = Array(received.drop { $0 == 10 })
            if let end = received.firstIndex(of: 10) {
                defer { received.removeFirst(end + 1) }
                return Array(received[..<(end - 1)]).text
            }
            guard received.count < 4096 else {
                throw Broken(reason: "a reply line is longer than 4096 bytes")
            }
            try receive()
        }
    }
}

extension [[UInt8]] {
    package var request: [UInt8] {
        var bytes: [UInt8] = []
        RequestWriter.append(self, to: &bytes)
        return bytes
    }
}

extension Value {
    package var errorText: String? { if case .error(let text) = self { text } else { nil } }

    /// Whether it is an error that asking again may get past.
    package var isPassingError: Bool { errorText.map(TemporaryErrors.allowsRetry) ?? false }

    /// The `name:value` lines of an `INFO` reply.
    package var infoFields: [String: String] {
        if case .error = self { return [:] }
        var fields: [String: String] = [:]
        for line in (text ?? "").split(whereSeparator: \.isNewline) {
            guard !line.hasPrefix("#"), let colon = line.firstIndex(of: ":") else { continue }
            fields[String(line[..<colon])] = String(line[line.index(after: colon)...])
        }
        return fields
    }
}
