// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

/// The SHA-256 of a password. The password itself is never stored.
package struct PasswordHash: Equatable, Sendable {
    /// 64 lowercase hexadecimal digits.
    package let digits: [UInt8]

    private static let isAccelerated = cchecksum_has_sha256()

    /// - Complexity: O(n)
    package init(of password: [UInt8]) {
        var sum = cchecksum_sha256_begin(Self.isAccelerated)
        unsafe password.withUnsafeBytes { bytes in
            unsafe cchecksum_sha256_add(&sum, bytes.baseAddress, bytes.count)
        }
        var digest = [UInt8](repeating: 0, count: 32)
        unsafe digest.withUnsafeMutableBufferPointer { bytes in
            if let base = bytes.baseAddress { unsafe cchecksum_sha256_end(&sum, base) }
        }
        digits = digest.flatMap { [Self.digit($0 >> 4), Self.digit($0 & 15)] }
    }

    /// - Returns: nil if these are not the digits of a hash.
    package init?(digits: [UInt8]) {
        let isHash =
            digits.count == 64
            && digits.allSatisfy {
                UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0
                    || UInt8(ascii: "a")...UInt8(ascii: "f") ~= $0
            }
        guard isHash else { return nil }
        self.digits = digits
    }

    private static func digit(_ value: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") + value - 10
    }

    /// Compares in constant time, so that timing does not reveal how much of a guess was right.
    package static func == (a: PasswordHash, b: PasswordHash) -> Bool {
        zip(a.digits, b.digits).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
