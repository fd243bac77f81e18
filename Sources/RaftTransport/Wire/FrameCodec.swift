// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The encoding of frames in a connection's byte stream, after the handshake.
///
/// A frame is little endian: the payload's length (32 bits), the payload's CRC-32C (32 bits), the CRC-32C of these
/// two fields (32 bits), and the payload. After an invalid length or checksum, the frame boundaries are lost. The
/// receiver cannot resynchronize, so it closes the connection.
///
/// The header has its own checksum so that a damaged length is detected at once. Otherwise the receiver could wait
/// for megabytes of heartbeats, and mistake them for parts of one long frame.
package enum FrameCodec {
    /// The size of the header that precedes the payload.
    package static let headerLength = 12

    /// The maximum payload length of a frame on a channel.
    ///
    /// The bulk limit slightly exceeds the 64 MiB of the largest entry, to allow for the message around it.
    package static func maximumLength(on channel: Frame.Channel) -> Int {
        switch channel {
        case .control: 1 << 20
        case .bulk: 64 << 20 + 64 << 10
        }
    }

    /// The header of a frame, as integers to be written in little-endian order.
    /// - Parameters:
    ///   - bytes: At least one byte, at most as many as the channel allows.
    ///   - tail: The entry that ends the frame, if it is stored separately. See ``Frame/tail``.
    /// - Complexity: O(n), for the checksum.
    package static func header(
        for bytes: [UInt8], _ tail: [UInt8] = []
    ) -> (contents: UInt64, checksum: UInt32) {
        var checksum = CRC32C.checksum(bytes, in: 0..<bytes.count)
        if !tail.isEmpty { checksum = LogEntry.checksum(of: tail, continuing: checksum) }
        let contents = UInt64(checksum) << 32 | UInt64(UInt32(bytes.count + tail.count))
        return (contents, Self.checksum(ofHeader: contents))
    }

    private static func checksum(ofHeader contents: UInt64) -> UInt32 {
        let bytes = contents.littleEndian
        return unsafe withUnsafeBytes(of: bytes) {
            unsafe CRC32C.checksum(RawSpan(_unsafeBytes: $0))
        }
    }

    /// The result of decoding the front of a stream.
    package enum Decoded: Hashable, Sendable {
        /// The frame is incomplete. It needs at least this many bytes in total, including the header.
        case incomplete(needed: Int)
        /// A complete frame, whose payload is in this range. The next frame starts at the end of the range.
        case frame(Range<Int>)
    }

    /// Looks for a frame at the front of a stream, and checks it.
    ///
    /// It keeps no state between calls. Calling it again after every read costs only a check of the header.
    /// - Parameters:
    ///   - stream: What has arrived and was not consumed.
    ///   - offset: Where the frame starts.
    /// - Throws: If the bytes are not a valid frame. The rest of the stream is then unusable.
    /// - Complexity: O(n) in the length of the frame, once it is complete.
    package static func decode(
        _ stream: RawSpan, at offset: Int, on channel: Frame.Channel
    ) throws(FrameViolation) -> Decoded {
        let available = stream.byteCount - offset
        guard available >= headerLength else { return .incomplete(needed: headerLength) }
        let header = UInt64(
            littleEndian: unsafe stream.unsafeLoadUnaligned(
                fromByteOffset: offset, as: UInt64.self))
        let headerChecksum = UInt32(
            littleEndian: unsafe stream.unsafeLoadUnaligned(
                fromByteOffset: offset + 8, as: UInt32.self))
        guard CRC32C.checksum(stream.extracting(offset..<offset + 8)) == headerChecksum else {
            throw .damaged
        }
        let length = Int(header & 0xFFFF_FFFF)
        let maximum = maximumLength(on: channel)
        guard length > 0 else { throw .empty }
        guard length <= maximum else { throw .tooLong(length: length, maximum: maximum) }
        guard available >= headerLength + length else {
            return .incomplete(needed: headerLength + length)
        }
        let start = offset + headerLength
        let checksum = CRC32C.checksum(stream.extracting(start..<start + length))
        guard checksum == UInt32(header >> 32) else { throw .damaged }
        return .frame(start..<start + length)
    }
}

/// The reason why bytes on a connection are not a valid frame.
package enum FrameViolation: Error, Hashable, Sendable, CustomStringConvertible {
    /// A frame of no bytes: every message has at least its format version.
    case empty
    /// A frame that is longer than the channel allows. It is rejected by its header.
    case tooLong(length: Int, maximum: Int)
    /// A frame whose payload or header fails its checksum.
    case damaged
    /// A frame that fails authentication: it was made without the secret, altered, replayed or reordered.
    case forged

    /// The violation in words, as the end of a sentence that starts with the name of the sender.
    package var description: String {
        switch self {
        case .empty: "sent an empty frame"
        case .tooLong(let length, let maximum):
            "sent a frame of \(length) bytes, more than the \(maximum) allowed"
        case .damaged: "sent a frame that does not match its checksum"
        case .forged: "sent a frame that failed authentication (altered, replayed or forged)"
        }
    }
}
