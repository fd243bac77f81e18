// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Authenticates the frames of one connection between members that share the cluster secret.
///
/// Instead of checksums, a frame has two HMACs. One covers only the length, so that a forged length cannot make the
/// receiver wait for that many bytes. The other covers the length and the payload. Both also cover the frame's
/// sequence number on the connection, so frames cannot be dropped, replayed or reordered.
///
/// The header is four little-endian 64-bit words: the length, its HMAC, and two words of the frame's HMAC.
package struct FrameSeal: Sendable {
    /// The size of the header that precedes the payload.
    package static let headerLength = 32

    private let key: HMAC
    /// The sequence number of the next frame.
    private var count: UInt64 = 0

    /// - Parameter key: The HMAC key for the frames, which no other connection may use.
    package init(_ key: HMAC) { self.key = key }

    /// The header of the next frame, as integers to be written in little-endian order.
    /// - Parameters:
    ///   - bytes: At least one byte, at most as many as the channel allows.
    ///   - tail: The entry that ends the frame, if it is stored separately. See ``Frame/tail``.
    /// - Complexity: O(n)
    package mutating func header(
        for bytes: [UInt8], _ tail: [UInt8] = []
    ) -> (UInt64, UInt64, UInt64, UInt64) {
        let length = UInt32(bytes.count + tail.count)
        let code = unsafe code(of: bytes.span.bytes, length, tail)
        defer { count += 1 }
        return (UInt64(length), self.code(of: length), code.first, code.second)
    }

    /// Looks for the next frame at the front of a stream, and checks it; see ``FrameCodec/decode(_:at:on:)``.
    package mutating func decode(
        _ stream: RawSpan, at offset: Int, on channel: Frame.Channel
    ) throws(FrameViolation) -> FrameCodec.Decoded {
        let available = stream.byteCount - offset
        guard available >= Self.headerLength else {
            return .incomplete(needed: Self.headerLength)
        }
        guard let length = UInt32(exactly: Self.word(0, stream, offset)),
            code(of: length) ^ Self.word(1, stream, offset) == 0
        else {
            throw .forged
        }
        let maximum = FrameCodec.maximumLength(on: channel)
        guard length > 0 else { throw .empty }
        guard length <= maximum else { throw .tooLong(length: Int(length), maximum: maximum) }
        let start = offset + Self.headerLength
        let end = start + Int(length)
        guard stream.byteCount >= end else {
            return .incomplete(needed: Self.headerLength + Int(length))
        }
        let code = code(of: stream.extracting(start..<end), length)
        guard
            (code.first ^ Self.word(2, stream, offset))
                | (code.second ^ Self.word(3, stream, offset)) == 0
        else { throw .forged }
        count += 1
        return .frame(start..<end)
    }

    /// Reads the 64-bit word with this index from the frame header that begins at `offset`.
    private static func word(_ index: Int, _ stream: RawSpan, _ offset: Int) -> UInt64 {
        UInt64(
            littleEndian: unsafe stream.unsafeLoadUnaligned(
                fromByteOffset: offset + 8 * index, as: UInt64.self))
    }

    // Returns the HMAC of a frame's length field. It cannot be confused with the HMAC of a whole frame, whose input is
    // longer because a payload is never empty.

    private func code(of length: UInt32) -> UInt64 {
        key.code(of: RawSpan(), behind: (count, length)).first
    }

    private func code(of bytes: RawSpan, _ length: UInt32, _ tail: [UInt8] = []) -> HMAC.Code {
        key.code(of: bytes, tail, behind: (count, length))
    }
}
