// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVGateway
import KVStateMachine
import KVWeb
import Raft
import Testing

@testable import KVControl

/// A client that speaks HTTP to a gateway between it and a store.
final class WebHarness {
    let gateway: GatewayHarness
    let site: WebSite
    private let client: GatewayHarness.Client
    private(set) var session = WebSession(maximumValueBytes: 32 << 20)
    private var question: WebQuestion?

    convenience init(password: String? = nil, site: WebSite = WebSite()) {
        let gateway = GatewayHarness {
            $0.password = password.map { PasswordHash(of: Array($0.utf8)) }
        }
        self.init(gateway, site: site)
    }

    /// One more client of a gateway.
    init(_ gateway: GatewayHarness, site: WebSite = WebSite()) {
        self.gateway = gateway
        client = gateway.connect(kind: .http)
        self.site = site
    }

    func hangUp() { client.hangUp() }

    /// Sends bytes, and returns what comes back when all is done.
    func send(_ bytes: some Collection<UInt8>) -> String {
        String(decoding: pass(bytes), as: UTF8.self)
    }

    /// The same, for answers that are no text.
    func pass(_ bytes: some Collection<UInt8>) -> [UInt8] {
        Array(bytes).withUnsafeBytes { session.received($0, site) }
        var answer: [UInt8] = []
        var hasMore = true
        while hasMore {
            session.goOn(site)
            let commands = session.takeCommands()
            client.send(String(decoding: commands, as: UTF8.self))
            gateway.run()
            let replies = Array(client.received.utf8)
            hasMore = !commands.isEmpty || !replies.isEmpty || session.hasOutput
            var offset = 0
            repeat {
                offset += replies[offset...].withUnsafeBytes { session.replied($0) }
                _ = session.send {
                    answer += $0
                    return $0.count
                }
            } while offset < replies.count
        }
        return answer
    }

    /// Sends a request, and returns status and body of the response.
    func ask(_ line: String, _ fields: String = "Host: localhost:8080", body: String = "") -> String
    {
        let length = body.isEmpty ? "" : "Content-Length: \(body.utf8.count)\r\n"
        return Self.short(send("\(line) HTTP/1.1\r\n\(fields)\r\n\(length)\r\n\(body)".utf8))
    }

    /// Status and body of a response.
    private static func short(_ response: String) -> String {
        let status = response.split(separator: " ").dropFirst().first ?? ""
        let text = response.firstRange(of: "\r\n\r\n").map { response[$0.upperBound...] } ?? ""
        return text.isEmpty ? String(status) : "\(status) \(text)"
    }

    /// Answers what the member's shell was asked for.
    func answer(_ report: MemberReport) -> String {
        Self.short(String(decoding: answerInFull(report), as: UTF8.self))
    }

    /// Whether something is to be found out by the member's shell.
    var asks: Bool {
        question = question ?? session.takeQuestion()
        return question != nil
    }

    var isClosing: Bool { session.isClosing }
    var isDismissed: Bool { client.isClosed }
    var isBroken: Bool { session.isBroken }

    /// The same, with all that the response has.
    func answerInFull(_ report: MemberReport) -> [UInt8] {
        #expect(asks)
        question = nil
        session.answer(report)
        return pass([])
    }
}

@Suite struct `Keys by HTTP` {
    @Test func `are written, read and removed as the bytes they are`() {
        let web = WebHarness()
        #expect(web.ask("GET /v1/kv/a%2Fb").hasPrefix("404 {\"error\":\"NOTFOUND\""))
        #expect(web.ask("PUT /v1/kv/a%2Fb", body: "1\r\n2") == "204")
        #expect(web.ask("GET /v1/kv/a/b") == "200 1\r\n2")
        #expect(web.ask("HEAD /v1/kv/a/b") == "200")
        #expect(web.ask("DELETE /v1/kv/a/b") == "204")
        #expect(web.ask("DELETE /v1/kv/a/b").hasPrefix("404"))
    }

