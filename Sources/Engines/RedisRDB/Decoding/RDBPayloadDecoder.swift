// SPDX-License-Identifier: Apache-2.0

/// Decodes the reply of `DUMP`: a type byte, a value, the RDB version (2 bytes) and a checksum (8 bytes).
///
/// The payload may be hostile. Each call of ``next()`` decodes at most one element or one packed node, so the caller can pause.
package struct RDBPayloadDecoder {
    private let payload: [UInt8]
    private let dialect: RDBDialect
    private var input: RDBInput
    private var checksum: CRC64 = CRC64()
    private var verifiedBytes: Int = 0
    private var value: ValueDecoder?

    private static var mismatch: RDBError {
        RDBError("its version or checksum is wrong", kind: .versionOrChecksum)
    }

    /// Checks the payload's length and version.
    package init(_ payload: [UInt8], limits: RDBLimits) throws(RDBError) {
        let end: Int = payload.count - 10
        guard end >= 0 else { throw Self.mismatch }
        let version: Int = Int(payload[end]) | Int(payload[end + 1]) << 8
        guard let dialect = RDBDialect(version: max(1, version)) else { throw Self.mismatch }
        self.payload = payload
        self.dialect = dialect
        input = RDBInput(payload, end: end, limits: limits)
    }

    /// The type of the value. It is nil until ``next()`` has verified the checksum.
    package var kind: RDBValueKind? { value?.kind }

    /// The number of bytes that have been verified, read and decompressed.
    ///
    /// This and ``awaitedString`` are stored, because a getter would make a caller in another module copy the decoder.
    package private(set) var work: Int = 0

    /// Leaves longer strings and elements to the caller, which can decode them in slices. Streams are decoded as usual.
    package mutating func pause(atStringsAbove length: Int) { input.longBytes = length }

    /// The string for which the decoder has paused. Until ``supply(_:)``, it returns only ``RDBElement/progress``.
    package private(set) var awaitedString: RDBStoredString?

    /// Takes the decoded bytes of the ``awaitedString``.
    package mutating func supply(_ bytes: [UInt8]) {
        input.supply(bytes)
        awaitedString = nil
    }

    /// Returns nil after the last element. As in Redis, bytes between the value and the version are ignored.
    package mutating func next() throws(RDBError) -> RDBElement? {
        defer {
            work = verifiedBytes + input.position + input.expandedBytes
            awaitedString = input.awaited
        }
        if value != nil { return try value?.next(from: &input) }
        guard try verify(atMost: 64 << 10) else { return .progress }
        let code: UInt8 = try input.byte()
        guard dialect == .redis, code == RDBOpcode.keyMetadataOrSlotImport.rawValue else {
            value = try ValueDecoder(code: code, dialect: dialect)
            return .progress
        }
        throw RDBError("it has metadata of a module", kind: .unsupported)
    }

    /// Decodes the reply of `FUNCTION DUMP` and returns the code of each library.
    /// All code together must fit into ``RDBLimits/packedBytes``.
    package static func libraries(in payload: [UInt8], limits: RDBLimits) throws(RDBError)
        -> [[UInt8]]
    {
        var decoder: RDBPayloadDecoder = try RDBPayloadDecoder(payload, limits: limits)
        _ = try decoder.verify(atMost: payload.count)
        var libraries: [[UInt8]] = []
        var free: Int = limits.packedBytes
        while !decoder.input.isAtEnd() {
            guard try decoder.input.byte() == RDBOpcode.library.rawValue else {
                throw RDBError("it holds something other than function libraries")
            }
            guard free > 0,
                let code = try decoder.input.string(atMost: min(free, limits.stringBytes))
            else { throw RDBError("its libraries are too large", kind: .unsupported) }
            // An empty library takes memory too.
            free -= max(code.count, 32)
            libraries.append(code)
        }
        return libraries
    }

    /// Adds more bytes to the checksum. Returns true when all bytes have been verified.
    private mutating func verify(atMost count: Int) throws(RDBError) -> Bool {
        let end: Int = payload.count - 8
        let next: Int = min(end, verifiedBytes + count)
        checksum.update(payload[verifiedBytes..<next])
        verifiedBytes = next
        guard next == end else { return false }
        let stored: UInt64 = payload[end...].reversed().reduce(0) { $0 << 8 | UInt64($1) }
        // Redis accepts zero, which stands for no checksum.
        guard stored == checksum.value || stored == 0 else { throw Self.mismatch }
        return true
    }
}
