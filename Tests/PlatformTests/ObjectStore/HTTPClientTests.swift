// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import SwiftRaftHTTPClient

@Suite struct HTTPClientTests {
    private func body(of text: String, step: Int = 1) throws -> String {
        var parser = ResponseParser()
        var input: ArraySlice<UInt8> = ArraySlice(text.utf8)
        var body: [UInt8] = []
        while true {
            switch try parser.next() {
            case .head: break
            case .body(let bytes): body += bytes
            case .end: return String(decoding: body, as: UTF8.self)
            case nil:
                if input.isEmpty { try parser.endInput() }
                parser.append(Array(input.prefix(step)))
                input = input.dropFirst(step)
            }
        }
    }

    @Test(
        arguments: [
            "Content-Length: 3\r\n\r\nabc", "\r\nabc",
            "Transfer-Encoding: chunked\r\n\r\n1;x\r\na\r\n2\r\nbc\r\n0\r\nT: v\r\n\r\n",
        ], [1, 1000])
    func everyFramingGivesTheSameBody(rest: String, step: Int) throws {
        #expect(
            try body(of: "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n" + rest, step: step)
                == "abc")
    }

    @Test func malformedAndTruncatedResponsesFail() {
        let chunked: String = "Transfer-Encoding: chunked\r\n\r\n"
        for rest in [
            "Content-Length: 4\r\n\r\nabc", "Content-Length: -1\r\n\r\n", chunked + "1\r\na\r\n",
            chunked + "ffffffffffffffff\r\n",
            chunked + "1\r\nab\r\n0\r\n\r\n", "X: \(String(repeating: "x", count: 70_000))\r\n\r\n",
        ] {
            #expect(throws: HTTPClientError.self) {
                try body(of: "HTTP/1.1 200 OK\r\n" + rest, step: 1 << 20)
            }
        }
    }

    @Test func aLineBreakInAHeaderIsRefused() throws {
        let endpoint = try #require(HTTPEndpoint(url: "http://server.invalid"))
        #expect(throws: HTTPClientError.self) {
            try HTTPClientRequest("GET", "/", headers: ["a": "b\r\nc: d"]).head(for: endpoint)
        }
    }

    @Test func aBodyIsStreamedAndItsConnectionIsReused() async throws {
        try await onThread {
            let listener: FileDescriptor = try TCP.listen(on: .loopback(port: 0))
            let url: String = "http://\(try TCP.localAddress(of: listener))"
            let received: Gate = Gate()
            defer { received.open() }
            Thread.spawn(name: "server") {
                defer { listener.close() }
                _ = try? listener.wait(for: .read, timeoutMilliseconds: 30_000)
                guard let socket = try? TCP.accept(listener)?.descriptor else { return }
                defer { socket.close() }
                for _ in 0..<2 {
                    var request: [UInt8] = []
                    _ = try? socket.wait(for: .read, timeoutMilliseconds: 30_000)
                    _ = try? socket.read(appendingTo: &request)
                    _ = try? socket.write(
                        Array(
                            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n".utf8))
                    received.wait()
                    _ = try? socket.write(Array("0\r\n\r\n".utf8))
                }
            }
            let client = try HTTPClient(endpoint: #require(HTTPEndpoint(url: url)))
            #expect(try client.start(HTTPClientRequest("GET", "/")).status == 200)
            #expect(try client.readBody() == [97])
            received.open()
            #expect(try client.readBody() == nil)
            #expect(throws: HTTPClientError.responseTooLarge(limit: 0)) {
                try client.send(HTTPClientRequest("GET", "/"), bodyLimit: 0)
            }
        }
    }

    @Test func aSilentServerCausesATimeout() async throws {
        try await onThread {
            let listener: FileDescriptor = try TCP.listen(on: .loopback(port: 0))
            defer { listener.close() }
            let url: String = "http://\(try TCP.localAddress(of: listener))"
            var timeouts = HTTPClient.Timeouts()
            timeouts.stall = 1
            let client = try HTTPClient(
                endpoint: #require(HTTPEndpoint(url: url)), timeouts: timeouts)
            #expect(throws: HTTPClientError.timeout) {
                try client.send(HTTPClientRequest("GET", "/"))
            }
        }
    }
}
