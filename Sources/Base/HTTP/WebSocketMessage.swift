// SPDX-License-Identifier: Apache-2.0

/// What one side of a WebSocket says to the other.
public enum WebSocketMessage: Sendable, Equatable {
    case text(String)
    case binary([UInt8])
    /// To be answered by a pong with the same bytes, at most 125.
    case ping([UInt8])
    case pong([UInt8])
    /// The last message; without a code if none was given.
    case close(WebSocketCloseCode?, reason: String = "")

    /// The four bits that say what a frame is.
    enum Opcode: UInt8 {
        case continuation = 0
        case text = 1
        case binary = 2
        case close = 8
        case ping = 9
        case pong = 10

        var isControl: Bool { rawValue >= 8 }
    }

    /// The most bytes of a ping, a pong or a close.
    static let maximumControlBytes = 125

    /// Appends the message as a server sends it: in one frame, not masked.
    public func append(to out: inout [UInt8]) {
        switch self {
        case .text(let text): Self.append(.text, Array(text.utf8), to: &out)
        case .binary(let bytes): Self.append(.binary, bytes, to: &out)
        case .ping(let bytes): Self.append(.ping, bytes, to: &out)
        case .pong(let bytes): Self.append(.pong, bytes, to: &out)
        case .close(let code, let reason):
            let number = code.map { [UInt8($0.rawValue >> 8), UInt8($0.rawValue & 0xFF)] } ?? []
            Self.append(.close, number + (code == nil ? [] : Array(reason.utf8)), to: &out)
        }
    }

    private static func append(_ opcode: Opcode, _ payload: [UInt8], to out: inout [UInt8]) {
        precondition(
            !opcode.isControl || payload.count <= maximumControlBytes,
            "a control frame of \(payload.count) bytes")
        out.append(0x80 | opcode.rawValue)
        switch payload.count {
        case 0...125: out.append(UInt8(payload.count))
        case 126...0xFFFF:
            out += [126, UInt8(payload.count >> 8), UInt8(payload.count & 0xFF)]
        default:
            out.append(127)
            for shift in stride(from: 56, through: 0, by: -8) {
                out.append(UInt8(truncatingIfNeeded: payload.count >> shift))
            }
        }
        out += payload
    }
}
