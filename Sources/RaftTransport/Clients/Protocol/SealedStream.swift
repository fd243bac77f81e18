// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The authenticated frames of one client connection, in both directions.
package struct SealedStream {
    /// The encoded requests or responses that go into the next outgoing frame.
    package var records = ByteWriter()
    private var sealed = ByteWriter()
    private var sender: FrameSeal
    private var receiver: FrameSeal

    /// Creates the stream, and derives an HMAC key for each direction from the secret's key and the handshake.
    /// - Parameter hellos: The client's hello, followed by the service's.
    package init(key: HMAC, hellos: [UInt8], isClient: Bool) {
        func seal(_ direction: UInt8) -> FrameSeal {
            let code = key.code(of: hellos + [direction])
            var writer = ByteWriter()
            for word in [code.first, code.second, code.third, code.fourth] { writer.write(word) }
            return FrameSeal(HMAC(key: writer.bytes))
        }
        sender = seal(isClient ? 1 : 2)
        receiver = seal(isClient ? 2 : 1)
    }

    /// Ends the current frame if a record of `count` bytes would make it too long.
    mutating func reserve(_ count: Int) {
        if records.bytes.count + count > ClientWire.frameBytes { endFrame() }
    }

    /// Returns the frames that are ready to send, which may be none.
    package mutating func takeOutput() -> [UInt8] {
        endFrame()
        defer { sealed = ByteWriter() }
        return sealed.bytes
    }

    /// Verifies the frame at `offset` and moves the offset past it.
    /// - Returns: The range of the frame's records, or `nil` if the frame is incomplete.
    /// - Throws: If the frame is forged, or longer than `limit`. The header is enough to tell the length.
    mutating func open(
        _ input: [UInt8], at offset: inout Int, limit: Int
    ) throws(FrameViolation) -> Range<Int>? {
        switch try receiver.decode(unsafe input.span.bytes, at: offset, on: .bulk) {
        case .incomplete(let needed):
            let length = needed - FrameSeal.headerLength
            guard length <= limit else { throw .tooLong(length: length, maximum: limit) }
            return nil
        case .frame(let range):
            guard range.count <= limit else { throw .tooLong(length: range.count, maximum: limit) }
            offset = range.upperBound
            return range
        }
    }

    private mutating func endFrame() {
        guard !records.bytes.isEmpty else { return }
        let header = sender.header(for: records.bytes)
        sealed.write(header.0)
        sealed.write(header.1)
        sealed.write(header.2)
        sealed.write(header.3)
        sealed.bytes.append(contentsOf: records.bytes)
        records.bytes.removeAll(keepingCapacity: records.bytes.count <= ClientWire.frameBytes)
    }
}
