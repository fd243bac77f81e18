// SPDX-License-Identifier: Apache-2.0

import Testing

@Suite struct `Keys of every type by HTTP` {
    private let web = WebHarness()
    // bob:secret
    private let bob = "Host: localhost\r\nAuthorization: Basic Ym9iOnNlY3JldA=="

    private func call(_ command: String) -> String { web.gateway.connect().call(command) }

    private func revision(_ key: String) -> Substring { call("KV.REVISION \(key)").dropFirst() }

    @Test(arguments: [
        ("PUT /v1/key/string?key=k", "v", "string", #""value":"v""#),
        ("PUT /v1/key/hash?key=k&field=f", "v", "hash", #"[{"field":"f","value":"v","ttl":null}]"#),
        ("POST /v1/key/list?key=k", "v", "list", #"[{"index":0,"value":"v"}]"#),
        ("PUT /v1/key/set?key=k&member=m", "", "set", #"[{"member":"m"}]"#),
        ("PUT /v1/key/zset?key=k&member=m&score=-inf", "", "zset", #""score":"-inf"}]"#),
        (
            "POST /v1/key/stream?key=k&id=1-1&field=a&value=1&field=b", "2", "stream",
            #"{"id":"1-1","fields":[{"field":"a","value":"1"},{"field":"b","value":"2"}]}"#
        ),
    ])
    func `are created with a TTL in one database, and described`(
        request: String, body: String, type: String, contents: String
    ) {
        #expect(web.ask(request + "&db=3&if-revision=0&ttl=90", body: body).hasPrefix("20"))
        #expect(web.ask(request + "&db=3&if-revision=0", body: body).contains("CHANGED"))
        let key = web.ask("GET /v1/key?key=k&db=3")
        #expect(key.contains(contents) && key.contains(#""ttl":90.000"#), "\(key)")
        #expect(web.ask("GET /v1/keys?db=3").contains(#"{"key":"k","type":"\#(type)","size":1,"#))
        #expect(web.ask("GET /v1/key?key=k").hasPrefix("404"))
        #expect(web.ask("DELETE /v1/key/ttl?key=k&db=3") == "204")
        #expect(web.ask("GET /v1/key?key=k&db=3").contains(#""ttl":null,"revision""#))
        #expect(web.ask("DELETE /v1/key?key=k&db=3") == "204")
        #expect(web.ask("DELETE /v1/key?key=k&db=3").hasPrefix("404"))
    }

    @Test func `a JSON document is read and written by its paths`() {
        let document = #"{"a":[1,2]}"#
        #expect(web.ask("PUT /v1/key/json?key=k&if-revision=0&ttl=90", body: document) == "204")
        #expect(web.ask("PUT /v1/key/json?key=k&path=$.b", body: "true") == "204")
        #expect(web.ask("PUT /v1/key/json?key=k&path=$.c.d", body: "1").hasPrefix("404"))
        #expect(web.ask("PUT /v1/key/json?key=k", body: "{").hasPrefix("400"))
        #expect(web.ask("DELETE /v1/key/json?key=k&path=$.a%5B0%5D") == "204")
        #expect(web.ask("DELETE /v1/key/json?key=k&path=$.c").hasPrefix("404"))
        #expect(web.ask("GET /v1/key/json?key=k").hasSuffix(#"{"a":[2],"b":true}"#))
        #expect(web.ask("GET /v1/key/json?key=k&path=$.b").hasSuffix("[true]"))
        #expect(web.ask("GET /v1/key/json?key=k&path=INDENT").hasPrefix("400"))
        let key = web.ask("GET /v1/key?key=k")
        #expect(
            key.contains(#""value":"{\"a\":[2],\"b\":true}""#) && key.contains(#""ttl":90.000"#),
            "\(key)")
        #expect(web.ask("GET /v1/keys").contains(#"{"key":"k","type":"ReJSON-RL","size":"#))
    }

    @Test func `a list loses only the element at the index, and only at the given revision`() {
        _ = call("RPUSH l a b a c")
        let stale = revision("l")
        #expect(web.ask("DELETE /v1/key/list?key=l&index=2&if-revision=\(stale)") == "204")
        #expect(web.ask("DELETE /v1/key/list?key=l&index=0&if-revision=\(stale)").hasPrefix("409"))
        #expect(web.ask("DELETE /v1/key/list?key=l&index=3").hasPrefix("404"))
        let page = web.ask("GET /v1/key?key=l&limit=2")
        #expect(page.contains(#""value":"a"},{"index":1,"value":"b"}],"next":"2""#))
        #expect(
            web.ask("GET /v1/key?key=l&limit=2&after=2").contains(
                #"[{"index":2,"value":"c"}],"next":null"#))
    }

    @Test func `replacing the only member of a set keeps the TTL`() {
        _ = (call("SADD s a"), call("EXPIRE s 90"))
        #expect(web.ask("PUT /v1/key/set?key=s&member=b&replace=a") == "204")
        #expect(web.ask("PUT /v1/key/set?key=s&member=b&replace=b") == "204")
        #expect(web.ask("GET /v1/key?key=s").contains(#"[{"member":"b"}]"#))
        #expect(call("TTL s") == ":90")
    }

    @Test(arguments: [
        "POST /v1/key/list?key=k", "POST /v1/key/list?key=k&if-revision=0&ttl=9",
        "POST /v1/key/stream?key=k&field=f",
    ])
    func `a repeat with the same Idempotency-Key adds nothing`(request: String) {
        let named = "Host: localhost\r\nIdempotency-Key: 1"
        let first = web.ask(request, named, body: "v")
        #expect(first.hasPrefix("20") && web.ask(request, named, body: "v") == first)
        #expect(web.ask(request, named, body: "w").hasPrefix("422"))
        #expect(web.ask("GET /v1/key?key=k&limit=0").contains(#""size":1,"#))
    }

    @Test func `a long value is truncated in a page, and whole on its own`() {
        let value = String(repeating: "x", count: 70_000)
        #expect(web.ask("PUT /v1/key/hash?key=h&field=f", body: value) == "204")
        #expect(web.ask("GET /v1/key?key=h").contains(#"eA==","length":70000}"#))
        #expect(web.ask("GET /v1/key/hash?key=h&field=f") == "200 " + value)
        #expect(web.ask("GET /v1/key/hash?key=h&field=g").contains("element not found"))
    }

    @Test(arguments: [
        "GET /v1/key", "GET /v1/key?key=l&db=16", "GET /v1/key?key=l&key=m",
        "GET /v1/key?key=l&after=-1", "GET /v1/key?key=l&after=9223372036854775807",
        "GET /v1/keys?type=hash", "POST /v1/key/list?key=l&ttl=5", "POST /v1/key/list?key=l&nx",
        "PUT /v1/key/list?key=l", "PUT /v1/key/ttl?key=l&ttl=0", "DELETE /v1/key?key=l&index=0",
        "PUT /v1/key/zset?key=z&member=m&score=x&if-revision=0&ttl=9",
        "POST /v1/key/stream?key=z&field=a&field=b", "POST /v1/key/stream?key=z&field=a&id=MAXLEN",
        "DELETE /v1/clients/x",
    ])
    func `an invalid request changes nothing`(request: String) {
        _ = call("RPUSH l a")
        let before = revision("l")
        #expect(web.ask(request).hasPrefix("400"))
        #expect(revision("l") == before && call("DBSIZE") == ":1")
    }

    @Test func `a body is refused where it would be ignored`() {
        #expect(web.ask("PUT /v1/key/set?key=s&member=a", body: "b").hasPrefix("400"))
        #expect(call("DBSIZE") == ":0")
    }

    @Test func `a user who may not select a database does not write to database 0`() {
        _ = web.gateway.user("+@all -select ~*")
        #expect(web.ask("PUT /v1/kv/a?db=1", body: "1") == "204")
        #expect(web.ask("PUT /v1/kv/a?db=1", bob, body: "2").hasPrefix("403"))
        #expect(web.ask("PUT /v1/key/set?key=s&member=m&db=1", bob).hasPrefix("403"))
        #expect(call("DBSIZE") == ":0")
        #expect(web.ask("GET /v1/kv/a?db=1") == "200 1")
    }

    @Test func `a user sees and changes only what its rules allow`() {
        _ = (call("RPUSH a 1 2"), call("RPUSH b 1"), web.gateway.user("+@all -memory -lrem ~a"))
        let keys = web.ask("GET /v1/keys", bob)
        #expect(keys.contains(#"{"key":"a","type":"list","size":2,"memoryBytes":null"#))
        #expect(keys.contains(#"{"key":"b","type":null,"size":null,"#))
        #expect(web.ask("GET /v1/key?key=a", bob).contains(#""warnings":["cannot read memory: "#))
        #expect(web.ask("GET /v1/key?key=b", bob).hasPrefix("403"))
        #expect(web.ask("DELETE /v1/key/list?key=a&index=0", bob).hasPrefix("403"))
        #expect(web.ask("GET /v1/key/list?key=a&index=0") == "200 1")
    }
}
