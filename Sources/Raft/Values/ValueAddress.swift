// SPDX-License-Identifier: Apache-2.0

/// The position, length and checksum of a value in a member's ``ValueFiles``.
///
/// Addresses differ between members, so they must never affect outputs or the state hash.
public struct ValueAddress: Hashable, Sendable, BitwiseCopyable {
    /// The number of the value file. It is never 0.
    public let file: UInt32
    /// The offset of the value in the file.
    public let offset: UInt32
    /// The length of the value in bytes.
    public let length: UInt32
    /// The CRC-32C of the value.
    public let checksum: UInt32

    /// The size of an address in a manifest.
    static var encodedBytes: Int { 16 }

    /// Rebuilds an address from the properties of one that ``ValueFiles`` has returned.
    @inlinable
    public init(file: UInt32, offset: UInt32, length: UInt32, checksum: UInt32) {
        self.file = file
        self.offset = offset
        self.length = length
        self.checksum = checksum
    }

    /// The offsets of the value in its file.
    var range: Range<Int> { Int(offset)..<Int(offset) + Int(length) }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            file: try reader.read(), offset: try reader.read(), length: try reader.read(),
            checksum: try reader.read())
    }

    func write(to writer: inout ByteWriter) {
        let low: UInt64 = UInt64(offset) << 32 | UInt64(file)
        writer.write(UInt128(UInt64(checksum) << 32 | UInt64(length)) << 64 | UInt128(low))
    }
}
