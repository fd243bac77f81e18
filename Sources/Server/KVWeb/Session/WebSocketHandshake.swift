// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftHTTP
internal import SwiftRaftNumerics

/// What makes a connection a WebSocket (RFC 6455 §4.2).
struct WebSocketHandshake: Equatable {
    /// Shows the client that it is understood: `Sec-WebSocket-Accept`.
    let acceptance: String

    private static let version = "13"
    private static let keyBytes = 16

    /// - Returns: nil if the request asks for none.
    init?(_ head: HTTPRequestHead) throws(WebError) {
        // An HTTP/1.0 request cannot upgrade (RFC 9110 §7.8).
        guard head.takesChunks, head.lists("websocket", in: "upgrade") else { return nil }
        guard head["sec-websocket-version"]?.elementsEqual(Self.version.utf8) == true else {
            throw WebError(
                .upgradeRequired, "BADREQUEST",
                "unsupported WebSocket version; use version \(Self.version)")
        }
        let key = head["sec-websocket-key"] ?? []
        guard head.keepsAlive, head.body == .length(0), head.lists("upgrade", in: "connection"),
            let bytes = Base64.decode(key), bytes.count == Self.keyBytes
        else {
            throw .badRequest(
                "a WebSocket handshake needs Connection: Upgrade and a Sec-WebSocket-Key of"
                    + " \(Self.keyBytes) bytes")
        }
        let digits = SHA1.hex(Array(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11".utf8)
        acceptance = Base64.encode(
            stride(from: 0, to: digits.utf8.count, by: 2).compactMap { place in
                UInt8(digits.dropFirst(place).prefix(2), radix: 16)
            })
    }

    /// What the response says.
    var fields: HeaderFields {
        [
            ("Upgrade", "websocket"), ("Connection", "Upgrade"),
            ("Sec-WebSocket-Accept", acceptance),
        ]
    }

    /// What a client that asks for another version is told.
    static let versionFields: HeaderFields = [
        ("Upgrade", "websocket"), ("Connection", "Upgrade"), ("Sec-WebSocket-Version", version),
    ]
}
