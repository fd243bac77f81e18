// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftPlatform
import Testing

@Suite(.serialized, .timeLimit(.minutes(1))) struct `Names of a client's endpoints` {
    @Test func `endpoints are checked when a client is made, and looked up when it connects`()
        async throws
    {
        #expect(throws: ClientError.self) { try KVClient(endpoints: ["localhost:port"]) }
        #expect(throws: ClientError.self) { try KVClient(endpoints: []) }
        let server = try ScriptedServer { _ in .reply("+OK\r\n") }
        defer { server.stop() }
        let client = try KVClient(endpoints: ["localhost:\(server.address.port)"])
        #expect(try await client.call("GET", "a") == .simpleString("OK"))
        await client.close()
    }

    /// Whether this machine calls two addresses `localhost`.
    private static var hasTwoLocalhosts: Bool {
        (try? SocketAddress.all(parsing: "localhost:1"))?.count == 2
    }

    @Test(.enabled(if: Self.hasTwoLocalhosts))
    func `a name stands for all of its addresses, which take turns`() async throws {
        let four = try ScriptedServer { _ in .replyAndClose("+four\r\n") }
        let six = try ScriptedServer(on: SocketAddress(parsing: "[::1]:\(four.address.port)")) {
            _ in .replyAndClose("+six\r\n")
        }
        defer { for server in [four, six] { server.stop() } }
        let client = try KVClient(endpoints: ["localhost:\(four.address.port)"])
        var seen: Set<String?> = []
        for _ in 0..<4 { seen.insert(try await client.call("GET", "a").text) }
        #expect(seen == ["four", "six"])
        await client.close()
    }

    @Test(.enabled(if: Self.hasTwoLocalhosts))
    func `an address of a name where nobody listens is passed over at once`() async throws {
        let server = try ScriptedServer(on: SocketAddress(parsing: "[::1]:0")) { _ in
            .reply("+OK\r\n")
        }
        defer { server.stop() }
        var options = KVClient.Options()
        options.retries.rounds = 1
        let client = try KVClient(
            endpoints: ["localhost:\(server.address.port)"], options: options)
        #expect(try await client.call("GET", "a") == .simpleString("OK"))
        await client.close()
    }
}