    @Test func `expire, and can be set on condition that they don't exist`() {
        let web = WebHarness()
        #expect(web.ask("PUT /v1/kv/a?ttl=5&nx", body: "1") == "204")
        #expect(web.ask("PUT /v1/kv/a?nx", body: "2").hasPrefix("409 {\"error\":\"EXISTS\""))
        let get = "GET /v1/kv/a HTTP/1.1\r\nHost: [::1]\r\n\r\n"
        #expect(web.send(get.utf8).contains("X-KV-TTL: 5.000\r\n"))
        web.gateway.tick(milliseconds: 5000)
        #expect(web.ask("GET /v1/kv/a").hasPrefix("404"))
    }

    @Test(.slow)
    func `are answered in order when requests follow each other, however they are cut`() {
        let text =
            "PUT /v1/kv/a HTTP/1.1\r\nHost: x.localhost\r\nContent-Length: 3\r\n\r\nabc"
            + "GET /v1/kv/a HTTP/1.1\r\nHost: 10.0.0.1\r\n\r\n"
            + "PUT /v1/kv/a HTTP/1.1\r\nHost: x.localhost\r\nTransfer-Encoding: chunked\r\n\r\n"
            + "2\r\nde\r\n1\r\nf\r\n0\r\n\r\n"
            + "GET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
        let whole = WebHarness().send(text.utf8)
        #expect(
            whole.split(separator: "HTTP/1.1 ").map { $0.prefix(3) } == [
                "204", "200", "204", "200",
            ])
        #expect(whole.contains("\r\n\r\nabcHTTP/1.1") && whole.hasSuffix("\r\n\r\ndef"))
        for cut in 1..<text.utf8.count {
            let web = WebHarness()
            let answer = web.send(text.utf8.prefix(cut)) + web.send(text.utf8.dropFirst(cut))
            #expect(answer == whole)
            #expect(web.isClosing)
        }
    }

    @Test func `are not touched by a request that is not understood as a whole`() {
        let web = WebHarness()
        for line in [
            "PUT /v1/kv/a?if-revision=x", "DELETE /v1/kv/a?nx", "PUT /v1/kv/a?ttl=0",
            "PUT /v1/kv/a?ttl=x",
            "PUT /v1/kv/", "PUT /v1/kv/%4", "GET /v1/kv/a?consistency=none",
        ] {
            #expect(web.ask(line).hasPrefix("400 {\"error\":\"BADREQUEST\""), "\(line)")
        }
        #expect(web.ask("POST /v1/kv/a").hasPrefix("405"))
        #expect(web.ask("GET /v1/").hasPrefix("404"))
        #expect(WebHarness().ask("DELETE /v1/kv/a", body: "why").hasPrefix("400"))
        #expect(web.ask("GET /v1/kv/a").hasPrefix("404"))
    }

    @Test func `are refused to who does not say the password, and then not even begun`() {
        let web = WebHarness(password: "open sesame")
        let host = "Host: localhost\r\n"
        #expect(web.ask("GET /v1/kv/a").hasPrefix("401 {\"error\":\"NOAUTH\""))
        #expect(web.ask("GET /v1/kv/a", host + "Authorization: Bearer x").hasPrefix("401"))
        let basic = host + "Authorization: Basic Om9wZW4gc2VzYW1l"
        #expect(web.ask("PUT /v1/kv/a", basic, body: "1") == "204")
        #expect(web.ask("GET /v1/kv/a", host + "Authorization: Bearer open sesame") == "200 1")
        #expect(web.ask("GET /v1/kv/a").hasPrefix("401"), "a later request has to say it again")
        #expect(web.ask("GET /v1/kv/a", basic) == "200 1")
        let wrong = host + "Authorization: Bearer open barley"
        for _ in 1...2 {
            #expect(web.ask("DELETE /v1/kv/a", wrong).hasPrefix("401"))
            #expect(web.ask("PUT /v1/kv/a", wrong, body: "2").hasPrefix("401"))
        }
        #expect(web.ask("GET /v1/kv/a", basic) == "200 1", "nothing was done for a wrong password")
        let long = String(repeating: "x", count: 100_000)
        #expect(web.ask("PUT /v1/kv/a", body: long).hasPrefix("401"))
    }

    @Test func `are told to be in doubt when a write's outcome is unknown`() {
        let web = WebHarness()
        let request = "DELETE /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n"
        Array(request.utf8).withUnsafeBytes { web.lose($0) }
        let answer = web.takeAnswer()
        #expect(answer.contains("503"))
        #expect(answer.hasSuffix("\"outcome\":\"unknown\"}\n"))
    }
}

