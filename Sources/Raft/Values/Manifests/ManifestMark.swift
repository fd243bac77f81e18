// SPDX-License-Identifier: Apache-2.0

/// Marks bytes in a manifest's block as a value's address, or as a note that only this member reads, instead of literal
/// snapshot content.
///
/// A mark is encoded as the number of unmarked bytes before it, times four, plus its kind. For a note, its length
/// follows. Numbers are varints, with seven bits per byte and the lowest bits first.
struct ManifestMark {
    enum Kind: Int {
        /// The marked bytes are the address of a value. When the snapshot is sent to a peer or a backup, the value
        /// takes the place of the address.
        case reference
        /// The address of derived data that only this member needs, and that is left out when the snapshot is sent.
        case keptValue
        case note
    }

    let kind: Kind
    let range: Range<Int>

    /// Appends the encoding of this mark, which tells an address or a note from the literal bytes of a manifest.
    /// - Parameter end: Where the previous mark ends.
    func write(after end: Int, to bytes: inout [UInt8]) {
        Self.write((range.lowerBound - end) << 2 | kind.rawValue, to: &bytes)
        if kind == .note { Self.write(range.count, to: &bytes) }
    }

    private static func write(_ number: Int, to bytes: inout [UInt8]) {
        var rest: Int = number
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }

    private static func number(from reader: inout ByteReader) throws(DecodingFailure) -> Int {
        var number: Int = 0
        for shift in stride(from: 0, to: 49, by: 7) {
            let byte: UInt8 = try reader.read()
            number |= Int(byte & 0x7F) << shift
            if byte < 0x80 { return number }
        }
        throw DecodingFailure("a shorter number", at: reader.position)
    }

    /// A piece of a manifest's block: literal snapshot bytes, or the address of a value in a value file.
    enum Piece {
        /// Snapshot bytes that the manifest's block stores itself, as opposed to the address of a value.
        case literal(Range<Int>)
        case value(ValueAddress, isContent: Bool)
    }

    /// Calls `body` with the literal ranges and value addresses of a manifest's block in order. Local notes are
    /// skipped.
    static func visit(
        _ marks: [UInt8], of bytes: [UInt8], _ body: (Piece) -> Void
    ) throws(DecodingFailure) {
        var (markReader, reader): (ByteReader, ByteReader) = (ByteReader(marks), ByteReader(bytes))
        while markReader.remaining > 0 {
            let first: Int = try number(from: &markReader)
            guard let kind = Kind(rawValue: first & 3) else {
                throw DecodingFailure("a kind of mark", at: markReader.position)
            }
            let literal: Range<Int> = try reader.skip(first >> 2)
            if !literal.isEmpty { body(.literal(literal)) }
            switch kind {
            case .note: _ = try reader.skip(try number(from: &markReader))
            case .reference, .keptValue:
                body(.value(try ValueAddress(from: &reader), isContent: kind == .reference))
            }
        }
        if reader.remaining > 0 { body(.literal(reader.position..<reader.end)) }
    }
}
