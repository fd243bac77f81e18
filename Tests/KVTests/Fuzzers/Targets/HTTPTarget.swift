// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVWeb
import SwiftRaftJSON

@testable import KVControl

/// Sends HTTP requests and WebSocket frames to a session in front of a gateway, and parses JSON.
struct HTTPTarget: FuzzTarget {
    let name = "http"

    func run(_ input: [UInt8]) throws -> Bool {
        if case ("json", let text) = input.entryPoint {
            guard let value = try? json(text) else { return false }
            let written = value.text().bytes
            try FuzzFinding.unless(try json(written) == value, "a round trip changed the JSON")
            return true
        }
        guard let whole = responses(to: [input]), let cut = responses(to: input.inPieces) else {
            return true
        }
        func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
        try FuzzFinding.unless(
            whole == cut, "the responses depend on the cuts:\n\(text(whole))\n\(text(cut))")
        try FuzzFinding.unless(
            try areResponses(whole[...], mayLackBodies: input.contains("HEAD".bytes)),
            "malformed responses:\n\(text(whole))")
        return !whole.isEmpty && !whole.contains("HTTP/1.1 400".bytes)
    }

    private func json(_ text: [UInt8]) throws -> JSON {
        try JSON(text: text, maximumDepth: 64, integersOnly: false)
    }

    /// Returns nil after some hundred pipelined requests, since more would only cost time.
    private func responses(to pieces: [[UInt8]]) -> [UInt8]? {
        let gateway = GatewayHarness()
        let client = gateway.connect(kind: .http)
        let site = WebSite()
        var session = WebSession(maximumValueBytes: 512 << 10)
        var output: [UInt8] = []
        var rounds = 0
        for piece in pieces {
            piece.withUnsafeBytes { session.received($0, site) }
            var isBusy = true
            while isBusy, rounds < 300 {
                session.goOn(site)
                if session.takeQuestion() != nil {
                    session.answer(MemberReport(status: gateway.status))
                }
                let commands = session.takeCommands()
                if !commands.isEmpty, !client.isClosed { client.send(commands) }
                gateway.run()
                var replies = client.receivedBytes[...]
                isBusy = !commands.isEmpty || !replies.isEmpty || session.hasOutput
                repeat {
                    replies.removeFirst(replies.withUnsafeBytes { session.replied($0) })
                    _ = session.send {
                        output += $0
                        return $0.count
                    }
                } while !replies.isEmpty
                rounds += 1
            }
        }
        if !client.isClosed { client.hangUp() }
        return rounds < 300 ? output : nil
    }

    /// Whether these are whole responses. Throws if a JSON body is invalid.
    private func areResponses(_ bytes: ArraySlice<UInt8>, mayLackBodies: Bool) throws -> Bool {
        let start = "HTTP/1.1 ".bytes
        var rest = bytes
        while !rest.isEmpty {
            guard rest.starts(with: start), let end = rest.firstRange(of: "\r\n\r\n".bytes) else {
                return false
            }
            let head = String(decoding: rest[..<end.upperBound], as: UTF8.self)
            rest = rest[end.upperBound...]
            if head.hasPrefix("HTTP/1.1 101") { return areFrames(rest) }
            guard let field = head.firstRange(of: "Content-Length: ") else {
                // A streamed body has no length.
                if head.hasPrefix("HTTP/1.1 200") { return true }
                continue
            }
            if mayLackBodies { return true }
            guard let length = Int(head[field.upperBound...].prefix(while: \.isNumber)),
                length <= rest.count
            else { return false }
            if head.contains("application/json") { _ = try json(Array(rest.prefix(length))) }
            rest = rest.dropFirst(length)
        }
        return true
    }

    /// Whether these are whole WebSocket frames, with none after a close frame.
    private func areFrames(_ bytes: ArraySlice<UInt8>) -> Bool {
        var rest = bytes
        while let first = rest.popFirst() {
            guard [0x81, 0x88, 0x89, 0x8A].contains(first), let short = rest.popFirst() else {
                return false
            }
            let width = short == 127 ? 8 : short == 126 ? 2 : 0
            let count =
                width == 0 ? Int(short) : width + rest.prefix(width).reduce(0) { $0 << 8 | Int($1) }
            guard count <= rest.count, first != 0x88 || count == rest.count else { return false }
            rest.removeFirst(count)
        }
        return true
    }
}
