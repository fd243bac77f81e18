// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftHTTP
import Testing

/// What a parser makes of a client's bytes.
struct ParsedHTTP: Equatable, CustomStringConvertible {
    /// Method, target and body of each request, and a star behind those that are complete.
    var requests: [String] = []
    var failure: HTTPError?

    /// Parses `bytes` as they arrive in pieces.
    init(_ bytes: [UInt8], cutAt cuts: [Int] = [], limits: HTTPLimits = HTTPLimits()) {
        var parser = HTTPRequestParser(limits: limits)
        var buffer: [UInt8] = []
        var start = 0
        for cut in cuts + [bytes.count] where failure == nil {
            buffer += bytes[start..<cut]
            start = cut
            parse(&buffer, with: &parser)
        }
    }

    init(_ text: String, limits: HTTPLimits = HTTPLimits()) {
        self.init(Array(text.utf8), limits: limits)
    }

    private mutating func parse(_ buffer: inout [UInt8], with parser: inout HTTPRequestParser) {
        while true {
            switch parser.parse(buffer.span) {
            case .head(let head, let consumed):
                let target = String(decoding: head.target.path, as: UTF8.self)
                requests.append("\(head.method.rawValue) \(target) ")
                buffer.removeFirst(consumed)
            case .body(let range, let consumed):
                #expect(!range.isEmpty && range.upperBound <= consumed)
                requests[requests.count - 1] += String(decoding: buffer[range], as: UTF8.self)
                buffer.removeFirst(consumed)
            case .end(let consumed):
                requests[requests.count - 1] += "*"
                buffer.removeFirst(consumed)
            case .incomplete: return
            case .failure(let error):
                failure = error
                return
            }
        }
    }

    var description: String { "\(requests) \(failure.map(\.description) ?? "")" }
}

@Suite struct `HTTP request parser` {
    private static let pipeline =
        "PUT /v1/kv/a?ttl=5 HTTP/1.1\r\nHost: x\r\nContent-Length: 7\r\n\r\nGET /\r\n"
        + "GET / HTTP/1.1\r\nhost:x\r\n\r\n"
        + "POST /b HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: Chunked\r\n\r\n"
        + "3\r\nabc\r\n0A;name=value\r\n0123456789\r\n0\r\nTrailer: dropped\r\n\r\n"
        + "DELETE /c HTTP/1.0\r\n\r\n"

