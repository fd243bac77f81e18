// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftHTTP
internal import SwiftRaftJSON

// Changes of keys as they happen: as Server-Sent Events, or as messages of a WebSocket.
extension WebSession {
    /// Takes a part of what `KV.WATCH` answers and tells.
    mutating func takeEvent(_ part: ReplyReader.Part) {
        // Nothing follows the last message.
        guard !isClosing else { return }
        switch part {
        case .error(let text):
            progress.awaited.removeFirst()
            if socket != nil { return endSocket(.goingAway) }
            // Who may not ask at all has been told so.
            if progress.isAnswered { return concludeExchange() }
            fail(WebError(reply: text))
        case .status:
            if case .events(_, let handshake?) = exchange?.route {
                beginResponse(.switchingProtocols, nil, length: nil, handshake.fields)
                socket = WebSocketParser(maximumMessageBytes: Self.maximumMessageBytes)
            } else {
                progress.closes = true
                beginResponse(.ok, "text/event-stream", length: nil, [])
            }
        case .integer, .null, .list, .value, .bytes, .valueEnd:
            guard let event = exchange?.events.take(part) else { return }
            if socket == nil {
                output.append { $0 += event.serverSent.utf8 }
            } else {
                say(.text(event.json.text()))
            }
        }
    }

    /// A client has nothing to say but whether it is there.
    private static var maximumMessageBytes: Int { 125 }

    private mutating func say(_ message: WebSocketMessage) {
        output.append { message.append(to: &$0) }
    }

    /// Shows whoever is between the two that the connection lives.
    mutating func giveSign() {
        if socket == nil {
            // A comment.
            output.append { $0 += ":\n\n".utf8 }
        } else {
            say(.ping([]))
        }
    }

    /// Takes the client's messages, as long as it takes what they are answered with.
    mutating func readMessages() {
        var bytes: [UInt8] = []
        swap(&bytes, &unread)
        var offset = 0
        reading: while !isClosing, takesReplies {
            switch socket?.parse(bytes.span.extracting(offset...)) {
            case .message(let message, let consumed):
                offset += consumed
                answer(message)
            case .part(let consumed): offset += consumed
            case .incomplete, nil: break reading
            case .failure(let error): endSocket(error.code)
            }
        }
        bytes.removeFirst(offset)
        unread = bytes
    }

    private mutating func answer(_ message: WebSocketMessage) {
        switch message {
        case .ping(let bytes): say(.pong(bytes))
        case .pong: break
        case .close(let code, _): endSocket(code)
        case .text, .binary: endSocket(.unsupportedData)
        }
    }

    /// Says the last message.
    mutating func endSocket(_ code: WebSocketCloseCode?) {
        say(.close(code))
        isClosing = true
    }
}
