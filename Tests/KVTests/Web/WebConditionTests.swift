// SPDX-License-Identifier: Apache-2.0

import Testing

@Suite struct `Changes of keys by HTTP` {
    private let web = WebHarness()

    /// The revision that a key has by the header of its response.
    private func revision(of key: String) -> String? {
        let response = web.send("GET /v1/kv/\(key) HTTP/1.1\r\nHost: localhost\r\n\r\n".utf8)
        return response.split(separator: "\r\n").first { $0.hasPrefix("X-KV-Revision: ") }
            .map { String($0.dropFirst(15)) }
    }

    @Test func `are made only if the key has the revision that was read`() throws {
        #expect(web.ask("PUT /v1/kv/a?if-revision=0", body: "1") == "204")
        let first = try #require(revision(of: "a"))
        #expect(web.ask("PUT /v1/kv/a?if-revision=\(first)&ttl=9", body: "2") == "204")
        let second = try #require(revision(of: "a"))
        #expect(first != second)
        for line in ["PUT /v1/kv/a?if-revision=\(first)", "DELETE /v1/kv/a?if-revision=\(first)"] {
            #expect(web.ask(line).hasPrefix("409 {\"error\":\"CHANGED\""))
        }
        #expect(web.ask("PUT /v1/kv/a?if-revision=0&nx").hasPrefix("409"))
        #expect(
            web.ask("PUT /v1/kv/a?if-revision=\(second)&nx").hasPrefix("409 {\"error\":\"EXISTS"))
        #expect(web.ask("GET /v1/kv/a") == "200 2")
        #expect(web.ask("DELETE /v1/kv/a?if-revision=\(second)") == "204")
        #expect(web.ask("GET /v1/kv/a").hasPrefix("404"))
    }

    @Test(arguments: ["", "?if-revision=0"])
    func `are made once, however often they are sent under one name`(condition: String) {
        let named = "Host: localhost\r\nIdempotency-Key: 5f0c"
        #expect(web.ask("PUT /v1/kv/a\(condition)", named, body: "1") == "204")
        #expect(web.ask("PUT /v1/kv/a", body: "2") == "204")
        #expect(web.ask("PUT /v1/kv/a\(condition)", named, body: "1") == "204")
        #expect(web.ask("GET /v1/kv/a") == "200 2", "the repeat has changed it again")
        #expect(
            web.ask("PUT /v1/kv/a\(condition)", named, body: "3").hasPrefix(
                "422 {\"error\":\"IDEMMISMATCH\""))
        let other = "Host: localhost\r\nIdempotency-Key: 5f0d"
        #expect(web.ask("DELETE /v1/kv/a", other) == "204")
        #expect(web.ask("DELETE /v1/kv/a", other) == "204")
        let long = other + String(repeating: "x", count: 64)
        #expect(web.ask("PUT /v1/kv/a", long).hasPrefix("400"))
    }

    @Test func `wait for a value whose length is not said`() {
        let chunks = "Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n"
        let head = "PUT /v1/kv/a?if-revision=0 HTTP/1.1\r\nHost: localhost\r\n"
        #expect(web.send((head + chunks).utf8).hasPrefix("HTTP/1.1 204"))
        #expect(web.send((head + chunks).utf8).hasPrefix("HTTP/1.1 409"))
        #expect(web.ask("GET /v1/kv/a") == "200 abc")
    }
}