    @Test func `requests that follow each other come out one by one, with their bodies`() {
        let parsed = ParsedHTTP(Self.pipeline)
        #expect(parsed.failure == nil)
        #expect(
            parsed.requests == [
                "PUT /v1/kv/a GET /\r\n*", "GET / *", "POST /b abc0123456789*", "DELETE /c *",
            ])
    }

    @Test func `where the bytes are cut makes no difference`() {
        let bytes = Array(Self.pipeline.utf8)
        let whole = ParsedHTTP(bytes)
        for cut in 1..<bytes.count { #expect(ParsedHTTP(bytes, cutAt: [cut]) == whole) }
        #expect(ParsedHTTP(bytes, cutAt: Array(1..<bytes.count)) == whole)
    }

    @Test(arguments: [
        ("GET / HTTP/1.1\n\n", HTTPError.bareLineFeed),
        ("GET / HTTP/1.1\r\nHost: x\n\r\n", .bareLineFeed),
        ("\u{16}\u{3}\u{1}", .malformedRequestLine), ("GET /\r\n", .malformedRequestLine),
        ("GET  / HTTP/1.1\r\n", .malformedTarget), ("GET /a b HTTP/1.1\r\n", .malformedTarget),
        ("GET ftp://x/ HTTP/1.1\r\n", .malformedTarget), ("GET /ä HTTP/1.1\r\n", .malformedTarget),
        ("BREW / HTTP/1.1\r\n", .unknownMethod), ("get / HTTP/1.1\r\n", .unknownMethod),
        ("GET / HTTP/2.0\r\n", .unknownVersion),
        ("GET / HTTP/1.1\r\n\r\n", .missingHost),
        ("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", .repeatedField("Host")),
        ("GET / HTTP/1.1\r\nHost : a\r\n", .malformedField),
        ("GET / HTTP/1.1\r\nHost: a\r\n folded\r\n", .malformedField),
        ("GET / HTTP/1.1\r\nHost: a\rb\r\n", .malformedField),
    ]) func `refuses what is no request, as soon as it can be told`(text: String, error: HTTPError)
    {
        #expect(ParsedHTTP(text).failure == error)
    }

    @Test(arguments: [
        ("Content-Length: 3\r\nTransfer-Encoding: chunked", HTTPError.ambiguousLength),
        ("Content-Length: 3\r\nContent-Length: 3", .repeatedField("Content-Length")),
        ("Content-Length: 3, 3", .malformedLength), ("Content-Length: +3", .malformedLength),
        ("Content-Length:", .malformedLength), ("Content-Length: 0x3", .malformedLength),
        ("Transfer-Encoding: gzip, chunked", .unknownCoding),
        (
            "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked",
            .repeatedField("Transfer-Encoding")
        ),
        ("Expect: money", .unknownExpectation),
    ]) func `lets no request hide in the body of another`(fields: String, error: HTTPError) {
        let text = "POST / HTTP/1.1\r\nHost: x\r\n\(fields)\r\n\r\n"
        #expect(ParsedHTTP(text) == ParsedHTTP(text + "GET /hidden HTTP/1.1\r\nHost: x\r\n\r\n"))
        #expect(ParsedHTTP(text).failure == error)
    }

    @Test(arguments: [
        "g\r\n", "\r\n", "-1\r\n", "1 \r\na\r\n", "1\r\nab\r\n", "fffffffffffffffff\r\n",
    ])
    func `refuses what is no chunk`(body: String) {
        let text = "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n" + body
        #expect(ParsedHTTP(text).failure == .malformedChunk)
    }

    @Test func `takes no more than its limits, wherever the bytes are cut`() {
        let limits = HTTPLimits(maximumLineBytes: 20, maximumHeadBytes: 60, maximumBodyBytes: 5)
        let line = "PUT /abcdef HTTP/1.1\r\n"
        let chunked = "Host: x\r\nTransfer-Encoding: chunked\r\n\r\n"
        for (text, failure): (String, HTTPError?) in [
            (line + "Host: x\r\n\r\n", nil),
            ("PUT /abcdefg HTTP/1.1\r\n", .targetTooLong(limit: 20)),
            (line + "Host: x\r\nField: 01234567890123456789\r\n\r\n", .headTooLarge(limit: 60)),
            (line + "Host: x\r\nContent-Length: 5\r\n\r\n01234", nil),
            (line + "Host: x\r\nContent-Length: 6\r\n\r\n", .bodyTooLarge(limit: 5)),
            (
                line.replacing("abcdef", with: "") + chunked + "3\r\nabc\r\n3\r\n",
                .bodyTooLarge(limit: 5)
            ),
        ] {
            let bytes = Array(text.utf8)
            #expect(ParsedHTTP(bytes, limits: limits).failure == failure, "\(text)")
            for cut in 1..<bytes.count {
                #expect(ParsedHTTP(bytes, cutAt: [cut], limits: limits).failure == failure)
            }
        }
    }

    @Test func `altered bytes are refused or understood, the same however they are cut`() {
        var random = SplitMix64(seed: 13)
        let original = Array(Self.pipeline.utf8)
        let tokens = [
            "\r\n", "\n", "0\r\n\r\n", "Content-Length: 9\r\n", ":", " ", "\0", "%", "\u{7f}",
        ]
        for _ in 0..<4000 {
            var bytes = original
            for _ in 0..<Int.random(in: 1...4, using: &random) {
                let place = Int.random(in: 0..<bytes.count, using: &random)
                switch Int.random(in: 0..<4, using: &random) {
                case 0: bytes[place] = UInt8.random(in: 0...255, using: &random)
                case 1: bytes.removeSubrange(place..<min(bytes.count, place + 3))
                case 2:
                    bytes.insert(
                        contentsOf: tokens.randomElement(using: &random)?.utf8 ?? "".utf8, at: place
                    )
                default: bytes[place] ^= 1 << UInt8.random(in: 0..<8, using: &random)
                }
            }
            let cuts = (0..<3).map { _ in Int.random(in: 0...bytes.count, using: &random) }.sorted()
            #expect(ParsedHTTP(bytes, cutAt: cuts) == ParsedHTTP(bytes))
        }
    }

    @Test func `decodes paths and queries to the bytes that were meant`() throws {
        var parser = HTTPRequestParser()
        let text = "GET /v1/kv/a%2Fb/%00%ff+?ttl=5&name=%C3%A4+b&nx HTTP/1.1\r\nHost: x\r\n\r\n"
        guard case .head(let head, _) = parser.parse(Array(text.utf8).span) else {
            Issue.record("no head")
            return
        }
        #expect(
            head.target.path(after: "/v1/kv/") == Array("a/b/\0".utf8) + [255] + Array("+".utf8))
        #expect(head.target.path(after: "/v2/") == nil)
        let parameters = try #require(head.target.parameters)
        #expect(parameters.map(\.name) == ["ttl", "name", "nx"])
        #expect(parameters.map { String(decoding: $0.value, as: UTF8.self) } == ["5", "ä b", ""])
        #expect(head["host"]?.elementsEqual("x".utf8) == true)
    }
}
