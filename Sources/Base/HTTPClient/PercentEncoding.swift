// SPDX-License-Identifier: Apache-2.0

/// The percent-encoding of RFC 3986.
package enum PercentEncoding {
    /// Encodes everything but letters, digits and `-._~`, with uppercase hexadecimal digits.
    package static func encode(_ text: String, keepingSlashes: Bool = false) -> String {
        var result: String = ""
        for byte in text.utf8 {
            let scalar: Unicode.Scalar = Unicode.Scalar(byte)
            switch scalar {
            case "a"..."z", "A"..."Z", "0"..."9", "-", ".", "_", "~":
                result.unicodeScalars.append(scalar)
            case "/" where keepingSlashes: result += "/"
            default: result += (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
            }
        }
        return result
    }

    /// Decodes a form value, in which `+` is a space. Returns nil for an invalid escape.
    package static func decodeFormValue(_ text: String) -> String? {
        var rest: ArraySlice<UInt8> = ArraySlice(text.utf8)
        var bytes: [UInt8] = []
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                bytes.append(byte == UInt8(ascii: "+") ? 0x20 : byte)
                continue
            }
            let digits: String = String(decoding: rest.prefix(2), as: UTF8.self)
            guard digits.count == 2, let value = UInt8(digits, radix: 16) else { return nil }
            bytes.append(value)
            rest.removeFirst(2)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
