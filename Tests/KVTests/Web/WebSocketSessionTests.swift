// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVWeb
import Raft
import SwiftRaftHTTP
import Testing

@testable import KVControl

@Suite struct `Changes over a WebSocket` {
    private let web = WebHarness()

    private static let upgrade =
        "Host: localhost\r\nConnection: keep-alive, Upgrade\r\nUpgrade: WebSocket\r\n"
        + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="

    /// Begins as the example of RFC 6455 does.
    private func begin(_ query: String = "") -> String {
        web.send("GET /v1/events\(query) HTTP/1.1\r\n\(Self.upgrade)\r\n\r\n".utf8)
    }

    /// Sends frames, and returns the messages of the server.
    private func say(_ frames: [UInt8]...) -> [String] {
        var rest = web.pass(frames.joined())
        var messages: [String] = []
        while rest.count >= 2 {
            let isLong = rest[1] == 126
            let start = isLong ? 4 : 2
            let count = isLong ? Int(rest[2]) << 8 | Int(rest[3]) : Int(rest[1])
            let kind = [0x81: "", 0x88: "close", 0x89: "ping", 0x8A: "pong "][rest[0]] ?? "?"
            let payload = rest[start..<start + count]
            messages.append(
                kind == "close" && count == 2
                    ? "close \(Int(payload[start]) << 8 | Int(payload[start + 1]))"
                    : kind + String(decoding: payload, as: UTF8.self))
            rest.removeFirst(start + count)
        }
        return messages
    }

    @Test func `begin with the answer that RFC 6455 gives to its example`() {
        let response = begin("?since=NOW")
        #expect(response.hasPrefix("HTTP/1.1 101 Switching Protocols\r\n"))
        #expect(response.contains("Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"))
        #expect(
            response.contains("Connection: Upgrade\r\n")
                && response.hasSuffix(#"{"event":"ready","revision":"0"}"#))
    }

    @Test func `are messages of JSON, behind the keys as they are`() {
        let client = web.gateway.connect()
        _ = client.call("SET a 1")
        #expect(begin().contains(#"{"event":"begin","revision":null}"#))
        _ = client.call("SET b 2", "DEL a")
        #expect(
            say() == [
                #"{"event":"set","revision":"2.1","key":"b","path":"/v1/kv/b","value":"2"}"#,
                #"{"event":"deleted","revision":"2.2","key":"a","path":"/v1/kv/a"}"#,
            ])
    }

    @Test func `go on until the client says that it was all`() {
        _ = begin("?since=NOW")
        #expect(say(clientFrame(0x89, "there?".utf8)) == ["pong there?"])
        #expect(say(clientFrame(0x8A, [])) == [] && !web.isClosing)
        #expect(say(clientFrame(0x88, [3, 0xE8])) == ["close 1000"])
        #expect(web.isClosing)
    }

    @Test(arguments: [
        (clientFrame(0x81, "hello".utf8), 1003), ([0x81, 0x01, 0x41], 1002),
        (clientFrame(0x81, Array(repeating: 65, count: 126)), 1009),
        (clientFrame(0x81, [0xFF]), 1007),
    ])
    func `end for who says something else`(frame: [UInt8], code: Int) {
        _ = begin("?since=NOW")
        _ = web.gateway.connect().call("SET a 1")
        #expect(say(frame, clientFrame(0x89, [])) == ["close \(code)"])
        #expect(web.isClosing)
    }

    @Test func `end with a word when the member stops`() {
        _ = begin("?since=NOW")
        [].withUnsafeBytes { web.lose($0) }
        #expect(say() == ["close 1001"])
    }

    @Test func `are not made of a request that is none for them`() {
        func ask(_ old: String, _ new: String) -> String {
            web.ask("GET /v1/events", Self.upgrade.replacing(old, with: new))
        }
        #expect(ask("Version: 13", "Version: 8").hasPrefix("426"))
        #expect(ask("dGhl", "").hasPrefix("400"))
        #expect(ask("keep-alive, Upgrade", "keep-alive").hasPrefix("400"))
        #expect(web.ask("POST /v1/events", Self.upgrade).hasPrefix("405"))
        let foreign = Self.upgrade + "\r\nOrigin: http://evil.example"
        #expect(web.ask("GET /v1/events", foreign).hasPrefix("403"))
    }
}

@Suite struct `A backup by HTTP` {
    /// Asks for a backup of a member whose snapshot has everything up to an entry.
    private func begin(_ web: WebHarness, through index: UInt64) throws -> String {
        #expect(web.send("GET /v1/snapshot HTTP/1.1\r\nHost: localhost\r\n\r\n".utf8).isEmpty)
        var report = try `What a member tells by HTTP`().report()
        report.status.snapshotIndex = LogIndex(index)
        return String(decoding: web.answerInFull(report), as: UTF8.self)
    }

    @Test func `comes in chunks, the last of which says that it is whole`() throws {
        let web = WebHarness()
        var answer = try begin(web, through: 7)
        let parts = [[UInt8](repeating: 65, count: 64 << 10), Array("end".utf8)]
        for (place, part) in parts.enumerated() {
            let next = web.gateway.snapshotParts.popLast()
            let round = try #require(next)
            #expect(round.index.rawValue == 7 && round.offset == place << 16)
            round.finish(part)
            answer += web.send([])
        }
        #expect(answer.hasPrefix("HTTP/1.1 200 OK\r\n"))
        #expect(answer.contains("\r\nTransfer-Encoding: chunked\r\n"))
        #expect(
            answer.contains("\r\n\r\n10000\r\nAAA")
                && answer.hasSuffix("A\r\n3\r\nend\r\n0\r\n\r\n"))
        #expect(web.ask("GET /livez") == "200 ok\n", "the connection goes on")
    }

    @Test func `is broken off when the member has it no more, so that nobody takes it for whole`()
        throws
    {
        let web = WebHarness()
        _ = try begin(web, through: 7)
        for part in [[UInt8](repeating: 65, count: 64 << 10), nil] {
            let next = web.gateway.snapshotParts.popLast()
            let round = try #require(next)
            round.finish(part)
            #expect(!web.send([]).contains("0\r\n\r\n"))
        }
        #expect(web.isBroken && web.isClosing)
    }
}
