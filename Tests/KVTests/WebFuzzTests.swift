// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVServer
import KVWeb
import Raft
import SwiftRaftHTTP
import Testing

@Suite struct `Whatever is sent by HTTP` {
    private static let host = "Host: localhost\r\n"
    private static let upgrade =
        "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"

    /// What clients say who mean well.
    private static let requests: [[UInt8]] =
        [
            "PUT /v1/kv/a?ttl=9&nx HTTP/1.1\r\n\(host)Content-Length: 3\r\n\r\nabc",
            "PUT /v1/kv/a?if-revision=0 HTTP/1.1\r\n\(host)Idempotency-Key: 1\r\nContent-Length: 3\r\n\r\nabc",
            "PUT /v1/kv/b HTTP/1.1\r\n\(host)Transfer-Encoding: chunked\r\n\r\n2\r\nde\r\n1\r\nf\r\n0\r\n\r\n",
            "PUT /v1/kv/b HTTP/1.1\r\n\(host)Expect: 100-continue\r\nContent-Length: 1\r\n\r\n1",
            "GET /v1/kv/a HTTP/1.1\r\n\(host)\r\n",
            "GET /v1/kv?prefix=a&limit=2 HTTP/1.1\r\n\(host)\r\n",
            "DELETE /v1/kv/a?if-revision=3 HTTP/1.1\r\n\(host)\r\n",
            "POST /v1/key/list?key=l&db=1 HTTP/1.1\r\n\(host)Content-Length: 1\r\n\r\nx",
            "DELETE /v1/key/list?key=l&db=1&index=0 HTTP/1.1\r\n\(host)\r\n",
            "GET /v1/key?key=l&db=1&limit=2&after=1 HTTP/1.1\r\n\(host)\r\n",
            "GET /v1/keys?db=1&limit=2 HTTP/1.1\r\n\(host)\r\n",
            "GET /v1/cluster HTTP/1.1\r\n\(host)Authorization: Basic eDp5\r\n\r\n",
            "GET /readyz?verbose HTTP/1.1\r\n\(host)\r\n",
            "OPTIONS /v1/kv/a HTTP/1.1\r\n\(host)\r\n",
            "GET /favicon.svg HTTP/1.1\r\n\(host)Origin: http://localhost\r\n\r\n",
            "POST /v1/cluster/members?address=d:1 HTTP/1.1\r\n\(host)\r\n",
            "GET /v1/snapshot HTTP/1.1\r\n\(host)\r\n", "GET /v1/events HTTP/1.1\r\n\(host)\r\n",
        ].map { Array($0.utf8) } + [
            Array("GET /v1/events?since=NOW HTTP/1.1\r\n\(host)\(upgrade)\r\n".utf8)
                + clientFrame(0x89, "there?".utf8) + clientFrame(0x01, "a".utf8)
                + clientFrame(0x80, "b".utf8) + clientFrame(0x88, [3, 0xE8])
        ]

    /// What makes trouble where it doesn't belong.
    private static let tokens: [[UInt8]] =
        [
            "\r\n", "\n", "\r\n\r\n", " ", ":", "%", "%00", "?", "&", "=", "/", "..", "0\r\n\r\n",
            "Content-Length: 9\r\n", "Transfer-Encoding: chunked\r\n", "Connection: close\r\n",
            "Expect: 100-continue\r\n", "HTTP/1.0", "9999999999999999999", "-1", "\u{e4}",
        ].map { Array($0.utf8) } + [
            [0], [0xFF], [0x88, 0x80, 0, 0, 0, 0], [0x81, 0xFF], [0x89, 0x80],
        ]

    /// Has a client send bytes in pieces, and returns all that it gets.
    private static func answer(
        to bytes: [UInt8], cutAt cuts: [Int], by gateway: GatewayHarness, _ report: MemberReport
    ) -> [UInt8] {
        let web = WebHarness(gateway)
        defer { web.hangUp() }
        var answer: [UInt8] = []
        for (start, end) in zip([0] + cuts, cuts + [bytes.count]) {
            answer += web.pass(bytes[start..<end])
            while web.asks { answer += web.answerInFull(report) }
        }
        return answer
    }

    @Test func `is answered in whole responses, the same however it is cut`() throws {
        let report = try `What a member tells by HTTP`().report()
        let gateways = (GatewayHarness(), GatewayHarness())
        for round in FuzzingRounds(500) {
            var random = SplitMix64(seed: round)
            var bytes = (0..<Int.random(in: 1...3, using: &random)).flatMap { _ in
                Self.requests.randomElement(using: &random) ?? []
            }
            for _ in 0..<Int.random(in: 0...4, using: &random) {
                bytes.alter(with: Self.tokens, using: &random)
            }
            let cuts = (0..<Int.random(in: 0...4, using: &random)).map { _ in
                Int.random(in: 0...bytes.count, using: &random)
            }.sorted()
            let whole = Self.answer(to: bytes, cutAt: [], by: gateways.0, report)
            let cut = Self.answer(to: bytes, cutAt: cuts, by: gateways.1, report)
            let text = String(decoding: bytes, as: UTF8.self).debugDescription
            #expect(whole == cut, "round \(round): \(text) cut at \(cuts)")
            #expect(Self.isWellFormed(whole[...]), "round \(round): \(text)")
            if whole != cut { return }
        }
    }

    /// Whether these are whole responses, one after the other; behind some, messages of a WebSocket.
    private static func isWellFormed(_ bytes: ArraySlice<UInt8>) -> Bool {
        var rest = bytes
        while !rest.isEmpty {
            guard rest.starts(with: "HTTP/1.1 ".utf8),
                let end = rest.firstRange(of: Array("\r\n\r\n".utf8))
            else { return false }
            let head = String(decoding: rest[..<end.upperBound], as: UTF8.self)
            rest = rest[end.upperBound...]
            if head.hasPrefix("HTTP/1.1 101") { return areMessages(rest) }
            // These end with the connection.
            if head.contains("event-stream") || head.contains("chunked") { return true }
            let length = head.split(separator: "\r\n").first { $0.hasPrefix("Content-Length: ") }
                .flatMap { Int($0.dropFirst(16)) }
            guard length ?? 0 <= rest.count else { return false }
            rest = rest.dropFirst(length ?? 0)
        }
        return true
    }

    private static func areMessages(_ bytes: ArraySlice<UInt8>) -> Bool {
        var rest = Array(bytes)
        while rest.count >= 2 {
            guard [0x81, 0x88, 0x89, 0x8A].contains(rest[0]), rest[1] < 127 else { return false }
            let isLong = rest[1] == 126 && rest.count >= 4
            let count = isLong ? 4 + Int(rest[2]) << 8 + Int(rest[3]) : 2 + Int(rest[1])
            // Nothing follows the last one.
            guard count <= rest.count, rest[0] != 0x88 || count == rest.count else { return false }
            rest.removeFirst(count)
        }
        return rest.isEmpty
    }
}
