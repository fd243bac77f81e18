// SPDX-License-Identifier: Apache-2.0

/// What members send each other to repair one value. Little endian:
///
/// | Message | Bytes |
/// | --- | --- |
/// | request | 0, the address in 16, and the locator |
/// | reply | 1, the address in 16, the applied index in 8, and the value, or nothing |
package enum ValueMessage: Sendable, Equatable {
    /// Asks for a value. The address is the requester's, so only its length and checksum mean anything to the receiver.
    case request(ValueAddress, locator: [UInt8])
    /// Answers a request for a value, and tells the sender's applied index.
    /// - Parameter bytes: Empty if the sender does not have the value.
    case reply(ValueAddress, applied: LogIndex, bytes: [UInt8])

    static var maximumLocatorBytes: Int { 128 << 10 }
    /// The longest value that fits into a frame.
    static var maximumValueBytes: Int { 64 << 20 }
}

extension ValueMessage: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let start: Int = reader.position
        let tag: UInt8 = try reader.read()
        let address: ValueAddress = try ValueAddress(from: &reader)
        if tag == 0, reader.remaining <= Self.maximumLocatorBytes {
            self = .request(address, locator: try reader.read(count: reader.remaining))
        } else if tag == 1 {
            self = .reply(
                address, applied: try LogIndex(from: &reader),
                bytes: try reader.read(count: reader.remaining))
        } else {
            throw DecodingFailure("a request for a value, or its reply", at: start)
        }
    }

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .request(let address, let locator):
            writer.write(UInt8(0))
            address.write(to: &writer)
            writer.write(raw: locator)
        case .reply(let address, let applied, let bytes):
            writer.write(UInt8(1))
            address.write(to: &writer)
            writer.write(applied.rawValue)
            writer.write(raw: bytes)
        }
    }
}
