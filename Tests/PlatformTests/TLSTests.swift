// SPDX-License-Identifier: Apache-2.0

import Certificates
import Fuzzing
import Testing

@testable import SwiftRaftPlatform

@Suite(.needsOpenSSL, .timeLimit(.minutes(2))) struct `TLS` {
    /// Sends back what it gets.
    private final class Echo: IOHandler {
        let loop: EventLoop
        let socket: Socket
        var registration: Registration?
        var buffer = IOBuffer(limit: 100_000)

        init(_ loop: EventLoop, _ socket: Socket) throws(SystemError) {
            self.loop = loop
            self.socket = socket
            registration = try loop.register(socket.descriptor, interest: .read, handler: self)
        }

        func ready(_ events: ReadyEvents) {
            guard let registration else { return }
            do throws(SystemError) {
                if events.contains(.readable), try buffer.readOnce(from: socket) == .endOfFile {
                    loop.unregister(registration)
                    return socket.close()
                }
                _ = try buffer.writeOnce(to: socket)
                var interest: Interest = buffer.availableCount > 17 << 10 ? .read : []
                if !buffer.isEmpty { interest.insert(.write) }
                loop.modify(registration, interest: interest)
            } catch {
                loop.unregister(registration)
                socket.close()
            }
        }
    }

    /// An echo server on a thread of its own.
    private final class Server: @unchecked Sendable {
        let loop: EventLoop
        let address: SocketAddress
        let credentials: TLSCredentials
        let refusals = Locked<[TLSError]>([])

        init(_ files: TLSFiles, demand: CertificateDemand = .none) throws {
            let loop = try EventLoop(name: "tls")
            self.loop = loop
            credentials = try TLSCredentials(files)
            let listener = try TCP.listen(on: .loopback(port: 0))
            address = try TCP.localAddress(of: listener)
            let reception = TLSReception(
                credentials, demand: demand, loop: loop, hint: "speak TLS\n"
            ) { socket, _ in
                _ = try? Echo(loop, socket)
            } refused: { [refusals] _, reason in
                refusals.withLock { $0.append(reason) }
            }
            let handler = Handler()
            handler.onReady = { _ in
                while reception.hasRoom(), let (fd, peer) = try? TCP.accept(listener) {
                    reception.welcome(fd, from: peer)
                }
            }
            _ = try loop.register(listener, interest: .read, handler: handler)
            loop.start { listener.close() }
        }

        deinit { loop.stop() }

        func connect(_ files: TLSFiles, to place: String = "127.0.0.1:1") throws -> Socket {
            try Socket.connected(
                to: address, at: place, TLSContext(files), timeoutMilliseconds: 10_000)
        }

        /// What comes back of a few bytes.
        func answer(to files: TLSFiles) throws -> String {
            let socket = try connect(files)
            defer { socket.close() }
            return String(
                decoding: try TLS.exchange(Array("hello".utf8), over: socket), as: UTF8.self)
        }

        /// Why no answer comes: what the client is told, and what the server's program is.
        func refusal(of files: TLSFiles) throws -> (client: String, server: String?) {
            refusals.withLock { $0 = [] }
            let client: String
            do {
                let answer = try answer(to: files)
                return ("answered: \(answer)", nil)
            } catch let error as TLSError {
                client = error.description
            }
            #expect(eventually { refusals.withLock { !$0.isEmpty } })
            return (client, refusals.withLock { $0.last?.description })
        }
    }

    private static func exchange(
        _ sent: [UInt8], over socket: Socket, pieces: Int = .max
    ) throws -> [UInt8] {
        var unsent = sent[...]
        var received: [UInt8] = []
        while received.count < sent.count {
            let events = try socket.descriptor.wait(
                for: unsent.isEmpty ? .read : [.read, .write], timeoutMilliseconds: 10_000)
            guard !events.isEmpty else { break }
            do throws(SystemError) {
                if events.contains(.writable),
                    case .bytes(let count) = try socket.write(Array(unsent.prefix(pieces)))
                {
                    unsent = unsent.dropFirst(count)
                }
                if events.contains(.readable),
                    try socket.read(appendingTo: &received) == .endOfFile
                {
                    break
                }
            } catch {
                throw socket.failure.map { $0 as any Error } ?? error
            }
        }
        return received
    }

    private static func with(
        _ body: @escaping @Sendable (Certificates) throws -> Void
    ) async throws {
        try await onThread {
            try withTemporaryDirectory { try body(Certificates(in: $0)) }
        }
    }

    @Test(.slow) func `what is sent comes as it is, in pieces of any size`() async throws {
        try await Self.with { certificates in
            let server = try Server(certificates.files("server"))
            for (count, pieces) in [(3_000_000, Int.max), (50_000, 7), (300_000, 16_385)] {
                let socket = try server.connect(certificates.files(nil), to: "localhost:1")
                let sent = (0..<count).map { UInt8(truncatingIfNeeded: $0 &* 13 &+ count) }
                #expect(try Self.exchange(sent, over: socket, pieces: pieces) == sent)
                socket.close()
            }
        }
    }

    @Test func `a server is believed only with a valid certificate for where it is`() async throws {
        try await Self.with { certificates in
            let trusted = certificates.files(nil, revocations: true)
            for (name, reason) in [
                ("expired", "certificate has expired"), ("revoked", "certificate revoked"),
                ("foreign", "unable to get local issuer certificate"),
            ] {
                let server = try Server(certificates.files(name))
                let refusal = try server.refusal(of: trusted)
                #expect(refusal.client == "cannot verify the other side's certificate: \(reason)")
                #expect(
                    refusal.server?.hasPrefix("the other side rejected our certificate") == true)
            }
            let server = try Server(certificates.files("server"))
            #expect(try server.answer(to: trusted) == "hello")
            #expect(
                throws: TLSError("cannot verify the other side's certificate: hostname mismatch")
            ) {
                try server.connect(trusted, to: "example.com:1")
            }
        }
    }

    @Test func `a server that demands certificates serves nobody with a bad one or none`()
        async throws
    {
        try await Self.with { certificates in
            let server = try Server(
                certificates.files("server", revocations: true), demand: .required)
            #expect(try server.answer(to: certificates.files("client")) == "hello")
            for (name, reason) in [
                (nil, "peer did not return a certificate"),
                ("expired", "cannot verify the other side's certificate: certificate has expired"),
                ("revoked", "cannot verify the other side's certificate: certificate revoked"),
                (
                    "foreign",
                    "cannot verify the other side's certificate: unable to get local issuer certificate"
                ),
            ] {
                let refusal = try server.refusal(of: certificates.files(name))
                #expect(refusal.client.hasPrefix("the other side rejected our certificate"))
                #expect(refusal.server == reason)
            }
        }
    }

    @Test func `connections that say nothing don't keep others out`() async throws {
        try await Self.with { certificates in
            let server = try Server(certificates.files("server"))
            let silent = try (0..<TLSReception.capacity + 50).map { _ in
                try TCP.connect(to: server.address)
            }
            #expect(try server.answer(to: certificates.files(nil)) == "hello")
            for socket in silent { socket.close() }
        }
    }

    @Test func `who does not speak TLS is told to`() async throws {
        try await Self.with { certificates in
            let server = try Server(certificates.files("server"))
            let socket = try Socket.connected(
                to: server.address, at: "", nil, timeoutMilliseconds: 10_000)
            let answer = try Self.exchange(Array("PING\r\nPING\r\n".utf8), over: socket)
            #expect(String(decoding: answer, as: UTF8.self) == "speak TLS\n")
            socket.close()
        }
    }

    @Test(.slow)
    func `new connections are made with the files as they are, unless they are of no use`()
        async throws
    {
        try await Self.with { certificates in
            try certificates.run("cp ca.crt trusted.crt")
            let server = try Server(certificates.files("server", trusting: "trusted"))
            let old = try server.connect(certificates.files(nil))
            #expect(try !server.credentials.reload())

            try certificates.run("cp foreign.crt server.crt")
            #expect(throws: TLSError.self) { try server.credentials.reload() }
            #expect(try server.answer(to: certificates.files(nil)) == "hello")

            try certificates.run("cp foreign.key server.key && cp other.crt trusted.crt")
            #expect(try server.credentials.reload())
            #expect(throws: TLSError.self) { try server.answer(to: certificates.files(nil)) }
            let others = certificates.files(nil, trusting: "other")
            #expect(try server.answer(to: others) == "hello")
            #expect(try Self.exchange([1, 2], over: old) == [1, 2])
            old.close()
        }
    }

    @Test func `a file that is missing or holds something else is named`() async throws {
        try await Self.with { certificates in
            var files = certificates.files("server")
            files.key = certificates.directory + "/none.key"
            #expect(throws: TLSError.self) { try TLSContext(files) }
            files = certificates.files("server")
            files.revocations = files.certificate
            let error = #expect(throws: TLSError.self) { try TLSContext(files) }
            #expect(error?.description.contains("no revocation list in") == true)
        }
    }

    @Test(
        .slow,
        arguments: [
            "iconv -t UTF-16", "sed 's/^/  /; s/$/ \\r/'", "tr '\\n' '\\r'", "tr '\\n' ' '",
            "awk '{printf \"%s\\\\n\", $0}'",
        ]) func `PEM files count in any encoding and layout`(filter: String) async throws
    {
        try await Self.with { certificates in
            try certificates.run(
                "for f in server.crt server.key ca.crt; do \(filter) < $f > new && mv new $f; done")
            let server = try Server(certificates.files("server"))
            #expect(try server.answer(to: certificates.files(nil)) == "hello")
        }
    }

    @Test(
        .slow,
        arguments: [
            ("openssl pkey -in server.key -aes256 -passout pass:abcd -out new", "has a passphrase"),
            ("openssl pkey -in server.key -outform DER -out new", "DER"),
            ("cp server.crt new", "swapped"), ("head -n 2 server.key > new", "truncated"),
            ("base64 server.key > new", "base64 -d"),
        ]) func `an unusable key is refused with the cause`(script: String, cause: String)
        async throws
    {
        try await Self.with { certificates in
            try certificates.run(script + "; mv new server.key")
            let error = #expect(throws: TLSError.self) {
                try TLSContext(certificates.files("server"))
            }
            #expect(error?.description.contains(cause) == true)
        }
    }

    @Test(.slow) func `a key goes with its certificate, of whatever kind it is`() async throws {
        try await Self.with { certificates in
            try certificates.run("openssl genpkey -algorithm RSA -out rsa.key")
            var files = certificates.files("server")
            files.key = certificates.directory + "/rsa.key"
            let mismatch = #expect(throws: TLSError.self) { try TLSContext(files) }
            #expect(mismatch?.description.contains("rsa.key is not the private key of") == true)
            files.certificate = nil
            let lack = #expect(throws: TLSError.self) { try TLSContext(files) }
            #expect(lack?.description.contains("without a certificate") == true)
        }
    }

    @Test func `a name that is no host's proves no host`() async throws {
        try await Self.with { certificates in
            try certificates.run(
                """
                openssl req -CA ca.crt -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
                    -nodes -subj /CN=localhost -keyout shop.key -out shop.crt
                """)
            let server = try Server(certificates.files("shop"))
            #expect(
                throws: TLSError("cannot verify the other side's certificate: hostname mismatch")
            ) {
                try server.connect(certificates.files(nil), to: "localhost:1")
            }
        }
    }
}

@Test func `without OpenSSL there is no TLS, and what to install is told`() {
    #expect {
        try OpenSSL("libssl.so.none")
    } throws: { error in
        let text = (error as? TLSError)?.description ?? ""
        return text.contains("libssl.so.none") && text.contains(isDarwin ? "openssl@3" : "libssl3")
    }
}
