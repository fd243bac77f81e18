// SPDX-License-Identifier: Apache-2.0

/// Finds messages in the bytes that a client sends over a WebSocket (RFC 6455), strictly and without extensions.
///
/// The parser does no I/O. Give ``parse(_:)`` the unconsumed bytes of the receive buffer, drop what it has consumed,
/// and go on until it is `incomplete`:
///
/// ```swift
/// switch parser.parse(bytes) {
/// case .message(let message, let consumed): // answer a ping, end with a close
/// case .part(let consumed): // a message in pieces: the others follow
/// case .incomplete: // read more, parse again from the same first byte
/// case .failure(let error): // send a close with `error.code`, and close
/// }
/// ```
///
/// A frame is waited for as a whole, and refused by its first bytes if it is too long: so neither the receive buffer
/// nor what is kept of a message in pieces grows beyond the limit.
public struct WebSocketParser: Sendable {
    /// What ``parse(_:)`` found at the start of the bytes.
    public enum Result: Equatable, Sendable {
        case message(WebSocketMessage, consumed: Int)
        /// A part of a message, which is kept until all of it is there.
        case part(consumed: Int)
        /// More bytes are needed; none may be dropped.
        case incomplete
        /// The bytes are no message. The parser repeats this answer for good.
        case failure(WebSocketError)
    }

    private let maximumMessageBytes: Int
    /// The parts of a message so far, and what it is.
    private var begun: (opcode: WebSocketMessage.Opcode, bytes: [UInt8])?
    private var failure: WebSocketError?

    private static let maskBytes = 4

    /// Creates a parser for one connection.
    /// - Parameter maximumMessageBytes: The most bytes that a message may have, 0 or more.
    public init(maximumMessageBytes: Int) { self.maximumMessageBytes = maximumMessageBytes }

    /// Reads on, from the start of `bytes`.
    /// - Complexity: O(n) for a frame of n bytes, and O(1) as long as it is not there as a whole.
    public mutating func parse(_ bytes: Span<UInt8>) -> Result {
        if let failure { return .failure(failure) }
        do throws(WebSocketError) {
            return try parseFrame(bytes)
        } catch {
            failure = error
            begun = nil
            return .failure(error)
        }
    }

    private mutating func parseFrame(_ bytes: Span<UInt8>) throws(WebSocketError) -> Result {
        guard bytes.count > 0 else { return .incomplete }
        let (isLast, opcode) = try start(bytes[0])
        guard bytes.count > 1 else { return .incomplete }
        guard bytes[1] & 0x80 != 0 else { throw .unmasked }
        guard let (length, end) = try length(bytes, of: opcode) else { return .incomplete }
        let payload = end + Self.maskBytes
        guard bytes.count >= payload + length else { return .incomplete }
        var content = opcode.isControl ? [] : begun?.bytes ?? []
        content.reserveCapacity(content.count + length)
        for index in 0..<length {
            content.append(bytes[payload + index] ^ bytes[end + index % Self.maskBytes])
        }
        let consumed = payload + length
        if opcode.isControl {
            return .message(try Self.message(opcode, content), consumed: consumed)
        }
        let kind = begun?.opcode ?? opcode
        guard isLast else {
            begun = (kind, content)
            return .part(consumed: consumed)
        }
        begun = nil
        return .message(try Self.message(kind, content), consumed: consumed)
    }

    /// Understands the first byte of a frame.
    private func start(
        _ byte: UInt8
    ) throws(WebSocketError) -> (isLast: Bool, WebSocketMessage.Opcode) {
        guard byte & 0x70 == 0 else { throw .reservedBits }
        guard let opcode = WebSocketMessage.Opcode(rawValue: byte & 0x0F) else {
            throw .unknownOpcode
        }
        let isLast = byte & 0x80 != 0
        if opcode.isControl {
            guard isLast else { throw .longControlFrame }
        } else {
            guard (opcode == .continuation) == (begun != nil) else { throw .misplacedFrame }
        }
        return (isLast, opcode)
    }

    /// Reads how long a payload is, and where that ends; nil if it is not there as a whole.
    private func length(
        _ bytes: Span<UInt8>, of opcode: WebSocketMessage.Opcode
    ) throws(WebSocketError) -> (length: Int, end: Int)? {
        let short = Int(bytes[1] & 0x7F)
        let isControl = opcode.isControl
        var length = UInt64(short)
        var end = 2
        if short > WebSocketMessage.maximumControlBytes {
            guard !isControl else { throw .longControlFrame }
            end += short == 126 ? 2 : 8
            guard bytes.count >= end else { return nil }
            length = 0
            for index in 2..<end { length = length << 8 | UInt64(bytes[index]) }
            guard length > (short == 126 ? 125 : 0xFFFF), length >> 63 == 0 else {
                throw .malformedLength
            }
        }
        let room = maximumMessageBytes - (begun?.bytes.count ?? 0)
        guard isControl || length <= room else {
            throw .messageTooLarge(limit: maximumMessageBytes)
        }
        return (Int(length), end)
    }

    private static func message(
        _ opcode: WebSocketMessage.Opcode, _ content: [UInt8]
    ) throws(WebSocketError) -> WebSocketMessage {
        switch opcode {
        case .binary: return .binary(content)
        case .ping: return .ping(content)
        case .pong: return .pong(content)
        case .text, .continuation: return .text(try text(content[...]))
        case .close:
            guard let first = content.first else { return .close(nil) }
            guard content.count > 1,
                let code = WebSocketCloseCode(received: UInt16(first) << 8 | UInt16(content[1]))
            else { throw .malformedClose }
            return .close(code, reason: try text(content[2...]))
        }
    }

    private static func text(_ bytes: ArraySlice<UInt8>) throws(WebSocketError) -> String {
        guard let text = String(validating: bytes, as: UTF8.self) else { throw .malformedText }
        return text
    }
}
