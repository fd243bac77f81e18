// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

/// Computes message authentication codes with HMAC-SHA-256 (RFC 2104).
package struct HMAC: Sendable {
    /// The 256-bit authentication code of a message.
    package struct Code: Hashable, Sendable {
        package let first: UInt64
        package let second: UInt64
        package let third: UInt64
        package let fourth: UInt64

        package init(_ first: UInt64, _ second: UInt64, _ third: UInt64, _ fourth: UInt64) {
            self.first = first
            self.second = second
            self.third = third
            self.fourth = fourth
        }

        /// Compares in constant time, so that timing does not reveal how much of a guess was right.
        package static func == (a: Code, b: Code) -> Bool {
            (a.first ^ b.first) | (a.second ^ b.second) | (a.third ^ b.third)
                | (a.fourth ^ b.fourth) == 0
        }
    }

    private static let isAccelerated = cchecksum_has_sha256()

    private let key: cchecksum_hmac

    /// Precomputes the HMAC state for a key.
    /// - Parameter isPortable: Whether to use the portable code even if the CPU has SHA-256 instructions.
    package init(key: [UInt8], isPortable: Bool = false) {
        self.key = unsafe key.withUnsafeBytes { bytes in
            unsafe cchecksum_hmac_key(
                bytes.baseAddress, bytes.count, Self.isAccelerated && !isPortable)
        }
    }

    /// The HMAC of a message, optionally prefixed with the two numbers in `head` (little endian, 8 and 4 bytes).
    /// - Parameter tail: The end of the message, if it is stored separately.
    /// - Complexity: O(n)
    package func code(
        of bytes: RawSpan, _ tail: [UInt8] = [], behind head: (UInt64, UInt32)? = nil
    ) -> Code {
        let start = (head?.0.littleEndian ?? 0, head?.1.littleEndian ?? 0)
        let code = unsafe bytes.withUnsafeBytes { bytes in
            unsafe tail.withUnsafeBytes { tail in
                unsafe withUnsafeBytes(of: start) { start in
                    unsafe withUnsafePointer(to: key) { key in
                        unsafe cchecksum_hmac_code(
                            key, start.baseAddress, head == nil ? 0 : 12, bytes.baseAddress,
                            bytes.count, tail.baseAddress, tail.count)
                    }
                }
            }
        }
        return Code(
            UInt64(littleEndian: code.first), UInt64(littleEndian: code.second),
            UInt64(littleEndian: code.third), UInt64(littleEndian: code.fourth))
    }

    /// The HMAC of a message.
    package func code(of bytes: [UInt8]) -> Code { unsafe code(of: bytes.span.bytes) }
}
