// SPDX-License-Identifier: Apache-2.0

/// An invalid byte of UTF-8 is decoded as this number plus its value, so any bytes can be encoded again unchanged.
private var invalidBase: UInt32 { 0x110000 }

extension RandomAccessCollection<UInt8> where Index == Int {
    /// Decodes the code point at an offset, and moves the offset past it.
    @inline(__always)
    func codePoint(at offset: inout Int) -> UInt32 {
        let first: UInt32 = UInt32(self[offset])
        offset += 1
        guard first >= 0x80 else { return first }
        let length: Int = first >= 0xF0 ? 3 : first >= 0xE0 ? 2 : 1
        guard first >= 0xC2, first <= 0xF4, offset + length <= endIndex else {
            return invalidBase + first
        }
        var code: UInt32 = first & (0x3F &>> UInt32(length))
        for index in offset..<offset + length {
            guard self[index] & 0xC0 == 0x80 else { return invalidBase + first }
            code = code << 6 | UInt32(self[index] & 0x3F)
        }
        let least: UInt32 = length == 3 ? 0x10000 : length == 2 ? 0x800 : 0x80
        guard code >= least, Unicode.Scalar(code) != nil else { return invalidBase + first }
        offset += length
        return code
    }

    var codePoints: [UInt32] {
        var (codes, offset): ([UInt32], Int) = ([], startIndex)
        while offset < endIndex { codes.append(codePoint(at: &offset)) }
        return codes
    }
}

extension [UInt8] {
    mutating func append(codePoint code: UInt32) {
        guard code >= 0x80, let scalar = Unicode.Scalar(code) else {
            return append(UInt8(truncatingIfNeeded: code))
        }
        UTF8.encode(scalar) { append($0) }
    }
}
