// SPDX-License-Identifier: Apache-2.0

/// Why bytes from a client are no WebSocket messages; the connection can't go on after it.
public enum WebSocketError: Error, Sendable, Hashable {
    /// A bit is set that only an extension gives a meaning, and none was agreed on.
    case reservedBits
    /// Nobody knows what kind of frame it is.
    case unknownOpcode
    /// The payload is not masked, as all that a client sends must be.
    case unmasked
    /// The length does not stand there in as few bytes as it could, or is negative.
    case malformedLength
    /// A ping, a pong or a close comes in pieces, or has more than 125 bytes.
    case longControlFrame
    /// A frame goes on with a message that was not begun, or begins one within another.
    case misplacedFrame
    /// A text is not UTF-8.
    case malformedText
    /// A close has one byte, or a code that may not be sent.
    case malformedClose
    /// A message is larger than the limit.
    case messageTooLarge(limit: Int)

    /// What the client is told to have done.
    public var code: WebSocketCloseCode {
        switch self {
        case .reservedBits, .unknownOpcode, .unmasked, .malformedLength, .longControlFrame,
            .misplacedFrame, .malformedClose:
            .protocolError
        case .malformedText: .invalidData
        case .messageTooLarge: .tooLarge
        }
    }
}

/// Why a connection ends (RFC 6455 §7.4).
public struct WebSocketCloseCode: Sendable, Hashable {
    /// The number as it travels.
    public let rawValue: UInt16

    /// All is said.
    public static let normal = WebSocketCloseCode(1000)
    /// The server stops.
    public static let goingAway = WebSocketCloseCode(1001)
    /// What was sent is no WebSocket message.
    public static let protocolError = WebSocketCloseCode(1002)
    /// Nothing of that kind is taken here.
    public static let unsupportedData = WebSocketCloseCode(1003)
    /// A text is none.
    public static let invalidData = WebSocketCloseCode(1007)
    /// A message is too long.
    public static let tooLarge = WebSocketCloseCode(1009)

    private init(_ rawValue: UInt16) { self.rawValue = rawValue }

    /// - Returns: nil if nobody may send that number.
    init?(received rawValue: UInt16) {
        switch rawValue {
        case 1000...1003, 1007...1014, 3000...4999: self.rawValue = rawValue
        default: return nil
        }
    }
}
