// SPDX-License-Identifier: Apache-2.0

import Testing

@Suite struct `Users by HTTP` {
    private let web = WebHarness()
    // bob:secret
    private let bob = "Host: localhost\r\nAuthorization: Basic Ym9iOnNlY3JldA=="

    @Test func `they say who they are, and may do what they may by any way`() {
        _ = web.gateway.user("+@read ~a*")
        #expect(web.ask("PUT /v1/kv/a", body: "1") == "204")
        #expect(web.ask("GET /v1/kv/a", bob) == "200 1")
        #expect(
            web.ask("GET /v1/kv/b", bob)
                == "403 {\"error\":\"NOPERM\",\"message\":\"No permissions to access"
                + " a key\",\"outcome\":\"not executed\"}\n")
        #expect(web.ask("PUT /v1/kv/a", bob, body: "2").hasPrefix("403"))
        #expect(web.ask("DELETE /v1/cluster/members/1", bob).hasPrefix("403"))
        #expect(web.ask("GET /v1/events", bob).hasPrefix("403"))
        // bob:wrong, then nobody again
        let wrong = "Host: localhost\r\nAuthorization: Basic Ym9iOndyb25n"
        #expect(web.ask("GET /v1/kv/a", wrong).hasPrefix("401"))
        #expect(web.ask("GET /v1/kv/b").hasPrefix("404"))
    }

    @Test(arguments: ["-multi", "-exec", "-kv.revision"])
    func `who may not make a condition changes nothing without it`(rule: String) {
        _ = web.gateway.user("+@all \(rule) ~a")
        #expect(web.ask("PUT /v1/kv/a", bob, body: "1") == "204")
        #expect(web.ask("PUT /v1/kv/a?if-revision=999", bob, body: "2").hasPrefix("40"))
        #expect(web.ask("DELETE /v1/kv/a?if-revision=999", bob).hasPrefix("40"))
        let chunked =
            "PUT /v1/kv/a?if-revision=999 HTTP/1.1\r\n\(bob)\r\n"
            + "Transfer-Encoding: chunked\r\n\r\n1\r\n3\r\n0\r\n\r\n"
        #expect(web.send(chunked.utf8).hasPrefix("HTTP/1.1 40"))
        #expect(web.ask("GET /v1/kv/a") == "200 1")
    }

    @Test(arguments: ["off", "<secret", "-kv.watch"])
    func `who would not be let in again is sent away`(rule: String) {
        let (admin, byRESP) = (web.gateway.connect(), web.gateway.user("+@all ~*"))
        #expect(web.ask("GET /v1/events", bob).hasPrefix("200"))
        #expect(admin.call("ACL SETUSER bob >another") == "+OK" && !web.isDismissed)
        #expect(admin.call("ACL SETUSER bob \(rule)") == "+OK" && web.isDismissed)
        #expect(byRESP.call("PING") == "+PONG")
    }

    @Test func `who came without a password is sent away once there is one`() {
        #expect(web.ask("PUT /v1/kv/a", body: "1") == "204")
        #expect(web.gateway.connect().call("ACL SETUSER default >new") == "+OK" && web.isDismissed)
    }

    @Test func `no snapshot is taken for who may not have it`() {
        _ = web.gateway.user("+@read ~*")
        #expect(web.ask("GET /v1/snapshot", bob).hasPrefix("403") && !web.asks)
    }
}
