// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftHTTP
import Testing

/// What a parser makes of a client's bytes.
struct ParsedSocket: Equatable {
    var messages: [WebSocketMessage] = []
    var failure: WebSocketError?

    /// Parses `bytes` as they arrive in pieces.
    init(_ bytes: [UInt8], cutAt cuts: [Int] = [], limit: Int = 1 << 17) {
        var parser = WebSocketParser(maximumMessageBytes: limit)
        var buffer: [UInt8] = []
        var start = 0
        for cut in cuts + [bytes.count] {
            buffer += bytes[start..<cut]
            start = cut
            parse(&buffer, with: &parser)
        }
    }

    private mutating func parse(_ buffer: inout [UInt8], with parser: inout WebSocketParser) {
        while true {
            switch parser.parse(buffer.span) {
            case .message(let message, let consumed):
                messages.append(message)
                buffer.removeFirst(consumed)
            case .part(let consumed): buffer.removeFirst(consumed)
            case .incomplete: return
            case .failure(let error):
                failure = error
                return
            }
        }
    }
}

/// A frame as a client sends it: masked.
func clientFrame(_ first: UInt8, _ payload: some Collection<UInt8>) -> [UInt8] {
    let mask: [UInt8] = [0x37, 0xFA, 0x21, 0x3D]
    let count = payload.count
    let length =
        count < 126
        ? [UInt8(count)]
        : count < 65536
            ? [126, UInt8(count >> 8), UInt8(count & 0xFF)]
            : [127] + (0..<8).reversed().map { UInt8(truncatingIfNeeded: count >> (8 * $0)) }
    return [first, length[0] | 0x80] + length.dropFirst() + mask
        + payload.enumerated().map { $1 ^ mask[$0 % 4] }
}

@Suite struct `WebSocket messages` {
    private static let hello = Array("Hello".utf8)

    @Test func `are sent as the examples of RFC 6455 say`() {
        func sent(_ message: WebSocketMessage) -> [UInt8] {
            var out: [UInt8] = []
            message.append(to: &out)
            return out
        }
        #expect(sent(.text("Hello")) == [0x81, 0x05] + Self.hello)
        #expect(sent(.ping(Self.hello)) == [0x89, 0x05] + Self.hello)
        #expect(sent(.binary(Array(repeating: 7, count: 256))).prefix(4) == [0x82, 0x7E, 1, 0])
        #expect(
            sent(.binary(Array(repeating: 7, count: 65536))).prefix(10)
                == [0x82, 0x7F, 0, 0, 0, 0, 0, 1, 0, 0])
        #expect(sent(.close(.goingAway, reason: "bye")) == [0x88, 5, 3, 0xE9] + "bye".utf8)
        #expect(sent(.close(nil)) == [0x88, 0])
    }

    @Test func `are understood as the examples of RFC 6455 say`() {
        let masked: [UInt8] = [0x37, 0xFA, 0x21, 0x3D, 0x7F, 0x9F, 0x4D, 0x51, 0x58]
        #expect(ParsedSocket([0x81, 0x85] + masked).messages == [.text("Hello")])
        #expect(ParsedSocket([0x8A, 0x85] + masked).messages == [.pong(Self.hello)])
        for count in [125, 126, 256, 65535, 65536] {
            let bytes = (0..<count).map { UInt8(truncatingIfNeeded: $0) }
            #expect(ParsedSocket(clientFrame(0x82, bytes)).messages == [.binary(bytes)])
        }
    }

    private static let stream =
        clientFrame(0x01, "Hé".utf8.prefix(2)) + clientFrame(0x89, "between".utf8)
        + clientFrame(0x00, []) + clientFrame(0x80, "Hé".utf8.dropFirst(2))
        + clientFrame(0x88, [0x03, 0xE8] + "done".utf8)

    @Test func `may come in pieces, with a ping between them, and be cut anywhere`() {
        let whole = ParsedSocket(Self.stream)
        #expect(
            whole.messages == [
                .ping(Array("between".utf8)), .text("Hé"), .close(.normal, reason: "done"),
            ])
        #expect(whole.failure == nil)
        for cut in 1..<Self.stream.count {
            #expect(ParsedSocket(Self.stream, cutAt: [cut]) == whole)
        }
        #expect(ParsedSocket(Self.stream, cutAt: Array(1..<Self.stream.count)) == whole)
    }

    @Test(
        arguments: [
            ([0x81, 0x05], WebSocketError.unmasked), ([0xC1], .reservedBits),
            ([0x91], .reservedBits),
            ([0x83], .unknownOpcode), ([0x8B], .unknownOpcode),
            ([0x09], .longControlFrame), ([0x88, 0xFE], .longControlFrame),
            ([0x80], .misplacedFrame), (clientFrame(0x01, []) + [0x81], .misplacedFrame),
            ([0x82, 0xFE, 0, 125], .malformedLength),
            ([0x82, 0xFF, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF], .malformedLength),
            ([0x82, 0xFF, 0x80, 0, 0, 0, 0, 0, 0, 0], .malformedLength),
            (
                [0x82, 0xFF, 0x7F, 255, 255, 255, 255, 255, 255, 255],
                .messageTooLarge(limit: 1 << 17)
            ),
            (clientFrame(0x81, [0xFF]), .malformedText),
            (clientFrame(0x01, [0xC3]) + clientFrame(0x80, [0x28]), .malformedText),
            (clientFrame(0x81, [0xED, 0xA0, 0x80]), .malformedText),
            (clientFrame(0x88, [3]), .malformedClose),
            (clientFrame(0x88, [0x03, 0xED]), .malformedClose),  // 1005 is for who got none.
            (clientFrame(0x88, [0x03, 0xE7]), .malformedClose),
            (clientFrame(0x88, [0x03, 0xE8, 0xFF]), .malformedText),
        ] as [([UInt8], WebSocketError)])
    func `are refused when they are none, as soon as it can be told`(
        bytes: [UInt8], error: WebSocketError
    ) {
        #expect(ParsedSocket(bytes).failure == error)
        #expect(ParsedSocket(bytes + clientFrame(0x81, Self.hello)).messages.isEmpty)
    }

    @Test func `have no more bytes than the limit, in pieces too`() {
        let piece = clientFrame(0x02, [1, 2, 3])
        #expect(ParsedSocket(piece + clientFrame(0x80, [4, 5]), limit: 5).messages.count == 1)
        #expect(
            ParsedSocket(piece + clientFrame(0x00, [4, 5, 6]).prefix(2), limit: 5).failure
                == .messageTooLarge(limit: 5))
        // A ping is short by itself.
        #expect(ParsedSocket(clientFrame(0x89, [1, 2, 3]), limit: 0).messages.count == 1)
    }

    @Test func `that were altered are refused or understood, the same however they are cut`() {
        var random = SplitMix64(seed: 17)
        for _ in 0..<4000 {
            var bytes = Self.stream
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                let place = Int.random(in: 0..<bytes.count, using: &random)
                switch Int.random(in: 0..<3, using: &random) {
                case 0: bytes[place] = .random(in: 0...255, using: &random)
                case 1: bytes.remove(at: place)
                default: bytes[place] ^= 1 << UInt8.random(in: 0..<8, using: &random)
                }
            }
            let cuts = (0..<3).map { _ in Int.random(in: 0...bytes.count, using: &random) }.sorted()
            #expect(ParsedSocket(bytes, cutAt: cuts, limit: 64) == ParsedSocket(bytes, limit: 64))
        }
    }
}
