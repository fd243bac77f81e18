// SPDX-License-Identifier: Apache-2.0

import KVGateway
import SwiftRaftPlatform

/// The listening sockets for Redis, Sentinel, proxy and HTTP clients.
struct ClientPorts {
    let client: ClientListener
    let sentinel: SentinelPort?
    let proxy: ClientListener?
    let http: ClientListener
    let unix: ClientListener?

    private static let clientHint =
        "-ERR this port requires TLS; connect with --tls --cacert FILE\r\n"
    private static let webHint =
        "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\nThis port requires TLS; use https://\n"

    /// Binds the ports.
    /// - Parameter loop: The loop that accepts connections.
    init(_ options: ServerOptions, loop: EventLoop) throws(SystemError) {
        client = try ClientListener(options.clientAddress, loop: loop)
        proxy = try options.sharding.proxyAddress.map { address throws(SystemError) in
            try ClientListener(address, loop: loop)
        }
        http = try Self.listenForHTTP(options, loop)
        sentinel = try SentinelPort(options, client: client.address, loop: loop)
        unix = options.unixSocket.address.map { address in
            do throws(SystemError) {
                let file: UnixSocket = try UnixSocket(
                    listeningAt: address, mode: options.unixSocket.mode)
                return ClientListener(file, at: address, loop: loop)
            } catch {
                KVD.fail(.failure, "cannot use --unix-socket: \(UnixSocket.advice(for: error))")
            }
        }
    }

    /// Begins to accept HTTP connections. Call it before the loop runs.
    func startHTTP(_ encryption: Encryption?, servedBy threads: ClientThreads) throws(SystemError) {
        try http.start(encryption, hint: Self.webHint) { threads.acceptHTTP($0, from: $1) }
    }

    /// Begins to accept all other connections. Call it on any thread.
    func startClients(_ encryption: Encryption?, servedBy threads: ClientThreads) {
        nonisolated(unsafe) let ports: ClientPorts = self
        nonisolated(unsafe) let threads: ClientThreads = threads
        threads.acceptLoop.perform {
            do throws(SystemError) { try ports.start(encryption, servedBy: threads) } catch {
                KVD.fail(.failure, "\(error)")
            }
        }
    }

    private func start(_ encryption: Encryption?, servedBy threads: ClientThreads)
        throws(SystemError)
    {
        try client.start(encryption, hint: Self.clientHint) {
            threads.accept($0, from: $1, as: .client)
        }
        try sentinel?.listener.start(encryption, hint: Self.clientHint) {
            threads.accept($0, from: $1, as: .sentinel)
        }
        try proxy?.start(encryption, hint: Self.clientHint) {
            threads.accept($0, from: $1, as: .proxy)
        }
        try unix?.start(nil, hint: "") { threads.accept($0, from: $1, as: .proxy) }
    }

    /// Closes the ports. Call it on their loop.
    func stop() {
        client.stop()
        sentinel?.listener.stop()
        proxy?.stop()
        unix?.stop()
        http.stop()
    }

    static let defaultHTTPPort: UInt16 = 8080

    /// Binds the configured address. Without one it binds the preferred port, or any free port if that is taken.
    private static func listenForHTTP(
        _ options: ServerOptions, _ loop: EventLoop
    ) throws(SystemError) -> ClientListener {
        if let address = options.httpAddress {
            return try ClientListener(address, loop: loop)
        }
        let preferred: UInt16 =
            Process.environment[Settings.preferredHTTPPortVariable].flatMap { UInt16($0) }
            ?? defaultHTTPPort
        do throws(SystemError) {
            return try ClientListener(.loopback(port: preferred), loop: loop)
        } catch {
            return try ClientListener(.loopback(port: 0), loop: loop)
        }
    }
}
