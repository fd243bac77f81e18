// SPDX-License-Identifier: Apache-2.0

/// The Base64 encoding of RFC 4648, with padding.
package enum Base64 {
    package static func encode(_ bytes: [UInt8]) -> String {
        let alphabet: [Character] = Array(
            "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/")
        let padded: [UInt8] = bytes + [0]
        var text: String = ""
        for bit in stride(from: 0, to: 8 * bytes.count, by: 6) {
            let pair: Int = Int(padded[bit / 8]) << 8 | Int(padded[bit / 8 + 1])
            let shift: Int = 10 - bit % 8
            text.append(alphabet[pair >> shift & 63])
        }
        return text + String(repeating: "=", count: (3 - bytes.count % 3) % 3)
    }
}
