// SPDX-License-Identifier: Apache-2.0

/// Sixteen lower-case hexadecimal digits, zero-padded.
package func hexadecimal(_ value: UInt64) -> String {
    let digits = String(value, radix: 16)
    return String(repeating: "0", count: 16 - digits.count) + digits
}