extension WebHarness {
    /// Has a request come to the gateway, which then ends its connection.
    func lose(_ request: UnsafeRawBufferPointer) {
        session.received(request, site)
        _ = session.takeCommands()
        session.gatewayEnded()
    }

    /// What is to be sent.
    func takeAnswer() -> String {
        var answer: [UInt8] = []
        _ = session.send {
            answer += $0
            return $0.count
        }
        return String(decoding: answer, as: UTF8.self)
    }
}

@Suite struct `Members and leaders by HTTP` {
    @Test func `another leader is asked for, and told`() throws {
        let web = WebHarness()
        #expect(web.ask("POST /v1/cluster/transfer-leadership?to=2") == "")
        let round = try #require(web.gateway.transfers.first)
        #expect(round.successor == MemberID(2))
        round.finish(.success(try #require(MemberID(2))))
        #expect(web.send([]).hasSuffix("\r\n\r\n{\"leader\":2}\n"))
    }

    @Test func `a successor that has not taken over in time still may`() throws {
        let web = WebHarness()
        _ = web.ask("POST /v1/cluster/transfer-leadership")
        let round = try #require(web.gateway.transfers.first)
        round.finish(.failure(.notTakenOver(by: nil, leader: MemberID(1))))
        let answer = web.send([])
        #expect(answer.hasPrefix("HTTP/1.1 503") && answer.contains(#""outcome":"unknown""#))
    }

    private static let changes: [(String, MembershipChange)] = [
        ("POST /v1/cluster/members?address=d:7379", .add(address: "d:7379")),
        (
            "POST /v1/cluster/members?address=d:7379&learner",
            .add(address: "d:7379", isLearner: true)
        ),
        ("DELETE /v1/cluster/members/65535", .remove(.highest)),
        ("POST /v1/cluster/members/65535/promote", .promote(.highest)),
        ("POST /v1/cluster/members/65535/demote", .demote(.highest)),
    ]

    @Test(arguments: changes)
    func `members are added and removed`(line: String, change: MembershipChange) throws {
        let web = WebHarness()
        #expect(web.ask(line) == "")
        let round = try #require(web.gateway.memberChanges.first)
        #expect(round.changes == [change])
        round.finish(.failure(.noVoterLeft))
        #expect(web.send([]).contains("would leave no voter"))
    }

    @Test func `what is not understood is not passed over`() {
        let web = WebHarness()
        for line in [
            "POST /v1/cluster/members", "POST /v1/cluster/members?address=d",
            "DELETE /v1/cluster/members/x",
            "POST /v1/cluster/transfer-leadership?from=1", "POST /v1/cluster/members/x/promote",
        ] {
            #expect(web.ask(line).hasPrefix("400"), "\(line)")
        }
        #expect(web.ask("GET /v1/cluster/members").hasPrefix("405"))
        #expect(web.ask("DELETE /v1/cluster/members/2/promote").hasPrefix("405"))
        for path in ["else", "members/2/crown", "members/2/promote/3"] {
            #expect(web.ask("POST /v1/cluster/\(path)").hasPrefix("404"), "\(path)")
        }
    }
}

@Suite struct `Who may speak HTTP to a member` {
    private let site = WebSite(names: ["KV.example"], pages: ["127.0.0.1:8081", "10.0.0.2:8080"])

    @Test(arguments: [
        ("localhost:8080", nil), ("127.0.0.1:8080", nil), ("[::1]:8080", nil), ("kv.example", nil),
        ("localhost:8080", "http://localhost:8080"), ("localhost:8080", "http://localhost:8081"),
        ("127.0.0.1:8080", "http://10.0.0.2:8080"), ("kv.example", "https://kv.example"),
    ]) func `is whoever calls it by its name, from our pages or none`(host: String, origin: String?)
    {
        let origin = origin.map { "\r\nOrigin: \($0)" } ?? ""
        #expect(WebHarness(site: site).ask("PUT /v1/kv/a", "Host: \(host)\(origin)") == "204")
    }

    @Test(arguments: [
        ("evil.example", nil), ("1.2.3.4.evil.example", nil), ("localhost.evil.example:8080", nil),
        ("evil.example:8080", "http://evil.example:8080"),
        ("localhost:8080", "http://evil.example"),
        ("localhost:8080", "null"), ("localhost:8080", "http://localhost:9999"),
        ("127.0.0.1:8080", "http://10.0.0.2:8081"),
    ]) func `is no page from elsewhere, whatever its name points to`(host: String, origin: String?)
    {
        let web = WebHarness(site: site)
        let origin = origin.map { "\r\nOrigin: \($0)" } ?? ""
        let answer = web.ask("PUT /v1/kv/a", "Host: \(host)\(origin)")
        #expect(answer.hasPrefix("421") || answer.hasPrefix("403"))
        #expect(web.gateway.statistics.commandsProcessed == 0)
    }
}

@Suite struct `An HTTP session` {
    @Test func `gives up who is slow, but nobody who waits for the member`() {
        var idle = WebSession(maximumValueBytes: 1)
        let verdicts = [1000, 1074, 1075].map { idle.isOverdue(at: $0) }
        #expect(verdicts == [false, false, true])
        func waited(_ text: String, _ seconds: UInt64) -> Bool {
            var session = WebSession(maximumValueBytes: 100)
            Array(text.utf8).withUnsafeBytes { session.received($0, WebSite()) }
            _ = session.isOverdue(at: 1000)
            return session.isOverdue(at: 1000 + seconds)
        }
        #expect(!waited("GET / HT", 9) && waited("GET / HT", 10))
        let put = "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\na"
        #expect(!waited(put, 29) && waited(put, 30))
        #expect(!waited(put + "b", 1_000_000))
    }
}

@Suite struct `Changes by HTTP` {
    @Test func `come as they happen, behind the keys as they are`() {
        let web = WebHarness()
        let client = web.gateway.connect()
        _ = client.call("MSET a/1 1 b 1")
        let request = "GET /v1/events?prefix=a HTTP/1.1\r\nHost: localhost\r\n\r\n"
        let start = web.send(request.utf8)
        #expect(start.hasPrefix("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n"))
        #expect(
            start.hasSuffix(
                """
                \r\n\r\nid
                event: begin
                data: {}

                event: key
                data: {"key":"a/1","path":"/v1/kv/a%2F1","value":"1"}

                id: 1
                event: ready
                data: {}


                """))
        _ = client.call("SET b 2", "SET a \(String(repeating: "x", count: 5000)) PX 10", "DEL a/1")
        #expect(
            web.send([]) == """
                id: 2.2
                event: set
                data: {"key":"a","path":"/v1/kv/a","value":null,"expires":1000010}

                id: 2.3
                event: deleted
                data: {"key":"a/1","path":"/v1/kv/a%2F1"}


                """)
        #expect(!web.isClosing)
    }

    @Test func `go on where a connection was lost`() {
        let web = WebHarness()
        let client = web.gateway.connect()
        _ = client.call("SET a 1")
        _ = client.call("SET a 2")
        let request = "GET /v1/events HTTP/1.1\r\nHost: localhost\r\nLast-Event-ID: 1.1\r\n\r\n"
        let events = web.send(request.utf8)
        #expect(events.contains("id: 2.1\nevent: set") && !events.contains("begin"))
        #expect(WebHarness().ask("GET /v1/events?since=x").hasPrefix("400"))
    }
}
