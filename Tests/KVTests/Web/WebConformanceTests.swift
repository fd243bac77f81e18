// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVWeb
import SwiftRaftHTTP
import SwiftRaftPlatform
import Testing

@testable import KVControl

@Suite struct `A failed HTTP request leaves no transaction open` {
    private static let writes = [
        "PUT /v1/kv/b?db=1&if-revision=0", "PUT /v1/key/hash?db=1&key=b&field=f&if-revision=0",
    ]

    @Test(arguments: writes, ["", "\r\nIdempotency-Key: 1"])
    func `when its commands exceed the budget`(line: String, token: String) {
        var statuses: Set<Substring> = []
        for length in stride(from: 760, to: 1000, by: 20) {
            let web = WebHarness(GatewayHarness { $0.maximumCollectedBytes = 1000 })
            #expect(web.ask("PUT /v1/kv/a?db=1", body: "1") == "204")
            let body = String(repeating: "x", count: length)
            statuses.insert(web.ask(line, "Host: localhost" + token, body: body).prefix(3))
            #expect(web.ask("GET /v1/kv/a?db=1") == "200 1", "after \(length) bytes")
        }
        #expect(statuses == ["204", "503"])
    }

    @Test(
        arguments: writes + ["DELETE /v1/key/list?db=1&key=b&index=0"],
        ["-multi", "-exec", "-@write"])
    func `when its user may not run one of its commands`(line: String, rule: String) {
        let web = WebHarness()
        let bob = "Host: localhost\r\nAuthorization: Basic Ym9iOnNlY3JldA=="
        _ = web.gateway.user("+@all \(rule) ~a ~b")
        #expect(web.ask("PUT /v1/kv/a?db=1", body: "1") == "204")
        #expect(web.ask(line, bob + "\r\nIdempotency-Key: 1").hasPrefix("40"))
        #expect(web.ask("GET /v1/kv/a?db=1", bob) == "200 1")
        #expect(web.ask("GET /v1/kv/c?db=1", bob).hasPrefix("403"))
    }
}

@Suite struct `HTTP as in RFC 9110 and 9112` {
    private let web = WebHarness()

    private func response(_ line: String, _ fields: String = "") -> String {
        web.send("\(line)\r\nHost: localhost\r\n\(fields)\r\n".utf8)
    }

    @Test func `every valid form of a request is parsed, wherever it is cut`() {
        let text = """
            \r\nGET HTTP://x:1/a?b HTTP/1.1\r\nHost: [::1]:80\r\n\r\n\r\n\r\n\
            GET https://x?b HTTP/1.2\r\nHost: x\r\nExpect:\r\n\r\nOPTIONS * HTTP/1.0\r\n\r\n\
            PUT /c HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n\
            0000000000000001 ;a=b\r\nv\r\n0\r\n\r\n\r\n
            """
        for cut in 0..<text.utf8.count {
            let parsed = ParsedHTTP(Array(text.utf8), cutAt: [cut])
            #expect(parsed.requests == ["GET /a *", "GET / *", "OPTIONS * *", "PUT /c v*"])
            #expect(parsed.failure == nil)
        }
    }

    @Test(arguments: [
        "GET * HTTP/1.0", "GET http:///a HTTP/1.0", "GET http://u@localhost/ HTTP/1.0",
        "GET / HTTP/a.b",
        "GET / HTTP/1.1\r\nHost: localhost:x", "GET / HTTP/1.1\r\nHost: a b",
        "GET / HTTP/1.1\r\nHost: [::1",
        "GET / HTTP/1.1\r\nHost: [::1]x", String(repeating: "\r\n", count: 9),
        "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked, gzip",
        "PUT /v1/kv/a HTTP/1.0\r\nContent-Range: bytes 0-0/9",
        "PUT /v1/kv/a HTTP/1.0\r\nIdempotency-Key: 1\r\nIdempotency-Key: 2",
        "PUT /v1/kv/a?if-revision=7&if-revision=0 HTTP/1.0",
        "DELETE /v1/cluster/members/2 HTTP/1.0\r\nIf-Match: \"1\"",
    ])
    func `invalid and ambiguous requests get 400`(head: String) {
        #expect(web.send("\(head)\r\n\r\n".utf8).hasPrefix("HTTP/1.1 400"))
    }

    @Test func `an empty line after a request leaves the connection idle`() {
        #expect(response("GET /livez HTTP/1.1", "\r\n").hasSuffix("ok\n"))
        let isIdle = web.session.isIdle
        #expect(isIdle)
    }

    @Test func `the host of a URL overrides the Host header`() {
        #expect(web.ask("GET http://localhost/livez", "Host: other.example") == "200 ok\n")
        #expect(web.ask("GET http://other.example/livez", "Host: localhost").hasPrefix("421"))
    }

    @Test func `an old client gets a long listing without chunks`() {
        _ = web.gateway.connect().call("SET \(String(repeating: "k", count: 40_000)) 1")
        let text = response("GET /v1/kv HTTP/1.0", "Connection: keep-alive\r\n")
        #expect(text.prefix(300).contains("Connection: close\r\n\r\n{\"keys\""))
        #expect(!text.prefix(300).contains("chunked") && text.hasSuffix("kk\"}],\"next\":null}\n"))
        #expect(web.isClosing)
    }

    @Test func `a refused upgrade names the protocol, and that of an old client is ignored`() {
        #expect(
            response("GET /v1/events HTTP/1.1", "Upgrade: websocket\r\n").contains(
                "\r\nUpgrade: websocket\r\n"))
        #expect(
            response("GET /v1/events HTTP/1.0", "Upgrade: websocket\r\n").contains("event-stream"))
    }

    @Test(arguments: ["/v1/kv/a", "/v1/key?key=a", "/livez"])
    func `reads evaluate their conditions`(path: String) {
        _ = web.ask("PUT /v1/kv/a", body: "1")
        for (field, status) in [
            ("If-Match: \"x\"", "412"), ("If-None-Match: *", "304"), ("If-Match: *", "200"),
            ("If-None-Match: \"x\"", "200"),
        ] {
            #expect(web.ask("GET \(path)", "Host: localhost\r\n\(field)").hasPrefix(status))
            #expect(web.ask("GET /v1/kv/b", "Host: localhost\r\n\(field)").hasPrefix("404"))
        }
    }

    @Test func `OPTIONS and a wrong method with a body get the allowed methods`() {
        let allow = "\r\nAllow: GET, HEAD, PUT, DELETE\r\n"
        #expect(web.ask("OPTIONS *") == "204")
        #expect(response("OPTIONS /v1/kv/a HTTP/1.1").contains(allow))
        #expect(response("POST /v1/kv/a HTTP/1.1", "Content-Length: 1\r\n").contains(allow))
        #expect(web.isClosing)
    }

    @Test func `a refused HEAD gets no body`() {
        #expect(web.ask("HEAD /", "Host: a\r\nHost: b") == "400")
    }

    @Test func `a tab can separate connection options`() {
        _ = response("GET /livez HTTP/1.1", "Connection: te,\tclose\r\n")
        #expect(web.isClosing)
    }

    @Test func `dates have the fixed format`() {
        #expect(
            Timestamp(milliseconds: 1_709_175_845_000).httpDate == "Thu, 29 Feb 2024 03:04:05 GMT")
    }
}
